"""The faults, and the order in which a seed draws them. judge.py says what must be notified for each.

A fault is a function that breaks the application, waits, and repairs it. It does the harm inside `with period()`, which records the times.
"""

import contextlib
import itertools
import signal
import socket
import time
from dataclasses import dataclass
from typing import Callable

from application import call, stop

PAIR_COUNT = 6
SHORT_COUNT = 3
JVM_START_SECONDS = 20
HANG_AFTER_SECONDS = 60


def switch(name):
    """Makes a fault that the services' own code injects while a file exists."""

    def inject(application, period, seconds):
        with period():
            (application.folder / name).touch()
            time.sleep(seconds)
            (application.folder / name).unlink()

    return inject


def release_badly(application, period, seconds):
    """A release with a wrong setting reaches one of the two instances, and is rolled back."""
    release = application.start_orders("1.5.0", page_size="20 rows")
    with period():
        application.replace_oldest(release)
        time.sleep(max(0, seconds - JVM_START_SECONDS - 10))
        application.route_to([application.instances[0], application.start_orders()])


def leak_heap(application, period, seconds):
    """The leak and the collections are real. SIGSTOP stands in for the endless collections that follow, which would take a whole core."""
    process = application.instances[0].process
    with period():
        (application.folder / f"leak-{process.pid}").touch()
        time.sleep(HANG_AFTER_SECONDS)
        process.send_signal(signal.SIGSTOP)
        time.sleep(max(0, seconds - HANG_AFTER_SECONDS))
        replacement = application.start_orders()
        stop(process)
        application.replace_oldest(replacement)


def kill_instance(application, period, seconds):
    with period():
        stop(application.instances[0].process)
        # Service discovery drops the target, so `up` does not reveal the fault.
        application.scrape(application.instances[1:])
        time.sleep(seconds)
        application.replace_oldest(application.start_orders())


def lock_table(application, period, seconds):
    with period():
        application.sql(f"BEGIN; LOCK TABLE stock; SELECT pg_sleep({seconds}); COMMIT")


def flush_cache(application, period, seconds):
    with period(), socket.create_connection(("127.0.0.1", application.ports["resp"]), timeout=10) as cache:
        for _ in range(seconds):
            cache.sendall(b"*1\r\n$7\r\nFLUSHDB\r\n")
            reply = cache.recv(1024)
            assert reply == b"+OK\r\n", reply
            time.sleep(1)


def send_poison(application, period, _seconds):
    """Places one order that violates a constraint of `shipping`. The fault ends with the dead letter."""
    for _ in range(20):
        # Another fault may fail this request.
        with contextlib.suppress(OSError):
            call(f"{application.urls['nginx']}/api/orders?product=1&quantity=0", "POST")
            break
    with period():
        for _ in range(90):
            time.sleep(2)
            if "shipments_quantity_check" in str(call(f"{application.topic_url}/subscriptions/shipping/dead-letters")):
                return
    raise RuntimeError("the poison message did not become a dead letter")


def slow_statement(application, period, seconds):
    with period():
        application.sql("UPDATE invoice_delay SET seconds = seconds + 0.8")
        time.sleep(seconds)
        application.sql("UPDATE invoice_delay SET seconds = seconds - 0.8")


def stop_inventory(application, period, seconds):
    with period():
        stop(application.inventory)
        time.sleep(seconds)
        application.start_inventory()


@dataclass
class Fault:
    name: str
    inject: Callable
    # Two faults that share one of these never overlap, because one would hide the other or prevent its repair.
    occupies: set


FAULTS = [
    Fault("exception", switch("missing-coupon"), {"coupons"}),
    Fault("other-exception", switch("bad-date"), {"dates"}),
    Fault("pool-exhausted", switch("hold-connections"), {"coupons", "dates", "instances", "inventory", "messages", "cache", "invoices"}),
    Fault("bad-release", release_badly, {"instances"}),
    Fault("heap-leak", leak_heap, {"instances"}),
    Fault("instance-killed", kill_instance, {"instances"}),
    Fault("table-lock", lock_table, {"inventory", "messages"}),
    Fault("cache-flush", flush_cache, {"cache"}),
    Fault("leases-expire", switch("drop-leases"), {"messages"}),
    Fault("poison-message", send_poison, {"messages"}),
    Fault("consumer-stops", switch("stop-pulling"), {"messages"}),
    Fault("go-panic", switch("panic"), {"inventory"}),
    Fault("slow-statement", slow_statement, {"invoices"}),
    Fault("inventory-down", stop_inventory, {"inventory", "messages"}),
]


def draw_groups(generator):
    """Shuffles the faults into overlapping pairs and single faults."""
    while True:
        shuffled = generator.sample(FAULTS, len(FAULTS))
        pairs = [shuffled[index : index + 2] for index in range(0, 2 * PAIR_COUNT, 2)]
        if all(first.occupies.isdisjoint(second.occupies) for first, second in pairs):
            groups = pairs + [[fault] for fault in shuffled[2 * PAIR_COUNT :]]
            generator.shuffle(groups)
            return groups


def draw_short_group(generator):
    """Draws faults that can all overlap. Those of instances take too long, since they start further JVMs."""
    quick = [fault for fault in FAULTS if "instances" not in fault.occupies]
    while True:
        group = generator.sample(quick, SHORT_COUNT)
        if all(first.occupies.isdisjoint(second.occupies) for first, second in itertools.combinations(group, 2)):
            return group
