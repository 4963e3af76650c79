"""The Python driver of the conformance suite. test/clients/driver.ts describes the commands."""

import asyncio
import json
import logging
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

import lockkeeper
from lockkeeper import aio, guard

KINDS = {
    asyncio.CancelledError: "cancelled",
    lockkeeper.LockLostError: "lost",
    lockkeeper.UnavailableError: "unavailable",
    lockkeeper.LockTimeoutError: "timeout",
    lockkeeper.ClosedError: "closed",
    lockkeeper.NoResultError: "no result",
    lockkeeper.ScheduleMissedError: "missed",
}


def send(**message):
    print(json.dumps(message) + "\n", end="", flush=True)  # One write keeps the lines of two threads apart.


def kind_of(error: BaseException) -> str:
    return next((KINDS[each] for each in KINDS if isinstance(error, each)), getattr(error, "code", "other"))


class Reporter(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        send(event=f"report {record.getMessage()}")


def limits(c: dict) -> dict:
    return {"max_hold": c.get("maxHoldMs", 0) / 1000 or None, "lock_delay": c.get("lockDelayMs", 0) / 1000}


def value_of(leader):
    return leader.value if leader else "none"


def claims_text(claims: list[lockkeeper.ClaimInfo]) -> str:
    return ",".join(f"{c.id}:{c.token}:{c.mode}:{c.value}:{c.label}:{c.owner}" for c in claims)


def state_text(s: lockkeeper.NameInfo) -> str:
    claims = ";".join(map(claims_text, (s.holders, s.waiters, s.members)))
    return f"{s.name} {s.holder_count}/{s.waiter_count}/{s.member_count} {claims}"


class Driver:
    def __init__(self):
        self.locks, self.tasks, self.proceed = {}, {}, asyncio.Event()
        self.proceed_in_thread = threading.Event()

    async def run(self):
        while line := await asyncio.to_thread(sys.stdin.buffer.readline):
            command = json.loads(line)
            self.tasks[command["id"]] = asyncio.create_task(self.reply(command))

    async def reply(self, command):
        try:
            send(id=command["id"], value=await self.perform(command))
        except (Exception, asyncio.CancelledError) as error:
            kind = kind_of(error)
            send(id=command["id"], error={"kind": kind, "outcome": lockkeeper.outcome_of(error), "message": str(error)})

    async def perform(self, c):
        name, lock = c.get("name"), self.locks.get(c.get("token"), [None])[-1]
        match c["op"]:
            case "connect":
                times = {"ttl": c["ttlMs"] / 1000, "connect_timeout": c["connectTimeoutMs"] / 1000}
                if c.get("reports"):
                    logging.getLogger("lockkeeper").addHandler(Reporter())
                    logging.getLogger("lockkeeper").setLevel(logging.INFO)
                self.keeper = await aio.connect(c["addresses"], lazy=c.get("lazy", False), **times)
                self.blocking = lockkeeper.connect(c["addresses"], lazy=True, **times)
            case "close":
                await self.keeper.close()
                await asyncio.to_thread(self.blocking.close)
            case "cancel":
                self.tasks[c["call"]].cancel()
            case "proceed":
                self.proceed.set()
                self.proceed_in_thread.set()
            case "lock":
                names, timeout = [name, *c.get("also", [])], 0 if c.get("try") else c.get("waitMs", 0) / 1000 or None
                options = {"shared": c.get("shared"), "min_hold": c.get("minHoldMs", 0) / 1000, **limits(c)}
                options |= {key: c[key] for key in ("owner", "reentrant", "priority") if key in c}
                return self.keep(await self.keeper.lock(names, timeout=timeout, **options))
            case "cycle":
                return [await self.cycle(c) for _ in range(c["count"])]
            case "listen":
                lock.on_unsure(lambda _: send(event="unsure"))
                lock.on_release_requested(lambda note: send(event=f"requested {note}"))
            case "observeGroup":
                async for members in self.keeper.group(name).observe():
                    send(event=f"members {','.join(member.value for member in members)}")
            case "lockAny":
                locks = await self.keeper.try_lock_any(c["names"], c["count"])
                return [[each.names[0], self.keep(each)] for each in locks]
            case "resize":
                await self.keeper.resize(name, c["capacity"])
            case "unsetCapacity":
                await self.keeper.unset_capacity(name)
            case "permits":
                return self.keep(await self.keeper.semaphore(name, c["capacity"]).acquire(c["permits"], **limits(c)))
            case "campaign":
                return self.keep(await self.keeper.election(name).campaign(c["value"], **limits(c)))
            case "join":
                return self.keep(await self.keeper.group(name).join(c["value"]))
            case "release":
                if len(self.locks[lock.token]) > 1:
                    self.locks[lock.token].pop()
                await lock.release()
                return lock.state
            case "progress":
                lock.report_progress()
            case "state":
                return lock.state
            case "permitNumbers":
                return lock.permit_numbers
            case "members":
                return [member.value for member in await self.keeper.group(name).members()]
            case "leader":
                return value_of(await self.keeper.election(name).leader())
            case "observe":
                async for leader in self.keeper.election(name).observe():
                    send(event=f"leader {value_of(leader)}")
            case "get":
                return state_text(await self.keeper.get(name))
            case "list":
                return [state_text(state) async for state in self.keeper.list(name)]
            case "watch":
                async for each in self.keeper.watch(name):
                    send(event=f"{each.kind} {state_text(each.state) if each.state else claims_text([each.claim])}")
            case "update":
                await lock.update(c["value"])
            case "stay":
                await self.keeper.group(name).stay(c["value"])
            case "lead":
                await self.keeper.election(name).lead(lambda term: self.serve(c, term), c["value"], **limits(c))
            case "once":
                options = {"fingerprint": c.get("fingerprint", "")}
                options |= {"strict": c["strict"]} if "strict" in c else {}
                options["lock_delay"] = c.get("lockDelayMs", 0) / 1000 or None
                options["max_hold"] = limits(c)["max_hold"]
                result = await self.keeper.once(name, lambda lock: self.work_once(c, lock), ttl=3600, **options)
                return json.dumps(result) if "json" in c else result
            case "schedule":
                await self.schedule(c)
            case "increment":
                await self.increment(c, lock)
            case op:
                raise ValueError(op)

    def keep(self, lock):
        self.locks.setdefault(lock.token, []).append(lock)
        lock.on_lost(lambda error: lock.state == "lost" and send(event=f"lost {error}"))
        return lock.token

    async def cycle(self, c):
        options = {"timeout": 0 if c.get("try") else None, "wait_for_release": False}
        if "capacity" in c:
            acquiring = self.keeper.semaphore(c["name"], c["capacity"]).acquire(**options)
        else:
            acquiring = self.keeper.lock(c["name"], lock_delay=c.get("lockDelayMs", 0) / 1000, **options)
        async with acquiring as lock:
            self.keep(lock)
            await self.work(c)
        return lock.token

    async def serve(self, c, leadership):
        send(event="term begins")
        try:
            while c.get("pauses") and not self.proceed.is_set():
                with suppress(asyncio.CancelledError):
                    await self.proceed.wait()
            if leadership.state != "lost":
                await asyncio.Future()
        finally:
            send(event="term ends")

    async def work(self, c):
        send(event="working")
        if c.get("pauses"):
            await self.proceed.wait()
        if c.get("fails"):
            raise RuntimeError("the work has failed")

    async def work_once(self, c, lock):
        self.keep(lock)
        await (self.increment(c, lock) if "url" in c else self.work(c))
        await self.fail(c.get("ends"), lock)
        return json.loads(c["json"]) if "json" in c else c.get("result")

    async def schedule(self, c: dict) -> None:
        def on_error(error: Exception) -> None:
            send(event=f"{c['name']}: error {kind_of(error)}, {lockkeeper.outcome_of(error)}: {error}")

        def announce(run: lockkeeper.Run | aio.Run) -> None:
            send(event=f"{c['name']}: run {run.token} for {round(run.due.timestamp() * 1000) if run.due else 0}")

        async def work(run: aio.Run) -> None:
            announce(run)
            while c.get("pauses") and not self.proceed.is_set():
                with suppress(asyncio.CancelledError):
                    await self.proceed.wait()
            await self.work(c)
            await self.fail(c.get("ends"), run)

        def work_in_thread(run: lockkeeper.Run) -> None:
            announce(run)
            if c.get("pauses"):
                self.proceed_in_thread.wait()
            if c.get("ends") == "not done":
                raise lockkeeper.NotDoneError("declined")
            if c.get("fails") or (c.get("ends") == "when stopped" and run.wait_ended()):
                raise RuntimeError("the work has failed")

        options = {key: c[key] for key in ("cron", "strict", "label") if key in c}
        options |= {"time_zone": c.get("timeZone", ""), "when_late": "queue" if c.get("queues") else "skip"}
        times = {"every": "everyMs", "at_most": "atMostMs", "at_least": "atLeastMs"}
        options |= {option: c[key] / 1000 for option, key in times.items() if key in c}
        if not c.get("blocks"):
            await self.keeper.schedule(c["name"], work, on_error=on_error, **options)
        call = partial(self.blocking.schedule, c["name"], work_in_thread, on_error=on_error, **options)
        await asyncio.get_running_loop().run_in_executor(ThreadPoolExecutor(1), call)

    async def fail(self, how, lock):
        match how:
            case "not done":
                raise lockkeeper.NotDoneError("declined")
            case "nested not done":
                await self.keeper.once(f"{lock.names[0]}/inner", lambda _: self.fail("not done", lock), ttl=3600)
            case "timed out":
                await asyncio.wait_for(asyncio.Future(), 0)
            case "when stopped":
                await lock.wait_ended()
                raise RuntimeError("stopped")

    async def increment(self, c, lock):
        import psycopg

        async with await psycopg.AsyncConnection.connect(c["url"]) as db:
            await guard.async_install(db)
            async with guard.async_transaction(db, lock, idle_timeout=60):
                [n] = await (await db.execute("select n from counters where name = %s", [c["name"]])).fetchone()
                await self.work(c)
                await db.execute("update counters set n = %s where name = %s", [n + 1, c["name"]])
                if "sql" in c:
                    await db.execute(c["sql"])


asyncio.run(Driver().run())
