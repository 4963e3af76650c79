<?php
// The part of a Laravel application that Cache::lock needs. Several addresses are Sentinels, which only Predis can use.
require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';
require 'Predis/autoload.php';

use Illuminate\Support\Facades\Facade;

function boot(string $addresses): void
{
    $nodes = array_map(fn ($address) => "tcp://$address", explode(',', $addresses));
    $sentinel = ['replication' => 'sentinel', 'service' => 'lockkeeper'];
    $redis = count($nodes) > 1
        ? new Illuminate\Redis\RedisManager(null, 'predis', ['default' => [...$nodes, 'options' => $sentinel]])
        : new Illuminate\Redis\RedisManager(null, 'phpredis', ['default' => ['url' => $nodes[0]]]);
    $cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis));
    Facade::clearResolvedInstances();
    Facade::setFacadeApplication(['redis' => $redis, 'cache' => $cache]);
}

// The configuration of the manual: only locks use Lockkeeper, and both the connections and the store have a prefix.
function bootWithPrefixes(string $address): void
{
    $redis = new Illuminate\Redis\RedisManager(null, 'phpredis', [
        'options' => ['prefix' => 'shop_database_'],
        'locks' => ['url' => "tcp://$address"],
    ]);
    $store = (new Illuminate\Cache\RedisStore($redis, 'shop_cache'))->setLockConnection('locks');
    Facade::setFacadeApplication(['redis' => $redis, 'cache' => new Illuminate\Cache\Repository($store)]);
}
