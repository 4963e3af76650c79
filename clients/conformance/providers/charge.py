"""Calls a local provider in work that runs at most once. test/clients/lost-replies.test.ts describes it."""

import asyncio
import json
import os
import urllib.request

import aiohttp
import grpc
import httpx
import requests
import stripe

import lockkeeper


async def with_aiohttp(url: str, timeout: float) -> None:
    async with aiohttp.request("POST", url, timeout=aiohttp.ClientTimeout(timeout), raise_for_status=True) as response:
        await response.read()


async def with_grpc_aio(address: str, timeout: float) -> None:
    async with grpc.aio.insecure_channel(address) as channel:
        await channel.unary_unary("/Provider/Charge")(b"", timeout=timeout)


def charge(library: str, port: int, timeout: float) -> None:
    address, url = f"127.0.0.1:{port}", f"http://127.0.0.1:{port}"
    match library:
        case "urllib":
            urllib.request.urlopen(url, b"", timeout).read()
        case "requests":
            requests.post(url, timeout=timeout).raise_for_status()
        case "httpx":
            httpx.post(url, timeout=timeout).raise_for_status()
        case "aiohttp":
            asyncio.run(with_aiohttp(url, timeout))
        case "grpc":
            with grpc.insecure_channel(address) as channel:
                channel.unary_unary("/Provider/Charge")(b"", timeout=timeout)
        case "grpc.aio":
            asyncio.run(with_grpc_aio(address, timeout))
        case "stripe":
            options = {"http_client": stripe.RequestsClient(timeout=timeout), "max_network_retries": 0}
            stripe.StripeClient("local", base_addresses={"api": url}, **options).v1.charges.create()


stripe.enable_telemetry = False
with lockkeeper.connect(ttl=60, connect_timeout=60) as keeper:
    for call in json.loads(os.environ["CALLS"]):
        target = call["library"], call["port"], call["timeoutMs"] / 1000
        try:
            keeper.once(call["key"], lambda _, target=target: charge(*target), ttl=3600, at_most_once=True)
        except Exception as error:
            print(call["key"], repr(error))
