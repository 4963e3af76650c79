"""redis_lock_worker.py NAME COUNTER ADDRESSES: counts under python-redis-lock. NAME begins with its prefix, "lock:"."""
import sys
import time

from redis import RedisError
from redis.sentinel import Sentinel
from redis_lock import Lock, NotAcquired

name, counter, addresses = sys.argv[1:]
nodes = [(host, int(port)) for host, port in (each.split(":") for each in addresses.split(","))]
client = Sentinel(nodes, sentinel_kwargs={"retry": None}, socket_timeout=15).master_for("lockkeeper")

while True:
    try:
        with Lock(client, name.removeprefix("lock:"), expire=8) as lock:
            lock.extend()
            token = client.execute_command("FENCE", name, lock.id)
            if token is not None:
                with open(counter) as file:
                    count = len(file.readlines())
                time.sleep(0.01)
                with open(counter, "a") as file:
                    file.write(f"{count} {token} library\n")
        print("released", flush=True)
    except (NotAcquired, RedisError) as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.1)
