"""Keeps a session attached to a node that works, by preference the leader."""

from __future__ import annotations

import asyncio
import logging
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
    while True:
        while not session.needs_node() and not route.untried_leader(session.link):
            session.check_link.clear()
            await session.check_link.wait()
        if now() - last_at > 1:
            attempts = 0
        await _try_node(session, route.next(session.link), _timeout(session, attempts))
        await asyncio.sleep(backoff(attempts))
        attempts, last_at = attempts + 1, now()


async def _open(session: Attachable) -> None:
    """An attempt that has timed out goes on next to the later ones, because on slow disks its welcome comes first."""
    running: set[asyncio.Task[LockkeeperError | None]] = set()
    attempts, was_token_refused = 0, False
    try:
        while not session.is_open:
            address, timeout = session.route.next(None), _timeout(session, attempts)
            running.add(spawn(_try_node(session, address, timeout)))
            ended, running = await asyncio.wait(running, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
            if session.is_open:
                return
            if not ended:
                session.route.problems[address] = f"no reply within {timeout:g} s"
            for error in filter(None, (task.result() for task in ended)):
                if error.code == "UNAUTHENTICATED" and not was_token_refused:
                    was_token_refused = True  # The token may just have been replaced.
                elif error.code and error.code not in TRANSIENT:
                    session.finish(error)
            await asyncio.sleep(backoff(attempts))
            attempts += 1
    finally:
        for task in running:
            task.cancel()


def _timeout(session: Attachable, attempts: int) -> float:
    """Several nodes can be tried within the TTL. The timeout grows in case all of them are slow."""
    settings = session.settings
    return min(max(settings.ttl / 5, 0.2), 2, settings.connect_timeout / 2) * 2.0 ** min(attempts // 3, 2)


async def _try_node(session: Attachable, address: str, timeout: float) -> LockkeeperError | None:
    try:
        await _attach(session, address, timeout)
    except LockkeeperError as error:
        log_soon(logging.INFO, "can't use %s: %s", address, error)
        session.route.problems[address] = str(error)
        if error.code not in SESSION_OVER:
            return error
        session.lose("the cluster has ended the session")
    return None


async def _attach(session: Attachable, address: str, timeout: float) -> None:
    """The old link stays in use until the new node has sent its welcome, so a move interrupts nothing."""
    is_for_leader, is_opening = not session.needs_node(), not session.is_open
    patience = min(max(timeout, session.settings.ttl / 2), 4 * timeout) if is_opening else timeout
    connection = await within(timeout, dial(session.settings, address))
    try:
        sent_at = now()
        call, first = await _greet(session, address, connection, patience)
        if is_opening:
            await session.route.check_rivals(address, first.welcome, timeout)
            if session.is_open:
                return
            session.open(first.welcome, sent_at)
        session.lease.renewed(sent_at)
        # If the old node has replied after all, a move would only make a slow cluster slower.
        if not session.is_over() and (is_for_leader or session.needs_node()):
            session.use(Link(call, address, first.welcome.node_id, now()), first)
    finally:
        if session.link is None or session.link.call.connection is not connection:
            connection.close()


async def _greet(
    session: Attachable, address: str, connection: Connection, timeout: float
) -> tuple[Call, wire.AttachResponse]:
    """Returns the stream and its first response, which has the welcome of a cluster that may answer here."""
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
