"""Ways to interrupt a call at a chosen step."""

import asyncio
import selectors
import socket
import threading
import types
from contextlib import suppress


class Countdown:
    """Counts steps once it is started, and says which one is to be interrupted."""

    def __init__(self, step=0):
        self.left, self.is_counting, self.has_fired = step, False, False

    def is_due(self):
        if not self.is_counting:
            return False
        self.left -= 1
        self.has_fired = self.left < 0
        return self.left == -1


async def cancelled(work, countdown, *, again=False):
    """Cancels at one await, as a timeout does. With `again`, also at the next ones, as a scope of AnyIO does."""

    @types.coroutine
    def stepped():
        resume, value = work.send, None
        while True:
            try:
                awaited = resume(value)
            except StopIteration:
                return
            if countdown.is_due() or (again and countdown.has_fired):
                asyncio.current_task().cancel()
            try:
                resume, value = work.send, (yield awaited)
            except BaseException as error:
                resume, value = work.throw, error

    async def run():
        try:
            await stepped()
        except BaseException as error:
            return error

    if error := await asyncio.create_task(run()):
        raise error


class Relay:
    """Forwards to a local port. Each request and reply is a step, which breaks the connection if `breaks` says so."""

    def __init__(self, port):
        self._target, self._listener = port, socket.create_server(("127.0.0.1", 0))
        self.port, self.breaks = self._listener.getsockname()[1], lambda is_request: False
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        with self._listener, suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with suppress(OSError):
            while True:
                threading.Thread(target=self._forward, args=self._listener.accept()[:1], daemon=True).start()

    def _forward(self, client):
        server = socket.create_connection(("127.0.0.1", self._target))
        with client, server, selectors.DefaultSelector() as selector, suppress(OSError):
            for source, sink in [(client, server), (server, client)]:
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                selector.register(source, selectors.EVENT_READ, sink)
            while True:
                for key, _ in selector.select():
                    data = key.fileobj.recv(65536)
                    if not data or self.breaks(key.fileobj is client):
                        return
                    key.data.sendall(data)
