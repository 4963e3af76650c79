<?php
// data-writes.php ADDRESS: uses the connection for locks for other data, and prints what PHP notices.
require __DIR__ . '/laravel.php';

use Illuminate\Cache\RateLimiter;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Redis;

// Laravel's queue pushes a job with a script like this one.
const PUSH = "redis.call('rpush', KEYS[1], ARGV[1])";

$attempts = [
    'lock' => fn () => Cache::lock('orders/42', 30)->get(fn () => true),
    'job' => fn () => Redis::eval(PUSH, 1, 'queues:secret', 'secret'),
    'large job' => fn () => Redis::eval(PUSH, 1, 'queues:secret', str_repeat('x', 70_000)),
    'delayed job' => fn () => Redis::zadd('queues:secret:delayed', 1, 'secret'),
    'rate limit' => fn () => (new RateLimiter(Cache::getFacadeRoot()))->hit('login'),
    'throttle' => fn () => Redis::throttle('mail')->allow(1)->every(60)->block(0)->then(fn () => true),
    'cached value' => fn () => Cache::put('secret', 'secret', 60),
    'lasting value' => fn () => Cache::forever('secret', 'secret'),
    'transaction' => fn () => Cache::putMany(['a' => 1, 'b' => 2], 60),
    'pipeline' => fn () => Redis::pipeline(fn ($pipe) => $pipe->incr('a')),
    'batch of jobs' => fn () => Redis::pipeline(fn () => Redis::transaction(fn ($all) => $all->eval(PUSH, ['queues:secret', 'secret'], 1))),
    'large batch of jobs' => fn () => Redis::pipeline(fn () => Redis::transaction(function ($all) {
        for ($k = 0; $k < 100; $k++) $all->eval(PUSH, ['queues:secret', str_repeat('x', 600)], 1);
    })),
    'unknown write' => fn () => Redis::rawCommand('TOPK.ADD', 'secret', 1),
    'lock with a long name' => fn () => Cache::lock(str_repeat('x', 600), 30)->get(),
    'lock with two lines' => fn () => Cache::lock("a\nb", 30)->get(),
    'lock in a transaction' => fn () => Redis::transaction(fn ($all) => $all->setnx(str_repeat('x', 600), 1)),
    'lock after a refused transaction' => function () {
        try {
            Redis::transaction(fn ($all) => $all->incr('a'));
        } catch (RedisException) {
        }
        return Cache::lock('orders/42', 30)->get();
    },
];

$outcomes = [];
foreach ($attempts as $name => $attempt) {
    boot($argv[1]);
    try {
        $outcomes[$name] = 'returned ' . json_encode($attempt());
    } catch (RedisException $error) {
        $outcomes[$name] = 'threw ' . $error->getMessage();
    }
}
echo json_encode($outcomes);
