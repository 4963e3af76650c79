"""worker.py NAME COUNTER ADDRESSES: counts under redis-py's Lock. Several addresses are Sentinels."""
import sys
import time

import redis
from redis.sentinel import Sentinel

name, counter, addresses = sys.argv[1:]
nodes = [(host, int(port)) for host, port in (each.split(":") for each in addresses.split(","))]
client = Sentinel(nodes).master_for("lockkeeper") if len(nodes) > 1 else redis.from_url("redis://" + addresses)

while True:
    try:
        with client.lock(name, timeout=8) as lock:
            lock.extend(1)
            token = client.execute_command("FENCE", name, lock.local.token)
            if token is not None:
                with open(counter, "r+") as file:
                    count = len(file.readlines())
                time.sleep(0.01)
                with open(counter, "a") as file:
                    file.write(f"{count} {token} library\n")
    except redis.RedisError as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.1)
