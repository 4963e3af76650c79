<?php
// worker.php NAME COUNTER ADDRESSES: counts under Laravel's Cache::lock.
require __DIR__ . '/laravel.php';

use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Redis;

[, $name, $counter, $addresses] = $argv;
boot($addresses);

while (true) {
    try {
        $lock = Cache::lock($name, 8);
        $lock->get(function () use ($name, $counter, $lock) {
            $token = Redis::eval("return redis.call('fence', KEYS[1], ARGV[1])", 1, $name, $lock->owner());
            if (!is_int($token)) return;
            $count = count(file($counter));
            usleep(10_000);
            file_put_contents($counter, "$count $token library\n", FILE_APPEND);
        });
    } catch (Exception $error) {
        fwrite(STDERR, $error->getMessage() . "\n");
        // As the next request of a web application would.
        boot($addresses);
    }
    usleep(100_000);
}
