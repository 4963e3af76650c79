"""Gives a test a real node. For the fixture, add `pytest_plugins = ["lockkeeper.testing"]` to conftest.py."""

import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from ._blocking import Keeper, connect
from ._input import Duration

__all__ = ["Node", "lockkeeper_node", "lockkeeper_node_with_clock_tokens"]

_TIMEOUT = 60


class Node:
    """Runs an empty `lockkeeper dev` on free ports during a `with` block. The command must be on the PATH."""

    address: str
    _flags: tuple[str, ...] = ()

    def __init__(self, *, tokens_from_clock: bool = False) -> None:
        """With `tokens_from_clock`, tokens exceed those that earlier tests have left in a database."""
        if tokens_from_clock:
            self._flags = ("--tokens-from-clock",)

    def __enter__(self) -> Node:
        if shutil.which("lockkeeper") is None:
            raise RuntimeError("the command lockkeeper is not on the PATH; install the server's package")
        with ExitStack() as stack:
            log = Path(stack.enter_context(tempfile.TemporaryDirectory()), "log")
            with log.open("wb") as output:
                command = ["lockkeeper", "dev", "--port", "0", "--temporary", *self._flags]
                process = subprocess.Popen(command, env=_environment(), stdout=output, stderr=output)
            stack.callback(_stop, process)
            until = time.monotonic() + _TIMEOUT
            while not (ready := re.search(r"is ready: clients at (\S+),", log.read_text())):
                if process.poll() is not None or time.monotonic() > until:
                    raise RuntimeError(f"lockkeeper dev has not started: {log.read_text()}")
                time.sleep(0.02)
            self.address, self._stack = ready[1], stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def connect(self, *, ttl: Duration = 10) -> Keeper:
        """Returns a new keeper. It is closed with the node, which frees its remaining locks."""
        keeper = connect(self.address, ttl=ttl, connect_timeout=_TIMEOUT, tls="", token="")
        self._stack.callback(lambda: keeper._core.close(frees_all=True).block())
        return keeper

    def lose(self, name: str) -> None:
        """Takes a held name from its holders by force. They are notified a moment later."""
        command = ["lockkeeper", "force-release", "--connect", self.address, "--", name]
        result = subprocess.run(command, env=_environment(), capture_output=True, text=True, timeout=_TIMEOUT)
        if result.returncode != 0:
            raise RuntimeError(f"{name!r} was not taken from its holders: {result.stderr}")


@pytest.fixture
def lockkeeper_node(monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    """Starts a node for one test. `lockkeeper.connect()` without addresses connects to it."""
    yield from _as_default(Node(), monkeypatch)


@pytest.fixture
def lockkeeper_node_with_clock_tokens(monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    """Like `lockkeeper_node`, but its tokens exceed those of earlier tests."""
    yield from _as_default(Node(tokens_from_clock=True), monkeypatch)


def _as_default(node: Node, monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    with node:
        for name in os.environ.keys() - _environment().keys():
            monkeypatch.delenv(name)
        monkeypatch.setenv("LOCKKEEPER_ADDRESSES", node.address)
        yield node


def _environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith("LOCKKEEPER_")}


def _stop(process: subprocess.Popen[bytes]) -> None:
    with process:
        try:
            process.terminate()
            process.wait(_TIMEOUT)
        finally:
            process.kill()
