import asyncio
from contextlib import closing
from dataclasses import dataclass

from . import _wire_pb2 as wire
from ._connection import Call, dial
from ._errors import LockkeeperError, UnavailableError
from ._identity import Identity
from ._settings import Settings
from ._waiting import within


@dataclass
class Link:
    """A session's Attach stream at one node."""

    call: Call
    address: str
    node: int
    since: float
    renewal_at: float | None = None
    """When the pending renewal was sent, or None."""
    silent_since: float | None = None
    """When the oldest request since the node's last frame was sent, or None."""
    is_refusing: bool = False


class Route:
    """Chooses the node to try next. It outlives sessions."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._is_proxied = False
        # The last leader tried. Each is preferred only once, because it may be unreachable from here.
        self._tried_leader = 0
        self._attempts = 0
        self._tried_at: dict[str, int] = {}
        self._members: dict[int, str] = {}
        self._cluster = Identity()
        self.topology = wire.Topology()
        self.problems: dict[str, str] = {}

    def learn(self, cluster_id: str, topology: wire.Topology, link: Link) -> None:
        self.topology, self._cluster = topology, self._cluster.updated(cluster_id, topology)
        self._members = {member.id: member.client_address for member in topology.members if member.client_address}
        self._is_proxied = link.address not in self._members.values()
        if topology.leader_id in (0, link.node):
            self._tried_leader = 0

    def expected_at(self, address: str) -> Identity:
        """Returns the cluster that must answer at an address. An address that the user gave accepts any cluster."""
        return Identity() if address in self._settings.seeds else self._cluster

    def untried_leader(self, link: Link | None) -> str | None:
        leader = self.topology.leader_id
        return self._members.get(leader) if link and leader not in (link.node, self._tried_leader) else None

    def next(self, link: Link | None) -> str:
        """Returns the leader's address if it is untried, or else the least recently tried address."""
        self._attempts += 1
        candidates = [*self._settings.seeds, *self._members.values()]
        if leader := self.untried_leader(link):
            candidates, self._tried_leader = [leader], self.topology.leader_id
        elif self._is_proxied and self._attempts % 2 == 0:
            # Behind a load balancer or tunnel, perhaps only the given addresses work.
            candidates = self._settings.seeds
        if link:
            self._tried_at[link.address] = self._attempts
        address = min(candidates, key=lambda each: self._tried_at.get(each, 0))
        self._tried_at[address] = self._attempts
        return address

    def describe(self) -> str:
        tried = ", ".join(f"{address} ({problem})" for address, problem in self.problems.copy().items())
        return f"tried {tried}" if tried else "no node has replied"

    def describe_loss(self, pause: float) -> str:
        if not pause:
            return self.describe()
        paused = f"this process was paused, or a call held the GIL, for about {pause:.1f} s"
        return f"{paused}; {self.describe()}" if self.problems else paused

    def outage(self) -> UnavailableError:
        return UnavailableError(f"the cluster is unavailable: {self.describe()}")

    async def check_rivals(self, address: str, node: wire.Welcome, timeout: float) -> None:
        """Refuses a single-node cluster if another address leads to a second cluster with the same name.

        The node may have lost its disk and founded its own cluster, and both would grant the same locks.
        """
        if len(node.topology.members) != 1:
            return
        others = {*self._settings.seeds, *self._members.values()} - {address, node.topology.members[0].client_address}
        are_rivals = await asyncio.gather(*(self._is_rival(other, node, timeout) for other in others))
        for other, is_rival in zip(others, are_rivals, strict=True):
            if is_rival:
                problem = f"this node is alone, and {other} is in another cluster with the name {node.cluster_id!r}"
                raise UnavailableError(f'{problem}; see "lockkeeper status"')

    async def _is_rival(self, address: str, node: wire.Welcome, timeout: float) -> bool:
        try:
            other = await within(timeout, self._status(address))
        except LockkeeperError:
            return False
        foundings = {node.topology.founding_id, other.topology.founding_id} - {0}
        leads_too = node.node_id != other.node_id == other.topology.leader_id
        return other.cluster_id == node.cluster_id and (len(foundings) == 2 or leads_too)

    async def _status(self, address: str) -> wire.GetStatusResponse:
        with closing(await dial(self._settings, address)) as connection:
            return await connection.status()
