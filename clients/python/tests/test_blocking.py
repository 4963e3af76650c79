import os
import queue
import signal
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from unittest.mock import AsyncMock

import dns.message
import dns.resolver
import dns.rrset
import pytest

import lockkeeper


def test_takes_whichever_is_free_and_resizes(keeper, name):
    keeper.resize(name, 2)
    pool = keeper.semaphore(name, 1)
    with pool.acquire(), pool.acquire(timeout=0):
        [lock] = keeper.try_lock_any([name, f"{name}/a", f"{name}/b"])
        assert lock.names == (f"{name}/a",)
    keeper.unset_capacity(name)
    with pool.acquire(), pytest.raises(lockkeeper.LockTimeoutError):
        pool.acquire(timeout=0)


def test_a_block_ends_without_the_confirmation_of_its_release(keeper, name):
    options = {"wait_for_release": False}
    for take in (
        lambda: keeper.lock(name, **options),
        lambda: keeper.try_lock(name, **options),
        lambda: keeper.try_lock_any([name], **options)[0],
        lambda: keeper.semaphore(name, 1).acquire(**options),
    ):
        with take() as lock:
            lock._claim.confirm = confirm = AsyncMock()
        confirm.assert_not_called()
        assert lock.state == "released"


def test_a_block_that_does_not_wait_reports_a_known_loss(keeper, name, force_release):
    with pytest.raises(lockkeeper.LockLostError) as raised, keeper.lock(name, wait_for_release=False) as lock:
        force_release()
        lock.wait_ended(60)
    assert raised.value.outcome == "done"


def test_the_exit_finishes_a_queued_release(keeper, name, program):
    assert program("with keeper.lock(name, lock_delay=600, wait_for_release=False): pass").wait() == 0
    keeper.lock(name, timeout=30).release()


def test_threads_of_one_keeper_exclude_each_other(keeper, name):
    tokens = []

    def work(_):
        with keeper.lock(name, timeout=timedelta(minutes=1)) as lock:
            tokens.append(lock.token)
            time.sleep(0.001)
            assert tokens[-1] == lock.token

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(work, range(40)))
    assert tokens == sorted(set(tokens))


def test_a_block_reports_that_its_lock_was_lost(keeper, name, force_release):
    states = queue.Queue()
    with pytest.raises(lockkeeper.LockLostError) as caught, keeper.lock(name) as lock:
        lock.on_lost(lambda _: states.put(keeper.lock(name).state))
        force_release()
        assert lock.wait_ended(60)
    assert caught.value.outcome == "done"
    assert states.get(timeout=60) == "held"


def test_leads_again_after_a_loss_and_resigns_when_the_work_returns(keeper, name, force_release):
    election, terms = keeper.election(name), []
    leaders = election.observe()
    assert next(leaders) is None

    def work(leadership):
        terms.append(leadership.token)
        if len(terms) == 1:
            force_release()
            leadership.wait_ended(60)
        return len(terms)

    assert election.lead(work) == 2
    assert [getattr(next(leaders), "token", None) for _ in range(4)] == [terms[0], None, terms[1], None]


def test_once_repeats_only_work_that_has_not_taken_effect(keeper, name):
    async def never_runs(_):
        pass

    with pytest.raises(lockkeeper.InvalidError, match="aio"):
        keeper.once(name, never_runs, ttl=600)
    with pytest.raises(lockkeeper.InvalidError) as caught:
        keeper.once(name, lambda _: keeper.lock(""), ttl=600, strict=False)
    assert caught.value.outcome == "unknown"
    with pytest.raises(lockkeeper.NoResultError) as caught:
        keeper.once(name, lambda _: {"not JSON"}, ttl=600)
    assert (caught.value.outcome, caught.value.result) == ("done", {"not JSON"})
    with pytest.raises(lockkeeper.NoResultError, match="do not repeat"):
        keeper.once(name, lambda _: "again", ttl=600)


@pytest.mark.parametrize("names", [42, None, b"orders", "\udc80", [], ["a", 1]])
def test_refuses_names_that_are_not_text(keeper, names):
    with pytest.raises(ValueError, match="name"):
        keeper.lock(names)


@pytest.mark.parametrize("timeout", [-1, "5s", True, float("nan"), float("inf")])
def test_refuses_an_invalid_timeout(keeper, name, timeout):
    with pytest.raises(ValueError, match="timeout is"):
        keeper.lock(name, timeout=timeout)


def test_finds_nodes_in_srv_records(name, monkeypatch):
    port = os.environ["LOCKKEEPER_ADDRESSES"].rpartition(":")[2]
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 0))

    def serve():
        while True:
            query, client = server.recvfrom(512)
            reply = dns.message.make_response(dns.message.from_wire(query))
            reply.answer.append(dns.rrset.from_text("_locks._tcp.test.", 1, "IN", "SRV", f"0 0 {port} localhost."))
            server.sendto(reply.to_wire(), client)

    threading.Thread(target=serve, daemon=True).start()
    resolver = dns.resolver.Resolver(configure=False)
    resolver.port, resolver.nameservers = server.getsockname()[1], ["127.0.0.1"]
    monkeypatch.setattr(dns.resolver, "default_resolver", resolver)
    with lockkeeper.connect("srv:_locks._tcp.test", connect_timeout=30) as keeper:
        assert keeper.lock(name).token > 0


@pytest.mark.parametrize("end", ["close", "release"])
def test_an_end_from_another_thread_reaches_the_block_and_on_lost(keeper, name, end):
    errors = queue.Queue()

    async def note(error):
        errors.put(error)

    with pytest.raises(lockkeeper.LockLostError, match=end), keeper.lock(name) as lock:
        lock.on_lost(note)
        threading.Thread(target=keeper.close if end == "close" else lock.release).start()
        assert lock.wait_ended(60)
    assert end in str(errors.get(timeout=60))


def test_a_block_may_end_its_own_lock_but_a_signal_handler_is_not_the_block(keeper, name):
    before = signal.signal(signal.SIGUSR1, lambda number, frame: lock.release())
    with pytest.raises(lockkeeper.LockLostError, match="outside"), keeper.lock(name) as lock:
        signal.raise_signal(signal.SIGUSR1)
    signal.signal(signal.SIGUSR1, before)
    with keeper.lock(name) as first, keeper.lock(f"{name}/second") as second:
        first.release()
        keeper.close()
    assert first.state == second.state == "released"


def test_stays_in_a_group_until_the_keeper_is_closed(keeper, name) -> None:
    with lockkeeper.connect(ttl=60) as own, ThreadPoolExecutor(1) as pool:
        events = keeper.watch(name)
        assert next(events).state.member_count == 0
        staying = pool.submit(own.group(name).stay, "host-a")
        first = next(events).claim
        assert (first.mode, first.value) == ("member", "host-a")
        subprocess.run(["lockkeeper", "force-release", name, "--token", str(first.token)], check=True, timeout=60)
        assert next(events).kind == "left"
        assert next(events).claim.token > first.token
        own.close()
        assert isinstance(staying.exception(), lockkeeper.ClosedError)


def test_reads_a_queue_and_changes_a_value(keeper, name) -> None:
    with keeper.lock(name, label="first") as lock:
        lock.update("busy")
        [holder] = keeper.get(name).holders
        assert (holder.token, holder.value, holder.label) == (lock.token, "busy", "first")
        assert list(keeper.list(name)) == [keeper.get(name)]
    with pytest.raises(lockkeeper.LockLostError):
        lock.update("late")


def test_lead_returns_the_result_of_work_that_ends_because_the_keeper_is_closed(keeper, name):
    def work(leadership):
        threading.Thread(target=keeper.close).start()
        return leadership.wait_ended(60)

    assert keeper.election(name).lead(work) is True


def test_the_fixture_starts_a_node_that_can_lose_a_lock(lockkeeper_node):
    with lockkeeper.connect(connect_timeout=30) as keeper:
        lock = keeper.lock("a")
        assert (lock.token, lockkeeper_node.connect().try_lock("a")) == (1, None)
        lockkeeper_node.lose("a")
        assert lock.wait_ended(60) and lock.state == "lost"
