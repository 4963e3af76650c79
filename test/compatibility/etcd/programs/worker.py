"""worker.py SENTINELS DATABASE_URL: see three-protocols.test.ts. It locks with redis-py's Lock."""
import os
import signal
import sys
import time

import psycopg2
import redis
from redis.sentinel import Sentinel

NAME = "counter"

freezes = []
signal.signal(signal.SIGUSR2, lambda *_: freezes.append(True))
nodes = [(host, int(port)) for host, port in (each.split(":") for each in sys.argv[1].split(","))]
client = Sentinel(nodes).master_for("lockkeeper")
database = psycopg2.connect(sys.argv[2])


class Stale(Exception):
    pass


def fenced(token, statement, values=()):
    with database, database.cursor() as cursor:
        try:
            cursor.execute("call lockkeeper_fence(%s, %s)", (NAME, token))
        except psycopg2.Error as error:
            raise Stale() if error.pgcode == "LK001" else error
        cursor.execute(statement, values)
        return cursor.fetchone()[0]


def add(token):
    count = fenced(token, "select count from counter") + 1
    if freezes:
        freezes.clear()
        print("frozen", flush=True)
        os.kill(os.getpid(), signal.SIGSTOP)
    update = "with counted as (update counter set count = %s) insert into updates values (%s, %s, 'python') returning count"
    fenced(token, update, (count, count, token))


while True:
    try:
        with client.lock(NAME, timeout=3, sleep=0.02) as lock:
            token = client.execute_command("FENCE", NAME, lock.local.token)
            try:
                if token is not None:
                    add(token)
                    print("added", flush=True)
            except Stale:
                print("stale", flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
    time.sleep(0.15)
