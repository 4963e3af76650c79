"""A payout on APScheduler. Start it on every host, and each run happens on one of them."""

import logging
import os
import signal
import threading
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from urllib.request import urlopen

from apscheduler.schedulers.background import BackgroundScheduler
from apscheduler.triggers.cron import CronTrigger

import lockkeeper

# The clock may be set back a little after the scheduler has fired. Keep this below the period.
EARLY_MAX = timedelta(milliseconds=500)
LATE_MAX = timedelta(hours=1)
# The cluster must remember a run for longer than LATE_MAX plus the difference between the clocks of the hosts.
REMEMBERED = timedelta(days=1)
RETRY_PAUSE = timedelta(seconds=2)

Work = Callable[[str, lockkeeper.Lock], None]


def due_time(trigger: CronTrigger, now: datetime) -> datetime:
    """Returns the latest time of the schedule in UTC, because APScheduler does not tell a job when it was due."""
    due: datetime | None = None
    candidate = trigger.get_next_fire_time(None, now - LATE_MAX)
    while candidate and candidate <= now + EARLY_MAX:
        due = candidate.astimezone(UTC)
        candidate = trigger.get_next_fire_time(None, due + timedelta(seconds=1))
    if due is None:
        raise lockkeeper.NotDoneError(f"no run was due in the last {LATE_MAX}")
    return due


def last_attempt_time(trigger: CronTrigger, due: datetime) -> datetime:
    """A run gives way to the next one, so that runs do not pile up in an outage."""
    following = trigger.get_next_fire_time(None, due + timedelta(seconds=1))
    return min(due + LATE_MAX, following) if following else due + LATE_MAX


def run_once(
    keeper: lockkeeper.Keeper, job: str, trigger: CronTrigger, work: Work, stopping: threading.Event, *, strict: bool
) -> None:
    due = due_time(trigger, datetime.now(UTC))
    key = f"{job}/{due:%Y-%m-%dT%H:%M:%SZ}"
    has_begun = False

    def run(_: lockkeeper.Lock) -> str:
        nonlocal has_begun
        if datetime.now(UTC) > due + LATE_MAX:
            raise lockkeeper.NotDoneError("it is too late for this run")
        # The key only keeps out the same run. The lock of the job keeps out other runs.
        try:
            lock = keeper.lock(job, timeout=0)
        except lockkeeper.LockTimeoutError:
            return "skipped, because another run was in progress"
        except lockkeeper.LockkeeperError as error:
            raise lockkeeper.NotDoneError(f"the lock of the job is not available: {error}") from None
        with lock:
            has_begun = True
            work(key, lock)
        return "done"

    # In an outage, the call fails on every host. So each repeats it, as long as it has not begun the work.
    until = last_attempt_time(trigger, due)
    while True:
        try:
            result = keeper.once(key, run, ttl=REMEMBERED, strict=strict)
            break
        except Exception as error:
            result = f"{lockkeeper.outcome_of(error)}: {error}"
            if has_begun or lockkeeper.outcome_of(error) != "not done":
                break
            logging.warning("%s has not begun: %s", key, error)
        if stopping.wait(RETRY_PAUSE.total_seconds()) or datetime.now(UTC) >= until:
            break
    print(f"{key}: {result}", flush=True)


def pay_out(key: str, lock: lockkeeper.Lock) -> None:
    lock.assert_held()
    urlopen(os.environ["PROVIDER_URL"], data=key.encode(), timeout=60).close()


def main() -> None:
    logging.basicConfig()
    # Write days of the week as names, because APScheduler counts from Monday. Use no jitter.
    fields = ("second", "minute", "hour", "day", "month", "day_of_week")
    schedule = dict(zip(fields, os.environ.get("SCHEDULE", "0 0 4 * * *").split(), strict=True))
    trigger = CronTrigger(**schedule, timezone="Europe/Berlin")
    strict = os.environ.get("STRICT") != "0"
    stopping = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())

    with lockkeeper.connect() as keeper:
        scheduler = BackgroundScheduler()
        scheduler.add_job(
            lambda: run_once(keeper, "payout", trigger, pay_out, stopping, strict=strict),
            trigger,
            misfire_grace_time=int(LATE_MAX.total_seconds()),
            coalesce=True,
            max_instances=2,  # While a run is in progress, the second instance records the runs that it displaces.
        )
        scheduler.start()
        print("waiting for the next run", flush=True)
        stopping.wait()
        scheduler.shutdown()  # A run in progress ends before the keeper is closed.


if __name__ == "__main__":
    main()
