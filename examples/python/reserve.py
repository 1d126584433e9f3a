"""reserve.py HOST:PORT ACTIVITY SKU VERSION BUCKETS SECRET USER REQUEST_ID [MESSAGE_TAG]
Gateway steps 1 to 3 of docs/adopt/languages.md. Prints the answer, and the message if one is to be sent."""
import base64, hmac, json, pathlib, re, sys
import redis, redis.backoff, redis.retry

SCRIPT = (pathlib.Path(__file__).resolve().parent / "../../lua/reserve.lua").read_bytes()
REPEATS = {"RESERVED": "QUEUED", "SEND_UNKNOWN": "QUEUED", "ENQUEUED": "QUEUED", "REJECTED": "RELEASING",
           "RELEASE_PENDING": "RELEASING", "ORDER_CREATED": "ORDER_CREATED", "RELEASED": "RELEASED"}

def fnv1a(text, bits):
    value, prime = {32: (0x811C9DC5, 0x01000193), 64: (0xCBF29CE484222325, 0x100000001B3)}[bits]
    for byte in text.encode():
        value = (value ^ byte) * prime % 2**bits
    return value

def reserve(client, activity, sku, version, buckets, secret, user, request, tag=""):
    if not (re.fullmatch(r"[A-Za-z0-9_@.+:/=-]{1,128}", user) and re.fullmatch(r"[A-Za-z0-9_-]{1,128}", request)):
        return {"code": "INVALID_REQUEST"}
    digest = hmac.digest(secret.encode(), "\0".join([activity, sku, user, request]).encode(), "sha256")
    reservation = base64.b32encode(digest).decode().lower()[:26]
    message = f"reserve-order:{reservation}:v1"
    bucket = fnv1a("\0".join([activity, sku, user]), 64) % int(buckets)
    prefix = f"seckill:{{a:{activity}:s:{sku}:v:{version}:b:{bucket}}}:"
    keys = [prefix + suffix for suffix in ("meta", "stock", f"req:{fnv1a(request, 32) % 256:03}", f"user:{user}",
                                           f"resv:{reservation}", "send_pending", "reservation_expiry", "soldout")]
    argv = [request, reservation, activity, sku, user, version, 900000, 1, bucket, message, 0, "times"]
    script = client.register_script(SCRIPT)  # handles NOSCRIPT
    try:
        reply, retried = script(keys, argv), False
    except redis.RedisError as error:  # a unit may be taken, even after a proxy's error reply: once more, with the same ids
        if "@user_script" in str(error):  # it failed half way
            raise
        reply, retried = script(keys, argv), True
    code, _, remaining, status, replay = reply[:5]
    if code in (17, 19):
        raise redis.ResponseError(status)
    if code != 0:
        return {"code": status}
    if replay:
        status, reserved_at = client.hmget(f"{prefix}resv:{reservation}", "status", "reserved_at_ms")
        if status not in REPEATS or (status == "RESERVED" and remaining == -1):
            return {"code": "SYSTEM_BUSY"}
        if not (status == "RESERVED" and retried):
            return {"code": REPEATS[status]}
    else:
        reserved_at = reply[5]
    body = dict(schema_version=1, message_id=message, reservation_id=reservation, request_id=request,
                activity_id=activity, sku_id=sku, user_id=user, activity_version=int(version),
                bucket_id=bucket, reserved_at_ms=int(reserved_at))
    return {"code": "QUEUED", "key": message, "tag": tag, "body": json.dumps(body, separators=(",", ":"))}

if __name__ == "__main__":
    client = redis.Redis.from_url(f"redis://{sys.argv[1]}", socket_timeout=2, decode_responses=True,
                                  retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0))
    try:
        print(json.dumps(reserve(client, *sys.argv[2:])))
    except redis.RedisError as error:
        print("alert:", error, file=sys.stderr)
        print(json.dumps({"code": "SYSTEM_BUSY"}))
