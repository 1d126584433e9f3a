"""Buys one unit, and waits for the outcome. Usage: GATEWAY_URL=... GATEWAY_TOKEN=... buy.py ACTIVITY SKU USER"""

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

DEADLINE_SECONDS = 120


def read(request: Request) -> bytes:
    try:
        response = urlopen(request, timeout=15)
    except HTTPError as error:  # its body says what was wrong
        response = error
    with response:
        return bytes(response.read())


def post(click: dict[str, str]) -> dict[str, Any]:
    """Returns {} unless the gateway has replied."""
    headers = {"Authorization": "Bearer " + os.environ["GATEWAY_TOKEN"]}
    request = Request(os.environ["GATEWAY_URL"] + "/v1/buy", json.dumps(click).encode(), headers)
    try:
        reply = json.loads(read(request))
    except (OSError, HTTPException, ValueError) as error:
        print("no reply:", error, file=sys.stderr)
        return {}
    return reply if isinstance(reply, dict) and "next" in reply else {}


def buy(activity: str, sku: str, user: str) -> str:
    click = {"activity_id": activity, "sku_id": sku, "user_id": user, "request_id": uuid.uuid4().hex}
    deadline = time.monotonic() + DEADLINE_SECONDS
    backoff_ms = 250  # for calls without a reply

    while time.monotonic() < deadline:
        reply = post(click)
        if reply.get("next") == "stop":
            return f"{reply['code']} {reply.get('order_id') or reply.get('error', '')}".strip()

        click["resume"] = reply.get("resume") or click.get("resume", "retry")
        time.sleep(reply.get("retry_after_ms", random.randint(backoff_ms, 2 * backoff_ms)) / 1000)
        backoff_ms = 250 if reply else 2000

    return "UNDECIDED"  # the order may still come


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    print(buy(*sys.argv[1:]))
