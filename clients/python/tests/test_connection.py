import asyncio
from unittest.mock import Mock

from lockkeeper import _wire_pb2 as wire
from lockkeeper._connection import _HEADER, END, MESSAGE, Connection


def written(send):
    """Returns the kind, the call and the slots of each frame, in a list for each write to the socket."""

    async def run():
        connection, transport = Connection(""), Mock()
        connection.connection_made(transport)
        for _ in send(connection):
            writes = transport.write.call_count
            while transport.write.call_count == writes:
                await asyncio.sleep(0)
        return [list(frames_of(*call.args)) for call in transport.write.call_args_list]

    return asyncio.run(run())


def frames_of(data):
    while data:
        size, kind, number = _HEADER.unpack_from(data)
        payload, data = data[_HEADER.size : _HEADER.size + size], data[_HEADER.size + size :]
        yield kind, number, [each.slot for each in wire.AttachRequest.FromString(payload).requests]


def request(slot, size=0):
    message = wire.NumberedRequest(slot=slot, update=wire.UpdateRequest(data="x" * size))
    return wire.AttachRequest(requests=[message]).SerializeToString()


def test_the_requests_of_a_turn_share_a_frame_with_those_of_the_tasks_that_it_starts():
    def send(connection):
        connection.merge(1, request(1))
        asyncio.get_running_loop().call_soon(connection.merge, 1, request(2))
        yield
        connection.merge(1, request(3))
        yield

    assert written(send) == [[(MESSAGE, 1, [1, 2])], [(MESSAGE, 1, [3])]]


def test_a_request_passes_no_other_frame_and_joins_no_other_call():
    def send(connection):
        connection.merge(1, request(1))
        connection.send(END, 2, b"")
        connection.merge(1, request(2))
        connection.merge(3, request(3))
        yield

    assert written(send) == [[(MESSAGE, 1, [1]), (END, 2, []), (MESSAGE, 1, [2]), (MESSAGE, 3, [3])]]


def test_a_large_frame_gets_no_further_request():
    def send(connection):
        for slot in range(1, 7):
            connection.merge(1, request(slot, 16_384))
        yield

    assert written(send) == [[(MESSAGE, 1, [1, 2, 3, 4]), (MESSAGE, 1, [5, 6])]]
