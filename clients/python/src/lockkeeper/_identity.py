from dataclasses import dataclass

from . import _wire_pb2 as wire
from ._connection import Connection
from ._errors import DENIED, SESSION_OVER, TRANSIENT, LockkeeperError, RefusedError, UnavailableError
from ._waiting import within


@dataclass(frozen=True)
class Identity:
    """Tells clusters apart. Without an id, it accepts every cluster.

    An address learned from one cluster may lead to another, which would grant the same locks. The errors for a mismatch
    have no code, so the next address is tried.
    """

    id: str = ""
    founding: int = 0
    """The founding id, or 0 if unknown."""

    def updated(self, cluster_id: str, topology: wire.Topology) -> Identity:
        return Identity(cluster_id, topology.founding_id or (self.founding if cluster_id == self.id else 0))

    def check(self, node: wire.Welcome | wire.GetStatusResponse) -> None:
        if self.id and node.cluster_id != self.id:
            raise self._answers(f"the cluster {node.cluster_id!r}")
        founding = node.topology.founding_id
        if self.founding and founding not in (0, self.founding):
            raise UnavailableError(
                f"another cluster with the id {self.id!r} answers at this learned address "
                f"(founding id {founding}, not {self.founding})"
            )

    async def verify_refusal(self, connection: Connection, refusal: RefusedError, timeout: float) -> None:
        """Raises a transient error if the refusal may come from another cluster. Otherwise the caller raises it."""
        if not self.id or refusal.code in TRANSIENT | DENIED:
            return
        if refusal.code == "WRONG_CLUSTER":
            raise self._answers("another cluster", f": {refusal}")
        try:
            status = await within(timeout, connection.status())
        except LockkeeperError as error:
            # A denied status request does not identify the cluster, so trust the refusal only if the session survives
            # it.
            if error.code in DENIED and refusal.code not in SESSION_OVER:
                return
            problem = f"a node of an unknown cluster refuses at this learned address ({refusal})"
            raise UnavailableError(f"{problem}, and gives no status: {error}") from error
        self.check(status)

    def _answers(self, other: str, detail: str = "") -> UnavailableError:
        return UnavailableError(
            f"{other} answers at this address, which was learned from the cluster {self.id!r}{detail}"
        )
