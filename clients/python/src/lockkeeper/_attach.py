"""Keeps a session attached to a working node, preferably the leader."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import closing
from functools import partial
from typing import Protocol

from . import _wire_pb2 as wire
from ._connection import Call, Connection, dial
from ._errors import SESSION_OVER, TRANSIENT, LockkeeperError, RefusedError, UnavailableError
from ._lease import now
from ._reports import log_soon
from ._route import Link
from ._session_view import SessionView
from ._waiting import backoff, spawn, within


class Attachable(SessionView, Protocol):
    check_link: asyncio.Event

    def needs_node(self) -> bool: ...
    def hello(self) -> wire.ClientHello: ...
    def open(self, welcome: wire.Welcome, sent_at: float) -> None: ...
    def use(self, link: Link, first: wire.AttachResponse) -> None: ...
    def lose(self, reason: str) -> None: ...
    def finish(self, cause: LockkeeperError) -> None: ...


async def stay_attached(session: Attachable) -> None:
    await _open(session)
    route = session.route
    attempts, last_at = 0, now()
    with closing(_Search(session)) as search:
        while True:
            while not session.needs_node() and not route.untried_leader(session.link):
                session.check_link.clear()
                await session.check_link.wait()
            if now() - last_at > 1:
                attempts = 0
            await search.try_node(route.next(session.link), _timeout(session, attempts))
            await asyncio.sleep(backoff(attempts))
            attempts, last_at = attempts + 1, now()


class _Search:
    """Runs the attempts to resume a session. The first welcome cancels the other attempts.

    While the session has no link, one timed-out hello stays open for half the TTL, because a cluster with slow disks
    answers it before any retry.
    """

    def __init__(self, session: Attachable) -> None:
        self._session = session
        self._attempt: asyncio.Task[object] | None = None
        self._late: asyncio.Task[None] | None = None

    async def try_node(self, address: str, timeout: float) -> None:
        self._attempt = spawn(_noted(self._session, address, partial(self._resume, address, timeout)))
        await asyncio.wait([self._attempt])

    def close(self) -> None:
        for task in (self._attempt, self._late):
            if task and task is not asyncio.current_task():
                task.cancel()

    async def _resume(self, address: str, timeout: float) -> None:
        session = self._session
        is_for_leader = not session.needs_node()
        connection = await within(timeout, dial(session.settings, address))

        async def attach() -> None:
            patience = max(timeout, session.settings.ttl / 2)
            await _attach(session, address, connection, timeout, patience, is_for_leader=is_for_leader)
            self.close()

        hello = spawn(attach())
        try:
            await asyncio.wait([hello], timeout=timeout)
            if hello.done():
                return hello.result()
            if session.link is None and (self._late is None or self._late.done()):
                self._late = hello
            raise UnavailableError(f"no reply within {timeout:g} s")
        finally:
            if hello is not self._late:
                hello.cancel()


async def _open(session: Attachable) -> None:
    """Opens the session. A timed-out attempt keeps running, because a slow cluster answers it before any retry."""
    running: set[asyncio.Task[LockkeeperError | None]] = set()
    attempts, was_token_refused = 0, False
    try:
        while not session.is_open:
            address, timeout = session.route.next(None), _timeout(session, attempts)
            running.add(spawn(_noted(session, address, partial(_open_at, session, address, timeout))))
            ended, running = await asyncio.wait(running, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
            if session.is_open:
                return
            if not ended:
                session.route.problems[address] = f"no reply within {timeout:g} s"
            for error in filter(None, (task.result() for task in ended)):
                if error.code == "UNAUTHENTICATED" and not was_token_refused:
                    was_token_refused = True  # Retry once, as the token may just have been replaced.
                elif error.code and error.code not in TRANSIENT:
                    session.finish(error)
            await asyncio.sleep(backoff(attempts))
            attempts += 1
    finally:
        for task in running:
            task.cancel()


def _timeout(session: Attachable, attempts: int) -> float:
    """Returns a timeout short enough to try several nodes within the TTL. It grows in case all nodes are slow."""
    settings = session.settings
    return min(max(settings.ttl / 5, 0.2), 2, settings.connect_timeout / 2) * 2.0 ** min(attempts // 3, 2)


async def _noted(session: Attachable, address: str, attempt: Callable[[], Awaitable[None]]) -> LockkeeperError | None:
    """Runs an attempt at a node, and records its error. Returns that error, or None if it ends the session."""
    try:
        await attempt()
    except LockkeeperError as error:
        log_soon(logging.INFO, "can't use %s: %s", address, error)
        session.route.problems[address] = str(error)
        if error.code not in SESSION_OVER:
            return error
        session.lose("the cluster has ended the session")
    return None


async def _open_at(session: Attachable, address: str, timeout: float) -> None:
    connection = await within(timeout, dial(session.settings, address))
    await _attach(session, address, connection, timeout, min(max(timeout, session.settings.ttl / 2), 4 * timeout))


async def _attach(
    session: Attachable,
    address: str,
    connection: Connection,
    timeout: float,
    patience: float,
    *,
    is_for_leader: bool = False,
) -> None:
    """Moves the session to this node. The old link stays in use until the welcome arrives."""
    is_opening = not session.is_open
    try:
        sent_at = now()
        call, first = await _greet(session, address, connection, patience)
        if is_opening:
            await session.route.check_rivals(address, first.welcome, timeout)
            if session.is_open:
                return
            session.open(first.welcome, sent_at)
        session.lease.renewed(sent_at)
        # Stay if the old node has recovered, because moving would only slow down a busy cluster.
        if not session.is_over() and (is_for_leader or session.needs_node()):
            session.use(Link(call, address, first.welcome.node_id, now()), first)
    finally:
        if session.link is None or session.link.call.connection is not connection:
            connection.close()


async def _greet(
    session: Attachable, address: str, connection: Connection, timeout: float
) -> tuple[Call, wire.AttachResponse]:
    """Sends the hello, checks the cluster's identity, and returns the stream and its first response."""
    expected, hello = session.route.expected_at(address), session.hello()
    hello.cluster_id = hello.cluster_id or expected.id
    call = connection.open("Attach", wire.AttachRequest(hello=hello))
    try:
        first = await within(timeout, call.receive(wire.AttachResponse))
    except RefusedError as refusal:
        await expected.verify_refusal(connection, refusal, timeout)
        raise
    if not first.HasField("welcome"):
        raise UnavailableError("the node has sent no welcome")
    expected.check(first.welcome)
    return call, first
