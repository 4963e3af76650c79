from typing import Protocol

from ._gil import RenewalPriority
from ._lease import Lease
from ._requests import Requests
from ._route import Link, Route
from ._settings import Settings


class SessionView(Protocol):
    settings: Settings
    route: Route
    lease: Lease
    priority: RenewalPriority
    requests: Requests
    link: Link | None

    @property
    def id(self) -> int: ...
    @property
    def is_open(self) -> bool: ...
    def is_over(self) -> bool: ...
    def close_if_drained(self) -> None: ...
