"""A Celery worker that charges each order at most once. `python celery_shop.py ORDER SECONDS` sends it a task."""

import os
import sys
import time
from datetime import timedelta
from decimal import Decimal

from celery import Celery, signals

import lockkeeper

database = "postgresql+psycopg://" + os.environ["DATABASE_URL"].partition("://")[2]
app = Celery("celery_shop", broker=f"sqla+{database}", backend=f"db+{database}")
keeper = lockkeeper.connect()


@signals.worker_process_shutdown.connect
def close_keeper(**_: object) -> None:
    keeper.close()  # The children of Celery end with os._exit, which runs no exit handlers.


@app.task(soft_time_limit=5)
def charge(order: int, provider_seconds: float) -> str:
    def call_provider(lock: lockkeeper.Lock) -> Decimal:
        print(f"charging order {order}")
        time.sleep(provider_seconds)
        return Decimal("19.90")

    codec = lockkeeper.Codec(str, Decimal)
    amount = keeper.once(f"charges/{order}", call_provider, ttl=timedelta(days=1), codec=codec)
    return f"charged {amount:.2f}"


if __name__ == "__main__":
    try:
        print(charge.delay(int(sys.argv[1]), float(sys.argv[2])).get(timeout=60))
    except Exception as error:
        print(f"{type(error).__name__}: {lockkeeper.outcome_of(error)}")
