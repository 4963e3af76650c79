import signal

import pytest


def test_a_normal_exit_releases(keeper, name, program):
    assert program("print(keeper.lock(name).state)").communicate() == ("held\n", "")
    keeper.lock(name, timeout=30)


def test_a_thread_can_connect_after_the_main_thread_has_ended(program):
    script = """
        import threading
        def work():
            threading.main_thread().join()
            print(lockkeeper.connect(connect_timeout=30).lock(name).state)
        threading.Thread(target=work).start()
    """
    assert program(script).communicate() == ("held\n", "")


def test_ctrl_c_leaves_the_queue(keeper, name, program, until_waiters):
    keeper.lock(name)
    waiter = program("""
        signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            keeper.lock(name)
        except KeyboardInterrupt:
            print(input())
    """)
    until_waiters(1)
    waiter.send_signal(signal.SIGINT)
    until_waiters(0)
    assert waiter.communicate("still running\n") == ("still running\n", "")


def test_a_forked_child_has_its_own_session_and_releases_nothing_of_its_parent(program):
    script = """
        with keeper, keeper.lock(name) as lock:
            if os.fork() == 0:
                print(lock.state, keeper.try_lock(name), keeper.lock(name + "/child").state)
                print(lockkeeper.connect(ttl=600, connect_timeout=30).lock(name + "/new").state)
                sys.exit()
            os.wait()
            keeper.lock([name + "/child", name + "/new"], timeout=30)
            print(lock.state, keeper.try_lock(name))
    """
    output, reports = program(script).communicate()
    assert output == "lost None held\nheld\nheld None\n"
    assert [line.startswith("the keeper is closed, but keeps") for line in reports.splitlines()] == [True, True]


def test_a_forked_child_does_not_renew_the_locks_of_its_dead_parent(program):
    script = """
        keeper.lock(name)
        if os.fork() != 0:
            os._exit(0)
        print(lockkeeper.connect(ttl=60, connect_timeout=30).lock(name, timeout=60).state)
    """
    assert program(script, ttl=5).communicate() == ("held\n", "")


@pytest.mark.parametrize(("argument", "error"), [("name", "LockTimeoutError TIMEOUT"), ("42", "InvalidError INVALID")])
def test_errors_come_back_from_a_pool_of_processes(program, argument, error):
    script = f"""
        import multiprocessing
        def work():
            keeper.lock({argument}, timeout=0)
        with keeper.lock(name), multiprocessing.get_context("fork").Pool(1) as pool:
            try:
                pool.apply(work)
            except lockkeeper.LockkeeperError as error:
                print(type(error).__name__, error.code, error.outcome)
    """
    assert program(script).communicate() == (f"{error} not done\n", "")


def test_a_child_that_is_forked_without_hooks_has_its_own_session(program):
    script = """
        import ctypes
        lock = keeper.lock(name)
        from lockkeeper import _background
        _background.call_soon(lambda: time.sleep(60))  # No thread may wait for the GIL during such a fork.
        time.sleep(0.5)
        if ctypes.PyDLL(None).fork() == 0:
            signal.alarm(60)
            print(lock.state, keeper.lock(name + "/child").state)
        else:
            os.wait()
        os._exit(0)
    """
    assert program(script).communicate() == ("lost held\n", "")


def test_a_child_of_multiprocessing_releases_when_its_last_thread_has_ended(program):
    script = """
        import multiprocessing, threading
        def work(has_thread):
            lock = keeper.lock(name, timeout=30)
            if has_thread:
                threading.Timer(0.3, lambda: print(lock.state)).start()
        for has_thread in (False, True):
            child = multiprocessing.get_context("fork").Process(target=work, args=[has_thread])
            child.start()
            child.join()
        print(keeper.lock(name, timeout=30).state)
    """
    assert program(script).communicate() == ("held\nheld\n", "")
