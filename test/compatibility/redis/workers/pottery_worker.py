"""pottery_worker.py NAME COUNTER ADDRESSES: counts under pottery's Redlock. NAME begins with its prefix, "redlock:"."""
import sys
import time

from pottery import PrimitiveError, Redlock
from redis import RedisError
from redis.sentinel import Sentinel

name, counter, addresses = sys.argv[1:]
nodes = [(host, int(port)) for host, port in (each.split(":") for each in addresses.split(","))]
client = Sentinel(nodes, sentinel_kwargs={"retry": None}).master_for("lockkeeper")

while True:
    try:
        with Redlock(key=name.removeprefix("redlock:"), masters={client}, auto_release_time=8) as lock:
            # pottery does not show its value. The extension proves that this one is its own.
            value = client.get(name)
            lock.extend()
            token = client.execute_command("FENCE", name, value)
            if token is not None:
                with open(counter) as file:
                    count = len(file.readlines())
                time.sleep(0.01)
                with open(counter, "a") as file:
                    file.write(f"{count} {token} library\n")
        print("released", flush=True)
    except (PrimitiveError, RedisError) as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.1)
