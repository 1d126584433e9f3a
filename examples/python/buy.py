"""Buys one unit, and waits for the outcome. Usage: GATEWAY_URL=... GATEWAY_TOKEN=... buy.py USER"""

import json
import os
import random
import sys
import time
import uuid
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

NO_REPLY: dict[str, Any] = {"code": "", "next": "", "retry_after_ms": 0}


def post(request: Request) -> bytes:
    try:
        response = urlopen(request, timeout=15)
    except HTTPError as error:
        response = error
    with response:
        return bytes(response.read())


def call(route: str, click: dict[str, str]) -> dict[str, Any]:
    headers = {"Authorization": "Bearer " + os.environ["GATEWAY_TOKEN"]}
    request = Request(f"{os.environ['GATEWAY_URL']}/v1/{route}", json.dumps(click).encode(), headers)
    try:
        reply = json.loads(post(request))
    except (OSError, HTTPException, ValueError) as error:
        print("no reply:", error, file=sys.stderr)
        return NO_REPLY
    return reply if isinstance(reply, dict) and "next" in reply else NO_REPLY


def buy(user: str) -> str:
    buyer = {"activity_id": "10001", "sku_id": "88001", "user_id": user}
    click = buyer | {"request_id": uuid.uuid4().hex}
    query = click
    route = "reserve"
    calls = 0
    backoff_ms = 250
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        reply = call(route, query)
        calls += 1
        back_off = reply is NO_REPLY or reply["code"] == "SYSTEM_BUSY"

        if reply["code"] == "USER_ALREADY_RESERVED":
            query = buyer | {"reservation_id": reply["reservation_id"]}
            route = "lookup"
        elif reply["next"] == "stop" and (reply.get("final") or "error" in reply or calls == 1):
            return f"{reply['code']} {reply.get('order_id') or reply.get('error', '')}"
        elif reply["next"] == "poll":
            route = "lookup"
        elif reply is not NO_REPLY:
            query = click
            route = "reserve"
            back_off = True

        pause_ms = reply["retry_after_ms"]
        if back_off:
            pause_ms += random.randrange(backoff_ms, 2 * backoff_ms)
            backoff_ms = min(2 * backoff_ms, 4000)
        else:
            backoff_ms = 250
        time.sleep(pause_ms / 1000)
    return "UNDECIDED"


print(buy(sys.argv[1]))
