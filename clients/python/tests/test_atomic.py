"""A lock that is taken inside Django's `atomic` lasts until the transaction has ended."""

import os
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from unittest import mock

import django.db
import pytest
from django.conf import settings
from django.db import connection, transaction
from django.test import TestCase
from psycopg.conninfo import conninfo_to_dict
from test_stuck import HOUR, age, state_of, until

import lockkeeper
from lockkeeper import _atomic, _django, _snapshots, guard
from lockkeeper import _wire_pb2 as wire


@pytest.fixture(autouse=True)
def database(monkeypatch):
    if not settings.configured:
        settings.configure()
    django.setup()
    options = conninfo_to_dict(os.environ["DATABASE_URL"])
    default = {"ENGINE": "django.db.backends.postgresql", "NAME": options["dbname"], "OPTIONS": options}
    databases = {"default": default, "lite": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
    monkeypatch.setitem(vars(django.db.connections), "settings", django.db.connections.configure_settings(databases))
    yield
    django.db.connections.close_all()
    assert not _atomic._by_connection


def in_thread(work, *arguments):
    def run():
        try:
            return work(*arguments)
        finally:
            connection.close()

    with ThreadPoolExecutor(1) as pool:
        return pool.submit(run).result()


@pytest.fixture
def is_free(keeper):
    def check(name):
        lock = keeper.try_lock(name)
        return lock is not None and lock.release() is None

    return lambda name: in_thread(check, name)


def execute(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)


def fail():
    raise KeyError


ENDINGS = {
    "a commit": int,
    "an exception": fail,
    "a marked rollback": lambda: transaction.set_rollback(True),
    "a closed connection": lambda: connection.close(),
    "a failed commit": lambda: execute(
        "create temp table t (n int unique deferrable initially deferred); insert into t values (1), (1)"
    ),
    "a broken connection": lambda: execute("select pg_terminate_backend(pg_backend_pid())"),
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_keeps_the_lock_past_a_savepoint_until_any_end(keeper, name, is_free, ending):
    with suppress(KeyError, django.db.Error), transaction.atomic():
        with suppress(KeyError), transaction.atomic(), keeper.lock(name, wait_for_release=False):
            fail()
        keeper.try_lock_any([f"{name}/any"])[0].release()
        assert not is_free(name) and not is_free(f"{name}/any")
        ENDINGS[ending]()
    assert is_free([name, f"{name}/any"])


def test_releases_after_the_last_database_and_before_the_hooks_of_the_commit(keeper, name, is_free):
    seen = []
    with transaction.atomic(using="lite"):
        transaction.on_commit(lambda: seen.append(is_free(name)), using="lite")
        with transaction.atomic(), keeper.lock(name):
            pass
        seen.append(is_free(name))
    assert seen == [False, True]


def test_a_handle_may_outlast_the_transaction(keeper, name, is_free):
    with transaction.atomic():
        lock = keeper.lock(name)
    assert (lock.state, is_free(name)) == ("held", False)
    lock.release()
    assert is_free(name)


def test_keeps_no_permit_and_nothing_in_a_read_only_transaction_or_a_test_case(keeper, name, is_free):
    with transaction.atomic():
        keeper.semaphore(name, 1).acquire().release()
        execute("set transaction read only")
        keeper.lock(name).release()
        assert is_free(name)
    case = type("Case", (TestCase,), {"databases": {"default"}})
    atomics = case._enter_atomics()
    with transaction.atomic():
        keeper.lock(name).release()
    assert is_free(name)
    case._rollback_atomics(atomics)


def test_the_thread_gets_its_kept_names_again_with_tokens_that_never_fall(keeper, name, is_free):
    a, b, c = (f"{name}/{each}" for each in "abc")
    tokens = []
    with transaction.atomic():
        for names in [(a,), (a,), (a, b), (a,), (b, c), (a, c)]:
            with keeper.lock(names) as lock:
                assert (lock.names, keeper.try_lock(names)) == (names, None)
                tokens.append(lock.token)
        with keeper.lock(a, shared=True), keeper.lock(a, shared=True), keeper.lock(b, owner="another task"):
            pass
        keeper.lock(name, min_hold=HOUR).release()
        assert keeper.try_lock(name) is None
        assert not any(map(is_free, (a, b, c)))
    assert tokens == sorted(tokens)
    assert is_free([a, b, c])


@pytest.mark.parametrize("more", [(), ("/new",)])
@pytest.mark.parametrize("outlasts", [False, True])
def test_the_minimum_hold_of_a_kept_name_outlasts_the_transaction(keeper, name, more, outlasts):
    with transaction.atomic():
        keeper.lock(name).release()
        again = keeper.lock([name, *(name + each for each in more)], min_hold=HOUR)
        if not outlasts:
            again.release()
    again.release()
    until(lambda: not keeper.get(name).holders)
    assert keeper.try_lock(name) is None


def test_one_of_two_transactions_that_keep_locks_in_opposite_order_is_refused(keeper, name):
    both = threading.Barrier(2, timeout=60)

    def transfer(client, first, second):
        try:
            with transaction.atomic():
                client.lock(name + first).release()
                both.wait()
                client.lock(name + second).release()
        except lockkeeper.RefusedError as error:
            return error.code
        return "done"

    with lockkeeper.connect(connect_timeout=30) as other, ThreadPoolExecutor(2) as pool:
        ends = [pool.submit(in_thread, transfer, *each) for each in [(keeper, "a", "b"), (other, "b", "a")]]
        assert sorted(each.result() for each in ends) == ["DEADLOCK", "done"]


def test_a_further_step_of_a_lock_waits_only_for_the_rest_of_its_timeout():
    step = _atomic._for(wire.AcquireRequest(wait_ms=1000), ["a"], began=_atomic.now() - 0.5)
    assert 0 < step.wait_ms <= 500


def test_a_wait_ends_if_the_transaction_may_hold_a_row(keeper, name, monkeypatch):
    monkeypatch.setattr(_atomic, "_WAIT_MAX", 1)
    keeper.lock(name)
    with pytest.raises(lockkeeper.LockTimeoutError, match="deadlock with a row"), transaction.atomic():
        execute("select 1")
        keeper.lock(name)


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_refuses_an_old_snapshot_before_the_work(keeper, name, is_free, level):
    with keeper.lock(f"{name}/outer", owner="job"), transaction.atomic():
        execute(f"set transaction isolation level {level}")
        with transaction.atomic(), keeper.lock(name), keeper.lock(f"{name}/second"):
            execute("select 1")
        with pytest.raises(lockkeeper.InvalidError, match="lock around the transaction") as caught:
            keeper.lock(f"{name}/late")
        assert (caught.value.outcome, is_free(f"{name}/late")) == ("not done", True)
        with keeper.lock(name), keeper.lock(f"{name}/outer", owner="job", reentrant=True):
            execute("select 1")


@pytest.mark.parametrize("has_read", [False, True])
def test_finds_an_old_snapshot_in_any_language(keeper, name, monkeypatch, has_read):
    def translated(*arguments):
        if error := _django.refusal(*arguments):
            error.args = (str(error)[::-1],)
        return error

    monkeypatch.setattr(_snapshots, "refusal", translated)
    monkeypatch.setattr(_snapshots, "_meanings", {})
    with transaction.atomic():
        execute("set transaction isolation level repeatable read" + "; select 1" * has_read)
        keeper.lock(f"{name}/shared", shared=True).release()
        with pytest.raises(lockkeeper.InvalidError) if has_read else nullcontext():
            keeper.lock([name, f"{name}/shared"]).release()
            keeper.lock(f"{name}/second").release()


def test_refuses_above_read_committed_if_the_control_fails(keeper, name, monkeypatch):
    monkeypatch.setattr(_snapshots, "_meanings", {})
    with transaction.atomic():
        execute("set transaction isolation level repeatable read")
        monkeypatch.setitem(connection.settings_dict["OPTIONS"], "dbname", "missing")
        with pytest.raises(lockkeeper.InvalidError, match="snapshot"):
            keeper.lock(name)


@pytest.mark.parametrize("refused", ["set transaction", "execute"], ids=["directly", "behind a proxy"])
@pytest.mark.parametrize("has_read", [False, True])
@pytest.mark.parametrize(
    ("configured", "of_server", "uses_snapshot"),
    [
        ("repeatable read", None, True),
        ("read committed", None, False),
        (None, "REPEATABLE-READ", True),
        (None, "READ-COMMITTED", False),
    ],
)
def test_finds_an_old_snapshot_by_the_replies_of_mysql(
    monkeypatch, configured, of_server, uses_snapshot, has_read, refused
):
    def reply(_, statement):
        if statement.startswith(refused) and has_read:
            raise django.db.OperationalError(1568, "a transaction is in progress")
        return of_server if statement == "select @@transaction_isolation" else ""

    for module in (_django, _snapshots):
        monkeypatch.setattr(module, "run", reply)
    mysql = mock.Mock(vendor="mysql", isolation_level=configured, mysql_is_mariadb=False)
    assert _snapshots.has_snapshot(mysql) == (uses_snapshot and has_read)


def test_rolls_back_if_a_kept_lock_is_lost_before_the_commit(keeper, row, name):
    with pytest.raises(lockkeeper.LockLostError, match="by force"), transaction.atomic():
        with keeper.lock(f"{name}/inner") as lock:
            execute(row.sql)
        subprocess.run(["lockkeeper", "force-release", f"{name}/inner"], check=True, timeout=60)
        until(lambda: lock.state == "lost")
    assert (row.read(), connection.get_autocommit()) == (0, True)


def test_a_maximum_hold_ends_with_its_block(keeper, row, name, is_free):
    with transaction.atomic():
        for _ in range(2):
            with keeper.lock(f"{name}/inner", max_hold=HOUR) as lock:
                execute(row.sql)
            age(lock)
        assert (lock.state, is_free(f"{name}/inner")) == ("released", False)
    with pytest.raises(lockkeeper.MaxHoldError), transaction.atomic():
        keeper.lock(f"{name}/inner").release()
        with suppress(lockkeeper.MaxHoldError), keeper.lock(f"{name}/inner", max_hold=HOUR) as lock:
            execute(row.sql)
            age(lock)
            until(lambda: state_of(keeper, f"{name}/inner").holder_count == 0)
    assert row.read() == 2


def test_a_guard_keeps_a_second_lock_until_its_commit(keeper, row, name, is_free):
    with guard.transaction(connection, row.lock):
        with keeper.lock(f"{name}/inner"):
            execute(row.sql)
        assert not is_free(f"{name}/inner")
    assert (row.read(), is_free(f"{name}/inner")) == (1, True)


def test_a_close_leaves_the_lock_to_its_transaction(name, is_free):
    with transaction.atomic():
        with lockkeeper.connect(ttl=600, connect_timeout=30) as own, own.lock(name):
            pass
        assert not is_free(name)
    assert is_free(name)


def test_takes_a_kept_lock_again_before_a_manual_commit(keeper, name, is_free):
    transaction.set_autocommit(False)
    with transaction.atomic(), keeper.lock(name):
        execute("select 1")
    keeper.lock(name, timeout=5).release()
    assert not is_free(name)
    transaction.commit()
    assert is_free(name)


def test_ignores_a_mock_of_django(keeper, name):
    with mock.patch.dict("sys.modules", {"django": mock.MagicMock(), "django.db": mock.MagicMock()}):
        assert keeper.lock(name).state == "held"


@pytest.mark.parametrize("shared", [False, True])
def test_keeps_a_lock_from_before_the_transaction_that_is_released_in_it(keeper, name, is_free, shared):
    lock = keeper.lock(name, shared=shared)
    with transaction.atomic():
        lock.release()
        assert not is_free(name)
        with keeper.lock(name, timeout=5) as again:
            assert (again.token > lock.token) == shared
        assert not is_free(name)
    assert is_free(name)


@pytest.mark.parametrize("alias", ["default", "lite"])
@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_without_autocommit_keeps_a_lock_only_while_writes_are_uncommitted(keeper, name, is_free, alias, end):
    database = django.db.connections[alias]
    database.cursor().execute("create temp table if not exists written (n int)")
    database.set_autocommit(False)
    for statement, ends_inside, is_kept in [
        ("select * from written", False, False),
        ("insert into written values (1)", True, False),
        ("insert into written values (1)", False, True),
    ]:
        with keeper.lock(name):
            database.cursor().execute(statement)
            if ends_inside:
                getattr(database, end)()
        assert is_free(name) != is_kept
    getattr(database, end)()
    assert is_free(name)
    database.set_autocommit(True)


def test_a_second_shared_request_passes_a_writer_that_waits(keeper, name, until_waiters):
    with ThreadPoolExecutor(1) as pool, transaction.atomic():
        with keeper.lock(name, shared=True) as first:
            writer = pool.submit(keeper.lock, name, timeout=60)
            until_waiters(1)
            keeper.lock(name, shared=True, timeout=0).release()
        with keeper.lock(name, shared=True, timeout=0) as second:
            assert second.token == first.token
        with keeper.lock(name, timeout=0) as upgraded:
            assert upgraded.token > first.token
        assert not writer.done()
    assert writer.result().token > upgraded.token


def test_an_upgrade_that_times_out_leaves_the_shared_lock(keeper, name, is_free):
    reader = keeper.lock(name, shared=True)
    with transaction.atomic():
        keeper.lock(name, shared=True).release()
        assert (keeper.try_lock(name), keeper.try_lock_any([name])) == (None, [])
        in_thread(reader.release)
        assert not is_free(name)
    assert is_free(name)


def test_two_transactions_that_upgrade_take_turns(keeper, name):
    both = threading.Barrier(2, timeout=60)

    def read_then_write():
        with transaction.atomic():
            keeper.lock(name, shared=True).release()
            both.wait()
            with keeper.lock(name) as lock:
                return lock.token

    with ThreadPoolExecutor(2) as pool:
        ends = [pool.submit(in_thread, read_then_write) for _ in range(2)]
    assert len({each.result() for each in ends}) == 2


def test_try_lock_any_gets_the_kept_names_that_are_released_in_its_order(keeper, name, is_free):
    a, b, c = names = [f"{name}/{each}" for each in "abc"]
    with transaction.atomic():
        keeper.lock(b).release()
        for count in (1, 2, 3, 3):
            locks = keeper.try_lock_any(names, count)
            assert [each.names[0] for each in locks] == names[:count]
            assert keeper.try_lock_any(names[:count]) == []
            for each in locks:
                each.release()
    assert is_free([a, b, c])


def test_a_handle_that_outlasts_the_transaction_has_all_its_names(keeper, name, is_free):
    a, b = f"{name}/a", f"{name}/b"
    for names in ([a], [a, b]):
        with transaction.atomic():
            keeper.lock(a).release()
            lock = keeper.lock(names)
        assert not any(map(is_free, names))
        lock.release()
        assert is_free(names)


def test_the_end_of_a_transaction_frees_no_handle_that_only_a_close_has_ended(name, is_free):
    with transaction.atomic():
        own = lockkeeper.connect(ttl=600, connect_timeout=30)
        lock = own.lock(name)
        own.close()
    assert not is_free(name)
    lock.release()
    assert is_free(name)


def test_rolls_back_after_an_interrupted_upgrade_because_the_shared_lock_may_be_gone(keeper, row, name, is_free):
    def interrupt():
        until(lambda: state_of(keeper, books).waiter_count == 1)
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

    books, before = f"{name}/books", signal.signal(signal.SIGUSR1, lambda *_: fail())
    with (
        keeper.lock(books, shared=True),
        pytest.raises(lockkeeper.LockLostError, match="upgrade"),
        transaction.atomic(),
    ):
        with keeper.lock(books, shared=True):
            execute(row.sql)
        threading.Thread(target=interrupt).start()
        with pytest.raises(KeyError):
            keeper.lock(books)
    signal.signal(signal.SIGUSR1, before)
    assert row.read() == 0
    until(lambda: is_free(books))


def test_keeps_the_lock_if_the_settings_turn_autocommit_off_and_the_work_connects(keeper, row, name, is_free):
    def work():
        connection.settings_dict = {**connection.settings_dict, "AUTOCOMMIT": False}
        with keeper.lock(f"{name}/inner"):
            execute(row.sql)
        was_free = is_free(f"{name}/inner")
        transaction.commit()
        return was_free, is_free(f"{name}/inner")

    assert in_thread(work) == (False, True)
