"""These tests need LOCKKEEPER_ADDRESSES and DATABASE_URL. test/clients/libraries.test.ts starts both servers."""

import os
import subprocess
import sys
import textwrap
import time
import uuid

import pytest

import lockkeeper
from lockkeeper import _wire_pb2 as wire
from lockkeeper._reads import holders

CLI = os.path.join(os.path.dirname(__file__), "../../../dist/src/cli/main.js")


@pytest.fixture
def keeper():
    with lockkeeper.connect(ttl=60, connect_timeout=30) as keeper:
        yield keeper


@pytest.fixture
def name():
    return f"python/{uuid.uuid4()}"


@pytest.fixture
def until_waiters(keeper, name):
    def wait(count):
        end = time.monotonic() + 60
        while len(holders(keeper._core, name, wire.CLAIM_ROLE_WAITER).block()) != count:
            assert time.monotonic() < end
            time.sleep(0.02)

    return wait


@pytest.fixture
def force_release(name):
    return lambda: subprocess.run(["node", CLI, "force-release", name], check=True, timeout=60)


@pytest.fixture
def program(name):
    """Starts a script that has a `keeper` and the `name`. By default its TTL outlasts the test."""
    started = []

    def start(script, ttl=600):
        head = "import os, signal, sys, time, lockkeeper\nsignal.alarm(120)\n"
        head += f"name, keeper = {name!r}, lockkeeper.connect(ttl={ttl}, connect_timeout=30)\n"
        command = [sys.executable, "-u", "-Wignore::DeprecationWarning", "-c", head + textwrap.dedent(script)]
        pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
        started.append(subprocess.Popen(command, text=True, **pipes))
        return started[-1]

    yield start
    for process in started:
        with process:
            process.kill()
