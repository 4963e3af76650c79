"""A shop on FastAPI, with a fenced write, a download under a lock, and a leader among its processes."""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import psycopg
from fastapi import FastAPI, Request
from fastapi.responses import StreamingResponse

from lockkeeper import aio, guard


async def send_reminders(leadership: aio.Lock) -> None:
    try:
        while True:  # `lead` cancels this when the leadership is lost.
            print(f"sending reminders with token {leadership.token}")
            await asyncio.sleep(60)
    finally:
        print(f"stopped sending reminders with token {leadership.token}")


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, aio.Keeper]]:
    async with await psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"]) as db:
        await guard.async_install(db)
    async with aio.connect() as keeper:
        leading = asyncio.create_task(keeper.election("reminders").lead(send_reminders))
        yield {"keeper": keeper}
        leading.cancel()
        await asyncio.wait([leading])


app = FastAPI(lifespan=lifespan)


@app.post("/shipments/{order}")
async def ship(order: int, request: Request) -> int:
    keeper: aio.Keeper = request.state.keeper
    async with (
        keeper.lock(f"orders/{order}", timeout=30) as lock,
        await psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"]) as db,
        guard.async_transaction(db, lock),
    ):
        await db.execute("insert into shipments (order_id) values (%s)", [order])
    return lock.token


@app.get("/reports/{number}")
async def download(number: int, request: Request) -> StreamingResponse:
    async def rows() -> AsyncIterator[str]:
        async with request.state.keeper.lock(f"reports/{number}", timeout=30):
            for row in range(3000):
                yield f"{row}\n"
                await asyncio.sleep(0.1)

    return StreamingResponse(rows())
