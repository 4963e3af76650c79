"""The native protocol: see docs/internals/writing-a-client.md."""

import asyncio
import copy
import itertools
import ssl
import struct
from contextlib import closing
from typing import cast

from google.protobuf.message import DecodeError, Message

from . import _wire_pb2 as wire
from ._addresses import resolve
from ._errors import LockkeeperError, UnavailableError, refused
from ._settings import Settings
from ._waiting import in_thread

OPEN, MESSAGE, END, RESUME = 1, 2, 3, 4
_HEADER = struct.Struct(">IBI")
_PAYLOAD_BYTES_MAX = 64 << 20
_READ_BYTES = 64 << 10
# Once a frame reaches this size, no more requests are merged into it.
_MERGED_BYTES = 64 << 10
_PREFACE = b"LOCKKEEPER/1\r\n\r\n"
_TLS_ALERT = b"\x15\x03"
_CERT_HAS_EXPIRED = 10  # OpenSSL's X509_V_ERR_CERT_HAS_EXPIRED.
_MAY_BE_FULL = "a node also closes new connections when it is full"
_NOT_NATIVE = (
    "it does not speak the native protocol, so it may be an HTTP/2 proxy, or not the port for clients; "
    "connect directly or through a TCP proxy"
)


async def dial(settings: Settings, address: str) -> Connection:
    """Connects to a node. No token is sent until the server has replied in the native protocol."""
    try:
        authorization, tls, expiry_problem, (name, endpoints) = await in_thread(
            lambda: (settings.authorization(), settings.load_tls(), settings.expiry_problem(), resolve(address))
        )
    except Exception as error:
        raise UnavailableError(str(error) or repr(error)) from error
    problem = "the name has no address"
    for host, port in endpoints:
        try:
            _, connection = await asyncio.get_running_loop().create_connection(
                lambda: Connection(authorization), host, port, ssl=tls, server_hostname=name if tls else None
            )
        except (ConnectionResetError, BrokenPipeError, ssl.SSLEOFError) as error:
            problem = f"the new connection was closed ({error!r}); {_MAY_BE_FULL}"
        except ssl.SSLError as error:
            problem = f"TLS failed ({error}); check that the port uses TLS, and that ca.crt has its authority"
            if isinstance(error, ssl.SSLCertVerificationError) and error.verify_code == _CERT_HAS_EXPIRED:
                problem = "the certificate of the node, or its authority, has expired; renew it, or check the clock"
        except (OSError, ValueError) as error:
            problem = f"{type(error).__name__}: {error}"
        else:
            await connection.handshake(expiry_problem)
            return connection
    raise UnavailableError(problem)


class Connection(asyncio.BufferedProtocol):
    def __init__(self, authorization: str) -> None:
        self._authorization = authorization
        self._buffer = memoryview(bytearray(_READ_BYTES))  # Reused, so that reads do not map and unmap memory.
        self._input = bytearray()
        self._output = bytearray()
        self._merged = (0, 0, 0)
        """The call number, start and end of the last merged frame in the output."""
        self._preface: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self._numbers = itertools.count(1)
        self._end: LockkeeperError | None = None
        self.calls: dict[int, Call] = {}
        self.history = 0
        """Changes when the cluster may have been replaced. Revisions are comparable only within one value."""

    async def handshake(self, expiry_problem: str | None = None) -> None:
        try:
            if self._tls and self._tls.selected_alpn_protocol() == "h2":
                raise UnavailableError(_NOT_NATIVE)
            self._write(_PREFACE)
            reply = await self._preface
            if not reply or reply.startswith(_TLS_ALERT):
                hint = "if the node uses TLS, give the argument tls or set LOCKKEEPER_TLS"
                if self._tls:
                    hint = "the node may have refused the certificate of this client"
                raise UnavailableError(
                    expiry_problem or f"the new connection was closed; {hint}; {_MAY_BE_FULL}. Otherwise {_NOT_NATIVE}"
                )
            if reply != _PREFACE:
                raise UnavailableError(_NOT_NATIVE)
        except BaseException:
            self.close()
            raise

    def open(self, method: str, request: Message) -> Call:
        if self._end:
            raise copy.copy(self._end)
        call = Call(self, next(self._numbers))
        self.calls[call.number] = call
        start = wire.CallStart(method=method, request=request.SerializeToString(), authorization=self._authorization)
        call.send(OPEN, start.SerializeToString())
        return call

    async def unary[M: Message](self, method: str, request: Message, response: type[M]) -> M:
        with closing(self.open(method, request)) as call:
            return await call.receive(response)

    async def status(self) -> wire.GetStatusResponse:
        return await self.unary("GetStatus", wire.GetStatusRequest(), wire.GetStatusResponse)

    def send(self, kind: int, number: int, payload: bytes) -> None:
        self._write(_HEADER.pack(len(payload), kind, number) + payload)

    def merge(self, number: int, payload: bytes) -> None:
        """Appends a message to the last frame if possible, because a node pays for each frame.

        Protobuf parses concatenated messages as one, with the repeated fields of both.
        """
        call, start, end = self._merged
        if call == number and end == len(self._output) and end - start < _MERGED_BYTES:
            self._output += payload
            _HEADER.pack_into(self._output, start, len(self._output) - start - _HEADER.size, MESSAGE, number)
        else:
            start = len(self._output)
            self.send(MESSAGE, number, payload)
        self._merged = (number, start, len(self._output))

    def close(self, cause: LockkeeperError | None = None) -> None:
        if self._end:
            return
        self._end = cause or UnavailableError("the connection was closed")
        if not self._transport.is_closing():
            self._transport.abort()
        if not self._preface.done():
            self._preface.set_result(bytes(self._input))
        for call in self.calls.values():
            call.received.put_nowait(copy.copy(self._end))

    def end_calls(self, cause: LockkeeperError, *, but: Call) -> None:
        for call in list(self.calls.values()):
            if call is not but:
                call.received.put_nowait(copy.copy(cause))
                call.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._tls: ssl.SSLObject | None = transport.get_extra_info("ssl_object")

    def connection_lost(self, exc: Exception | None) -> None:
        if hasattr(self, "_transport"):
            self.close()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self._input += self._buffer[:nbytes]
        if not self._preface.done():
            if len(self._input) < len(_PREFACE) and _PREFACE.startswith(self._input):
                return
            self._preface.set_result(self._take(len(_PREFACE)))
        while len(self._input) >= _HEADER.size:
            size, kind, number = _HEADER.unpack_from(self._input)
            if size > _PAYLOAD_BYTES_MAX:
                return self.close(UnavailableError(f"a frame has {size} bytes"))
            if len(self._input) < _HEADER.size + size:
                return
            self._dispatch(kind, number, self._take(_HEADER.size + size)[_HEADER.size :])

    def _take(self, size: int) -> bytes:
        taken = bytes(self._input[:size])
        del self._input[:size]
        return taken

    def _dispatch(self, kind: int, number: int, payload: bytes) -> None:
        call = self.calls.get(number)
        if kind == MESSAGE and call:
            call.received.put_nowait(payload)
        elif kind == END:
            end = refused(wire.Refusal.FromString(payload)) if payload else UnavailableError("the node ended the call")
            if call:
                call.received.put_nowait(end)
            elif number == 0:
                self.close(end)

    def _write(self, data: bytes) -> None:
        """Buffers the data for the loop to send, so that a forked child's finalizers can't write to the socket."""
        if not self._output and not self._end:
            # Flush after two loop iterations, so that an acquire, which takes one more than a release, joins its frame.
            loop = self._preface.get_loop()
            loop.call_soon(loop.call_soon, self._flush)
        self._output += data

    def _flush(self) -> None:
        if not self._end:
            self._transport.write(bytes(self._output))
        self._merged = (0, 0, 0)
        self._output.clear()


class Call:
    def __init__(self, connection: Connection, number: int) -> None:
        self.connection = connection
        self.number = number
        self.received: asyncio.Queue[bytes | LockkeeperError] = asyncio.Queue()

    def send(self, kind: int, payload: bytes = b"") -> None:
        self.connection.send(kind, self.number, payload)

    async def receive[M: Message](self, response: type[M]) -> M:
        item = await self.received.get()
        if isinstance(item, LockkeeperError):
            raise item
        try:
            return response.FromString(item)
        except DecodeError as error:
            raise UnavailableError("the node has sent a malformed message") from error

    def close(self) -> None:
        self.send(END)
        self.connection.calls.pop(self.number, None)
