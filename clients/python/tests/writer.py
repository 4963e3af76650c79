"""A driver for test/clients/failovers.test.ts. It increments a counter through one of the pools."""

import asyncio
import json
import logging
import os
import sys
from contextlib import AsyncExitStack
from types import SimpleNamespace
from urllib.parse import urlsplit

from pools import ASYNC, BLOCKING, entered, fetch, result

import lockkeeper
from lockkeeper import guard

POOL = sys.argv[1]
OPTIONS = {"isolation_level": "SERIALIZABLE"} if "serializable" in sys.argv else {}


async def apply_remedy(db, lend):
    """Replaces a connection that the guard may not close, as the manual says."""
    if POOL == "Django":
        db.close()
        db.close_pool()
    elif POOL == "psycopg2":
        db.close()
    elif POOL.endswith("psycopg") and " on " not in POOL:
        await result(lend.__self__.drain())
    elif "Connection" in POOL:
        await result(db.invalidate())


async def increment(lend, name):
    lock = SimpleNamespace(names=[name], token=1, permit_numbers=(), assert_held=int)
    async with entered(lend()) as db:
        try:
            async with entered((guard.async_transaction if POOL in ASYNC else guard.transaction)(db, lock)):
                await fetch(db, f"update counters set n = n + 1 where name = '{name}' returning n")
        except Exception as error:
            if "read-only" in str(error):
                await apply_remedy(db, lend)
            raise


async def main():
    lend = None
    async with AsyncExitStack() as stack:
        while line := await asyncio.to_thread(sys.stdin.readline):
            command = json.loads(line)
            reply = {"id": command["id"]}
            try:
                if command["op"] == "increment":
                    if lend is None:
                        lend, _ = await stack.enter_async_context(
                            (BLOCKING | ASYNC)[POOL](urlsplit(command["url"]).port, **OPTIONS)
                        )
                    await increment(lend, command["name"])
            except Exception as error:
                outcome = error.outcome if isinstance(error, lockkeeper.LockkeeperError) else "not done"
                reply["error"] = {"outcome": outcome, "message": repr(error)}
            print(json.dumps(reply), flush=True)


os.environ["DJANGO_ALLOW_ASYNC_UNSAFE"] = "true"
logging.disable()
asyncio.run(main())
