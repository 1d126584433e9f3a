"""Turns order messages into orders. Usage: SHOP_URL=postgres://... consumer.py NAME_SERVER TOPIC GROUP"""

import json
import logging
import os
import signal
import sys
from functools import partial
from typing import Any

import psycopg
from psycopg_pool import ConnectionPool
from rocketmq.client import PushConsumer, RecvMessage, dll, ffi_check

INSERT = """INSERT INTO orders (activity_id, sku_id, user_id, reservation_id, request_id, activity_version)
    VALUES (%(activity_id)s, %(sku_id)s, %(user_id)s, %(reservation_id)s, %(request_id)s, %(activity_version)s)"""
DEDUCT = """UPDATE stock SET sold = sold + 1
    WHERE activity_id = %(activity_id)s AND sku_id = %(sku_id)s AND sold < total"""
STOCK_ROW = "SELECT 1 FROM stock WHERE activity_id = %(activity_id)s AND sku_id = %(sku_id)s"
SAME_ORDER = "SELECT 1 FROM orders WHERE reservation_id = %(reservation_id)s"
BUYERS_ORDER = """SELECT 1 FROM orders WHERE activity_id = %(activity_id)s AND sku_id = %(sku_id)s
    AND user_id = %(user_id)s AND status <> 'cancelled'"""

# The timeouts end a connection that falls silent, as in a failover.
CONNECTION = {"autocommit": True, "connect_timeout": 10, "keepalives_idle": 10, "keepalives_interval": 5, "tcp_user_timeout": 30_000}
THREADS = 4
ACKNOWLEDGE = 0
RETRY = 1

Message = dict[str, Any]
log = logging.getLogger("consumer")


def create_order(db: psycopg.Connection, message: Message) -> str:
    """Follows the consumer's rule. Returns the outcome, or raises if the message must be retried."""
    try:
        with db.transaction():
            db.execute(INSERT, message)
            if db.execute(DEDUCT, message).rowcount == 0:
                raise psycopg.Rollback
            return "ordered"
    except psycopg.Error as error:
        if error.sqlstate == "SK001":
            return "too late"
        if error.sqlstate == "SK002":
            return "duplicate"
        if error.sqlstate == "23505" and db.execute(SAME_ORDER, message).fetchone():
            return "duplicate"
        if error.sqlstate == "23505" and db.execute(BUYERS_ORDER, message).fetchone():
            return refuse(db, message, "already_ordered")
        raise

    if not db.execute(STOCK_ROW, message).fetchone():
        raise LookupError(f"SKU {message['sku_id']} has no stock row")
    return refuse(db, message, "out_of_stock")


def refuse(db: psycopg.Connection, message: Message, reason: str) -> str:
    bucket = "a:{activity_id}:s:{sku_id}:v:{activity_version}:b:{bucket_id}".format_map(message)
    db.execute("SELECT seckill.reject_reservation(%s, %s, %s)", (message["reservation_id"], reason, bucket))
    return f"refused: {reason}"


def on_message(pool: ConnectionPool, _consumer: int, handle: int) -> int:
    received = RecvMessage(handle)
    try:
        message = json.loads(received.body)
        with pool.connection() as db:
            outcome = create_order(db, message)
    except (psycopg.DataError, psycopg.IntegrityError) as error:
        # The texts of these errors can quote the user id.
        where = error.diag.constraint_name or error.diag.column_name
        log.error("message %s will be retried: %s (%s)", received.id, type(error).__name__, where)
        return RETRY
    except Exception:
        log.exception("message %s will be retried", received.id)
        return RETRY

    log.info("reservation %s: %s", message["reservation_id"], outcome)
    return ACKNOWLEDGE


def main(name_server: str, topic: str, group: str) -> None:
    logging.basicConfig(level=logging.WARNING, format="%(asctime)s %(message)s")
    log.setLevel(logging.INFO)
    stop_signals = {signal.SIGINT, signal.SIGTERM}
    signal.pthread_sigmask(signal.SIG_BLOCK, stop_signals)

    with ConnectionPool(os.environ["SHOP_URL"], min_size=THREADS, kwargs=CONNECTION) as pool:
        pool.wait()

        consumer = PushConsumer(group)
        consumer.set_namesrv_addr(name_server)
        consumer.set_thread_count(THREADS)
        # consumer.subscribe() cannot ask for a retry: after an exception, its result is undefined.
        ffi_check(dll.Subscribe(consumer._handle, topic.encode(), b"*"))
        consumer._register_callback(partial(on_message, pool))

        with consumer:
            log.info("consuming %s", topic)
            signal.sigwait(stop_signals)


if __name__ == "__main__":
    main(*sys.argv[1:])
