from unittest.mock import Mock

from lockkeeper import _wire_pb2 as wire
from lockkeeper._queued import QueuedReleases


def test_a_later_acquire_does_not_pass_one_that_is_held_back():
    queued, released = QueuedReleases(), Mock(names=["a"], kind=(wire.CLAIM_MODE_SHARED, 0))
    queued.add(released)

    def waits(name, mode):
        return bool(queued.ahead_of(wire.NumberedRequest(acquire=wire.AcquireRequest(names=[name], mode=mode))))

    assert not waits("a", wire.CLAIM_MODE_SHARED)
    assert waits("a", wire.CLAIM_MODE_EXCLUSIVE)
    assert waits("a", wire.CLAIM_MODE_SHARED)
    assert not waits("b", wire.CLAIM_MODE_SHARED)
