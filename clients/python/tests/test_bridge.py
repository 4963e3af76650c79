"""Finalizers, signal handlers, gevent and the GIL must not hang a program, nor hide a loss from it."""

import asyncio
import queue
import threading

import pytest
from test_stuck import until

import lockkeeper
from lockkeeper import _background, aio


def test_a_finalizer_in_the_background_thread_can_release_and_close_but_not_acquire(keeper, name):
    other, errors = lockkeeper.connect(ttl=600, connect_timeout=30), queue.Queue()
    other.group(f"{name}/closed").join()

    def rows():
        try:
            with other, keeper.lock(name):
                yield
        finally:
            with pytest.raises(lockkeeper.UnavailableError) as caught:
                keeper.lock(name)
            errors.put(caught)

    abandoned = [rows()]
    next(abandoned[0])
    _background.call_soon(abandoned.clear)
    errors.get(timeout=30).match("finalizer")
    keeper.lock(name, timeout=30)
    until(lambda: not keeper.group(f"{name}/closed").members())


def test_calls_end_and_holders_notice_their_loss_while_the_background_thread_is_stalled(keeper, name):
    resume, lost = threading.Event(), threading.Event()

    async def test():
        own = await aio.connect(ttl=4, connect_timeout=30)
        lockkeeper.connect(ttl=4, connect_timeout=30).lock(f"{name}/blocking").on_lost(lambda _: lost.set())
        with pytest.raises(lockkeeper.LockLostError):
            async with own.lock(f"{name}/aio"):
                _background.call_soon(lambda: resume.wait(120))
                waiting = asyncio.create_task(asyncio.to_thread(keeper.lock, name))
                try:
                    await asyncio.sleep(30)
                    pytest.fail("the block was not cancelled")
                finally:
                    await asyncio.wait([waiting], timeout=30)
                    assert lost.wait(30)
                    resume.set()
        assert isinstance(waiting.exception(), lockkeeper.UnavailableError)

    asyncio.run(test())
    keeper.lock(name, timeout=30)


def test_a_generator_that_is_finalized_during_the_exit_does_not_hang(keeper, name, program):
    script = """
        def rows():
            with keeper, keeper.lock(name) as lock:
                lock.on_lost(print)
                yield lock.state
        unfinished = rows()
        print(next(unfinished))
    """
    process = program(script)
    assert (process.communicate(), process.returncode) == (("held\n", ""), 0)
    assert keeper.try_lock(name)


@pytest.mark.parametrize("step", ["lock.assert_held()", "keeper.try_lock(name)"])
def test_a_signal_handler_can_close_at_any_point(program, step):
    script = f"""
        signal.signal(signal.SIGVTALRM, lambda *_: keeper.close())
        for _ in range(20):
            keeper = lockkeeper.connect(ttl=600, connect_timeout=30)
            try:
                with keeper.lock(name, timeout=30) as lock:
                    signal.setitimer(signal.ITIMER_VIRTUAL, 0.002)
                    while True:
                        {step}
            except (lockkeeper.LockLostError, lockkeeper.ClosedError):
                print(end=".")
    """
    assert program(script).communicate() == ("." * 20, "")


def test_long_c_calls_lose_no_lock(program):
    # The calls of PyDLL keep the GIL. Each takes 40 % of the TTL.
    in_main_thread = """
        import ctypes
        lock, sleep = keeper.lock(name, shared=True), ctypes.PyDLL(None).usleep
        for _ in range(4):
            sleep(2_400_000)
        print(lock.state != "lost")
    """
    in_other_thread = """
        import ctypes, threading
        lock, sleep = keeper.lock(name, shared=True), ctypes.PyDLL(None).usleep
        def work():
            for _ in range(4):
                sleep(2_400_000)
                lock.assert_held()
            print(True)
        thread = threading.Thread(target=work)
        thread.start()
        thread.join()
    """
    under_gevent = """
        import ctypes
        lock = keeper.lock(name, shared=True)
        ctypes.CDLL(None).sleep(8)
        print(lock.state != "lost")
    """
    started = [program(in_main_thread, 6), program(in_other_thread, 6), program(under_gevent, 6, gevent=True)]
    assert [each.communicate() for each in started] == [("True\n", "")] * 3


def test_greenlets_wait_without_blocking_each_other_and_see_no_event_loop(program):
    script = """
        import asyncio, gevent
        def work():
            with keeper.lock(name, timeout=30):
                gevent.sleep(0.001)
                return asyncio._get_running_loop()
        with keeper.lock(name + "/parent") as lock:
            lock.on_lost(print)
            if os.fork() == 0:
                print(work())
                sys.exit()
            os.wait()
        print({each.get() for each in [gevent.spawn(work) for _ in range(10)]})
        sleeper = gevent.spawn(gevent.sleep, 600)
        lock = keeper.lock(name)
        lock.on_lost(lambda _: (lock.release(), sleeper.kill()))
        signal.signal(signal.SIGALRM, lambda *_: (keeper.close(), signal.signal(signal.SIGALRM, signal.SIG_DFL)))
        signal.setitimer(signal.ITIMER_REAL, 0.2, 60)
        sleeper.join()
        print("stopped")
    """
    output, reports = program(script, gevent=True).communicate()
    assert output == "None\n{None}\nstopped\n"
    assert all(line.startswith("the keeper is closed, but keeps") for line in reports.splitlines())


def test_gevent_may_patch_a_child_whose_parent_has_connected(program):
    script = """
        if os.fork() == 0:
            import warnings, gevent.monkey
            warnings.simplefilter("ignore")
            gevent.monkey.patch_all()
            signal.alarm(120)
            gevent.spawn_later(0.1, keeper.lock(name).release)
            print(keeper.lock(name, timeout=30).state)
        else:
            os.wait()
    """
    assert program(script).communicate() == ("held\n", "")


def test_a_renewal_that_is_late_again_during_a_pause_does_not_hang_a_profiled_program(program):
    script = """
        import cProfile
        from lockkeeper import _background
        priority = _background.worker().priority
        def give_way():
            del priority.give_way
            priority.report(1)
            priority.give_way()
            print("paused")
        priority.give_way = give_way
        with cProfile.Profile():
            priority.report(1)
            while "give_way" in vars(priority):
                time.sleep(0.01)
    """
    assert program(script).communicate(timeout=60) == ("paused\n", "")
