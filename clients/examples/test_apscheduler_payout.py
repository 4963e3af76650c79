from datetime import datetime

import pytest
from apscheduler.triggers.cron import CronTrigger
from apscheduler_payout import due_time, last_attempt_time

import lockkeeper


def due_at(crontab: str, now: str) -> str:
    trigger = CronTrigger.from_crontab(crontab, timezone="Europe/Berlin")
    return f"{due_time(trigger, datetime.fromisoformat(f'{now}+00:00')):%Y-%m-%d %H:%M}"


@pytest.mark.parametrize(
    ("crontab", "now", "due"),
    [
        pytest.param("0 4 * * *", "2030-01-10 02:59:59.700", "2030-01-10 03:00", id="early"),
        pytest.param("0 4 * * *", "2030-01-10 03:59:00", "2030-01-10 03:00", id="late"),
        pytest.param("*/5 * * * *", "2030-01-10 03:14:00", "2030-01-10 03:10", id="later than a period"),
        pytest.param("0 4 * * *", "2030-03-31 02:00:01", "2030-03-31 02:00", id="summer time begins"),
        pytest.param("0 4 * * *", "2030-10-27 03:00:01", "2030-10-27 03:00", id="summer time ends"),
        pytest.param("30 2 * * *", "2030-10-27 00:30:01", "2030-10-27 00:30", id="the repeated hour begins"),
        pytest.param("30 2 * * *", "2030-10-27 01:30:01", "2030-10-27 01:30", id="the repeated hour runs again"),
    ],
)
def test_a_start_belongs_to_the_latest_time_of_the_schedule(crontab: str, now: str, due: str) -> None:
    assert due_at(crontab, now) == due


@pytest.mark.parametrize(("crontab", "until"), [("0 4 * * *", "04:00"), ("*/5 * * * *", "03:05")])
def test_a_run_is_attempted_for_an_hour_or_until_the_next_is_due(crontab: str, until: str) -> None:
    trigger = CronTrigger.from_crontab(crontab, timezone="Europe/Berlin")
    due = datetime.fromisoformat("2030-01-10 03:00+00:00")
    assert last_attempt_time(trigger, due) == datetime.fromisoformat(f"2030-01-10 {until}+00:00")


def test_a_start_that_is_too_late_belongs_to_no_run() -> None:
    with pytest.raises(lockkeeper.NotDoneError):
        due_at("0 4 * * *", "2030-01-10 04:00:01")
