"""The driver for the locks of kazoo and aetcd. Its first argument names the library.

Each worker keeps one lock object, which saves kazoo from creating the path again.
"""

import asyncio
import sys
from contextlib import closing
from itertools import batched

# Only the benchmark installs these two, so the checks of the sources do not have them.
import aetcd  # type: ignore[import-not-found]
from kazoo.client import KazooClient  # type: ignore[import-not-found]
from rounds import Round, drive

REVOCATIONS_AT_ONCE = 256
library, address, *_ = sys.argv[1:]


def run_kazoo(round: Round) -> None:
    def work(name: str) -> None:
        lock = client.Lock(f"/{name}")
        for _ in round.timed():
            with lock:
                pass

    with closing(KazooClient(address)) as client:
        client.start()
        try:
            round.in_threads(work)
        finally:
            client.stop()


class TidyClient(aetcd.Client):  # type: ignore[misc]
    """The lock of aetcd leaves a lease behind for each attempt. Their expiry would slow the rounds of other clients."""

    def __init__(self, host: str, port: str) -> None:
        super().__init__(host, int(port))
        self.lease_ids: list[int] = []

    async def lease(self, ttl: int) -> aetcd.Lease:
        lease = await super().lease(ttl)
        self.lease_ids.append(lease.id)
        return lease

    async def revoke_leases(self) -> None:
        for ids in batched(self.lease_ids, REVOCATIONS_AT_ONCE, strict=False):
            await asyncio.gather(*map(self.revoke_lease, ids))


async def run_aetcd(round: Round) -> None:
    async def work(name: str) -> None:
        lock = client.lock(name.encode())
        # With `async with`, a worker would go on without the lock after 10 s.
        for _ in round.timed():
            assert await lock.acquire(timeout=None)
            assert await lock.release()

    async with TidyClient(*address.split(":")) as client:
        await asyncio.gather(*map(work, round.names))
        await client.revoke_leases()


drive(run_kazoo if library == "kazoo" else lambda round: asyncio.run(run_aetcd(round)))
