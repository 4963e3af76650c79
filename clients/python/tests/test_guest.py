"""The client works next to libraries that patch the process, and changes no more of it than it must."""

import asyncio
import subprocess
import sys
import textwrap
import time

from lockkeeper import aio
from lockkeeper.testing import Node


def test_eventlet_may_patch_before_or_after_the_import(name):
    script = f"""
        import eventlet; eventlet.monkey_patch()
        import lockkeeper
        def work(_):
            with keeper.lock({name!r}, timeout=30) as lock:
                eventlet.sleep(0.001)
                return lock.token
        with lockkeeper.connect(ttl=5, connect_timeout=30) as keeper, keeper.lock({name!r} + "/long", shared=True):
            print(len(set(eventlet.GreenPool().imap(work, range(10)))))
            eventlet.sleep(6)
    """
    scripts = [head + textwrap.dedent(script) for head in ("", "import lockkeeper")]
    started = [subprocess.Popen([sys.executable, "-c", each], stdout=subprocess.PIPE) for each in scripts]
    try:
        assert [(each.communicate(timeout=90)[0], each.returncode) for each in started] == [(b"10\n", 0)] * 2
    finally:
        for each in started:
            each.kill()


def test_under_gevent_a_greenlet_of_the_application_logs_the_reports(program) -> None:
    script = """
        import gevent, gevent.queue, logging
        hubs = gevent.queue.Queue()
        class Handler(logging.Handler):
            def emit(self, record):
                time.sleep(0.01)
                hubs.put(gevent.get_hub())
        logging.getLogger().addHandler(Handler())
        def check():
            lock = keeper.lock(f"{name}/{os.getpid()}", max_hold=0.5)
            print(hubs.get(timeout=60) is gevent.get_hub())
        check()
        if child := os.fork():
            os.waitpid(child, 0)
        else:
            check()
    """
    assert program(script, gevent=True).communicate() == ("True\nTrue\n", "")


def test_under_gevent_a_report_goes_to_stderr_while_a_c_call_blocks_the_hub(program) -> None:
    script = """
        import ctypes, logging
        logging.basicConfig()
        with keeper.lock(name, max_hold=0.5):
            ctypes.CDLL(None).sleep(60)
    """
    line = program(script, gevent=True).stderr.readline()
    assert line.startswith("lockkeeper: ")
    assert "was lost" in line


def test_renewals_go_on_during_and_after_frozen_time(program):
    script = """
        from freezegun import freeze_time
        with keeper.lock(name, shared=True) as lock:
            with freeze_time("2024-01-01") as clock:
                clock.tick(3600)
                lock.wait_ended({})
            print(lock.wait_ended({}))
    """
    started = [program(script.format(*seconds), 5) for seconds in ((6, 0), (2, 6))]
    assert [each.communicate() for each in started] == [("False\n", "")] * 2


def test_the_pause_for_renewals_can_be_switched_off(program):
    script = """
        import ctypes
        keeper.close()
        lock = lockkeeper.connect(ttl=6, connect_timeout=30, pause_for_renewals={}).lock(name, shared=True)
        pauses, sleep = [], time.sleep
        time.sleep = lambda seconds: pauses.append(sleep(seconds))
        for _ in range(3):
            ctypes.PyDLL(None).usleep(2_400_000)
            lock.state
        print(bool(pauses))
    """
    started = [program(script.format(each)) for each in (True, False)]
    assert [each.communicate()[0] for each in started] == ["True\n", "False\n"]


def test_warns_if_a_task_that_a_block_has_started_releases_its_lock(name, caplog):
    async def main():
        async with aio.connect(ttl=60, connect_timeout=30) as keeper:
            async with keeper.lock(f"{name}/awaited") as lock:
                await asyncio.shield(lock.release())

            async def watchdog():
                await lock.release()

            async with keeper.lock(name) as lock:
                task = asyncio.create_task(watchdog())
                await lock.wait_ended()
            await task

    asyncio.run(main())
    end = time.monotonic() + 60
    while f"the block of {name!r} goes on without its lock" not in caplog.text:
        assert time.monotonic() < end
        time.sleep(0.02)
    assert "/awaited" not in caplog.text


def test_clock_tokens_grow_from_node_to_node(lockkeeper_node_with_clock_tokens):
    earlier = lockkeeper_node_with_clock_tokens.connect().lock("report").token
    with Node(tokens_from_clock=True) as node:
        assert node.connect().lock("report").token > earlier > 2**32
