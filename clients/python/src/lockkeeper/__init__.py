"""The client for a Lockkeeper cluster. `lockkeeper.aio` has the same API for asyncio.

```python
with lockkeeper.connect() as keeper, keeper.lock("orders/42", timeout=5) as lock:
    ship(42, fencing_token=lock.token)
```
"""

from ._blocking import Keeper, connect
from ._errors import (
    ClosedError,
    InvalidError,
    LockkeeperError,
    LockLostError,
    LockTimeoutError,
    MaxHoldError,
    NoResultError,
    NotDoneError,
    Outcome,
    RefusedError,
    ScheduleMissedError,
    StaleTokenError,
    UnavailableError,
    outcome_of,
)
from ._lease import State
from ._primitives import Election, Group, Lock, Run, Semaphore
from ._reads import ClaimInfo, Holder, NameInfo, WatchEvent
from ._results import Codec

__all__ = [
    "ClaimInfo",
    "ClosedError",
    "Codec",
    "Election",
    "Group",
    "Holder",
    "InvalidError",
    "Keeper",
    "Lock",
    "LockLostError",
    "LockTimeoutError",
    "LockkeeperError",
    "MaxHoldError",
    "NameInfo",
    "NoResultError",
    "NotDoneError",
    "Outcome",
    "RefusedError",
    "Run",
    "ScheduleMissedError",
    "Semaphore",
    "StaleTokenError",
    "State",
    "UnavailableError",
    "WatchEvent",
    "connect",
    "outcome_of",
]
