"""The result of `once` is stored only when the rows that its work has written are committed."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import django.db
import pytest
from django.db import connection, transaction
from test_atomic import ENDINGS, database, execute, fail, in_thread
from test_stuck import HOUR, age

import lockkeeper
from lockkeeper import _atomic

__all__ = ["database"]

INSERT = "insert into written values (1)"


@pytest.fixture(autouse=True)
def table(database):
    execute("create temp table written (n int)")
    execute(f"create function pg_temp.write() returns void language sql as '{INSERT}'")


@pytest.fixture
def once(keeper, name):
    """Runs work that sends a statement, or calls a function."""

    def run(step=INSERT, key="", **options):
        def work(_):
            step() if callable(step) else execute(step)
            return "first"

        return keeper.once(f"{name}/key{key}", work, ttl=600, **options)

    return run


@pytest.fixture
def later(keeper, name):
    """Says what another caller finds."""

    def ask(key):
        try:
            return keeper.once(f"{name}/key{key}", lambda _: "again", ttl=600, timeout=0)
        except lockkeeper.LockTimeoutError:
            return "held"
        except lockkeeper.NoResultError as error:
            return error.outcome

    return lambda key="": in_thread(ask, key)


@pytest.mark.parametrize("strict", [True, False])
@pytest.mark.parametrize("ending", ENDINGS)
def test_only_a_commit_stores_the_result(once, later, ending, strict):
    with suppress(KeyError, django.db.Error), transaction.atomic():
        assert (once(strict=strict), once(fail), later()) == ("first", "first", "held")
        ENDINGS[ending]()
    assert later() == ("first" if ending == "a commit" else "unknown" if strict else "again")


def test_a_commit_that_postgres_turns_into_a_rollback_stores_no_result(once, later):
    with transaction.atomic():
        once()
        with suppress(django.db.Error):
            execute("select 1 / 0")
    assert later() == "unknown"


def test_work_that_closes_its_connection_after_a_write_is_not_done(once, later):
    with transaction.atomic():
        once(lambda: (execute(INSERT), connection.close()))
    assert later() == "unknown"


def test_a_rollback_to_a_savepoint_affects_only_the_work_since_then(once, later):
    with transaction.atomic():
        with transaction.atomic():
            once(key="before")
        with suppress(KeyError), transaction.atomic():
            with transaction.atomic():
                once(key="strict")
            once(key="repeatable", strict=False)
            fail()
        savepoint = connection.savepoint()
        once(key="manual")
        transaction.savepoint_rollback(savepoint)
        assert [later(key) for key in ("before", "strict", "manual")] == ["held", "unknown", "unknown"]
        with pytest.raises(KeyError):
            once(fail, "repeatable", strict=False)
    assert (later("before"), later("repeatable")) == ("first", "again")


def copy():
    with connection.cursor() as cursor, cursor.copy("copy written from stdin") as rows:
        rows.write_row([1])


@pytest.mark.parametrize("before", ["", "set transaction isolation level serializable", INSERT])
@pytest.mark.parametrize(
    ("step", "found"),
    [
        (int, "first"),
        ("/* insert */ (select * from written for update)", "first"),
        ("with all_rows as (select * from written) select * from all_rows", "first"),
        (f"with new as ({INSERT}) select 1", "unknown"),
        ("select pg_temp.write()", "unknown"),
        ("notify shipments", "unknown"),
        (copy, "unknown"),
    ],
)
def test_only_work_that_has_not_written_outlives_a_rollback(once, later, before, step, found):
    with suppress(KeyError), transaction.atomic():
        if before:
            execute(before)
        once(step)
        fail()
    assert later() == found


@pytest.mark.parametrize("ending", ["a commit", "an exception"])
def test_work_that_leaves_its_effect_to_a_hook_of_the_commit_is_done_only_with_that(once, later, ending):
    sent = []
    with suppress(KeyError), transaction.atomic():
        once(lambda: transaction.on_commit(lambda: sent.append(True)))
        once(int, "without a hook")
        ENDINGS[ending]()
    assert (sent, later()) == (([True], "first") if ending == "a commit" else ([], "unknown"))
    assert later("without a hook") == "first"


def test_the_result_follows_the_database_in_which_the_work_has_written(once, later):
    lite = django.db.connections["lite"]
    lite.cursor().execute("create table if not exists written (n int)")
    with suppress(KeyError), transaction.atomic(using="lite"):
        with transaction.atomic():
            once(key="postgres")
            once(lambda: lite.cursor().execute(INSERT), "lite")
        assert (later("postgres"), later("lite")) == ("first", "held")
        fail()
    assert later("lite") == "unknown"


def test_without_autocommit_the_result_waits_unless_the_work_has_committed(once, later):
    transaction.set_autocommit(False)
    once(lambda: (execute(INSERT), transaction.commit()), "committed")
    once()
    assert (later("committed"), later()) == ("first", "held")
    transaction.commit()
    assert later() == "first"


def test_the_work_can_still_take_a_lock_before_its_first_query(keeper, name, once, later):
    with transaction.atomic():
        execute("set transaction isolation level repeatable read")
        once(lambda: keeper.lock(name).release())
        keeper.lock(f"{name}/second").release()
    assert later() == "first"


def test_a_pending_key_has_its_fingerprint_but_no_maximum_hold(keeper, name, later):
    locks, key = [], f"{name}/key"
    with transaction.atomic():
        options = {"ttl": 600, "strict": False, "max_hold": HOUR}
        keeper.once(key, lambda lock: locks.append(lock) or execute(INSERT), fingerprint="a", **options)
        age(locks[0])
        with pytest.raises(lockkeeper.RefusedError, match="CONFLICT"):
            keeper.once(key, pytest.fail, fingerprint="b", **options)
    assert later() is None


def test_a_wait_for_a_key_ends_if_the_transaction_has_locked_a_row(keeper, name, once, monkeypatch):
    def wait(_):
        with pytest.raises(lockkeeper.LockTimeoutError, match="deadlock with a row"), transaction.atomic():
            execute(INSERT)
            once()

    monkeypatch.setattr(_atomic, "_WAIT_MAX", 1)
    keeper.once(f"{name}/key", wait, ttl=600)


def test_a_wait_for_a_second_key_names_the_first_as_a_possible_cause(keeper, name, once, monkeypatch):
    def wait(_):
        cause = "deadlock with a row or with a key of `once`; use one key for each transaction"
        with pytest.raises(lockkeeper.LockTimeoutError, match=cause), transaction.atomic():
            once(key="kept")
            once()

    monkeypatch.setattr(_atomic, "_WAIT_MAX", 1)
    keeper.once(f"{name}/key", wait, ttl=600)


def test_the_loop_of_the_manual_runs_two_batches_in_opposite_order(keeper: lockkeeper.Keeper, name: str) -> None:
    page = Path(__file__).parents[3] / "docs/use/once.md"
    loop = page.read_text().split("```python\n")[1].split("```")[0]
    both_have_begun, sent = threading.Barrier(2), []

    def welcome(user: str) -> None:
        transaction.on_commit(lambda: sent.append(user))
        both_have_begun.wait(60)

    def run_batch(users: list[str]) -> None:
        names = {"keeper": keeper, "transaction": transaction, "timedelta": timedelta, "welcome": welcome}
        in_thread(exec, loop, names | {"users": users})

    users = [f"{name}/ann", f"{name}/bob"]
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(run_batch, [users, users[::-1]]))
    assert sorted(sent) == users
