#!/usr/bin/python3
"""A bank that books a work queue of transfers exactly once. bank.sh runs each role as a process.

usage: bank.py ENDPOINTS open|order|book|audit
"""

import os
import random
import signal
import sys
import time
from operator import itemgetter
from typing import List, Tuple

sys.path.insert(
    0, os.path.join(os.path.dirname(os.path.realpath(__file__)), "../../dtkv/client/python")
)

import dongting  # noqa: E402  not needed where the package is installed
from dongting import do  # noqa: E402

TRANSFERS, RECEIPTS, CONSUMER = "bank.transfers", "bank.receipts", "tellers"
LETTERS, LEDGER, ACCOUNTS = "bank.letters", "bank.books.ledger", "bank.books.accounts"
DESK = "bank.locks.orders"
OPENING = dict.fromkeys(["ann", "bob", "eve", "joe"], 10000)
POISONED = 5  # the number of the transfer that no teller can book


def parse(message: dongting.Message) -> Tuple[str, str, int]:
    _, payer, payee, amount = (message.value or b"").decode().split()
    return payer, payee, int(amount)


def number_of(message: dongting.Message) -> int:
    return int((message.value or b"").split()[0])


def open_bank(store: dongting.Store) -> None:
    store.put_many({f"{ACCOUNTS}.{name}": str(money) for name, money in OPENING.items()})
    store.put("bank.booked", "0")
    store.mkdir("bank.locks")
    for topic in TRANSFERS, RECEIPTS, LETTERS, LEDGER:
        store.topic_add(topic)
    store.topic_source(LEDGER, ACCOUNTS)
    store.queue_add(
        TRANSFERS,
        CONSUMER,
        lease=2,
        max_attempts=10,
        backoff=0.01,
        max_backoff=0.1,
        order_by_key=True,
    )


def order(store: dongting.Store) -> None:
    """Publish numbered transfers until SIGTERM arrives, and record how many there were."""
    stopped = []
    signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
    producer = store.producer(TRANSFERS, "customer")
    print(f"continues with transfer {producer.sequence}", flush=True)
    while not stopped:
        number = producer.sequence
        payer, payee = random.sample(list(OPENING), 2)
        amount = "plenty" if number == POISONED else random.randint(1, 99)
        producer.publish(
            [dongting.Message(f"{number} {payer} {payee} {amount}".encode(), payer.encode())]
        )
        if number % 5 == 0:  # in bursts, so that every teller gets some
            time.sleep(0.1)
    with store.lock(DESK) as desk:
        desk.guarded.put("bank.ordered", str(producer.sequence))


def book(store: dongting.Store) -> None:
    """Book transfers until the process is killed. Any number of tellers may do this at once.

    After SIGUSR1, the teller pauses at the worst moment: it holds a transfer, and is about to book it.
    """
    pauses: List[int] = []
    signal.signal(signal.SIGUSR1, lambda *_: pauses.append(signal.SIGSTOP))
    print("ready", flush=True)
    for job in store.work(TRANSFERS, CONSUMER):
        try:
            with job:
                payer, payee, amount = parse(job.message)
                if pauses:
                    print(f"pausing at {job.offset}", flush=True)
                    signal.raise_signal(pauses.pop())
                store.transaction(
                    [],
                    [
                        do.ack(job),
                        do.increment(f"{ACCOUNTS}.{payer}", -amount),
                        do.increment(f"{ACCOUNTS}.{payee}", amount),
                        do.increment(f"bank.bookings.{job.offset}"),
                        do.publish(RECEIPTS, job.value, key=job.key),
                        do.timer_set(LETTERS, str(job.offset), [job.value], delay=0.5),
                        do.increment("bank.booked"),
                    ],
                )
        except (ValueError, dongting.NotHeld, dongting.OutcomeUnknown) as error:
            print(f"transfer {job.offset}: {error!r}", flush=True)


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        sys.exit(f"{what}: found {found}, expected {expected}")
    print(f"   {what}")


def audit(store: dongting.Store) -> None:
    """Wait for the tellers and timers, and compare the transfers with all of their effects."""
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline and (
        store.queue_get(TRANSFERS, CONSUMER).unfinished or store.topic_get(LETTERS).timers
    ):
        time.sleep(0.1)
    numbers = list(range(int(store.get("bank.ordered") or 0)))
    transfers = list(store.read(TRANSFERS))
    ordered = list(map(number_of, transfers))
    expect(f"each of {len(numbers)} transfers is in the topic once", ordered, numbers)

    jobs = store.job_list(TRANSFERS, CONSUMER)
    left = [(job.offset, job.state) for job in jobs]
    expect(f"only transfer {POISONED} is a dead letter", left, [(POISONED, "dead")])
    print(f"      after {jobs[0].attempts} attempts: {jobs[0].reason or jobs[0].cause}")
    del numbers[POISONED], transfers[POISONED]

    bookings = {int(node.name): node.value for node in store.list("bank.bookings")}
    expect("each of the others is booked once", bookings, dict.fromkeys(numbers, b"1"))
    receipts = list(store.read(RECEIPTS))
    expect("each of them has one receipt", sorted(map(number_of, receipts)), numbers)
    booked, sent = (
        [each.value for each in sorted(messages, key=lambda each: each.key or b"")]
        for messages in (receipts, transfers)
    )
    expect("each payer's transfers are booked in their order", booked, sent)
    expect("each timer has sent one letter", sorted(map(number_of, store.read(LETTERS))), numbers)

    expected, total, steps = dict(OPENING), sum(OPENING.values()), []
    for payer, payee, amount in map(parse, receipts):
        for name, change in (payer, -amount), (payee, amount):
            expected[name] += change
            steps.append((f"{ACCOUNTS}.{name}".encode(), expected[name]))
    ledger = [(entry.key, int(entry.value or 0)) for entry in store.read(LEDGER)]
    # Transfers between different accounts may reach the feed in another order than their receipts.
    fed, due = sorted(ledger, key=itemgetter(0)), sorted(steps, key=itemgetter(0))
    expect("the change feed has every change of each balance, in order", fed, due)
    found = {node.name: int(node.value or 0) for node in store.list(ACCOUNTS)}
    expect(f"the balances still add up to {total}", sum(found.values()), total)
    expect(f"the balances are {expected}", found, expected)


def main() -> None:
    roles = {"open": open_bank, "order": order, "book": book, "audit": audit}
    if len(sys.argv) != 3 or sys.argv[2] not in roles:
        sys.exit(__doc__)
    with dongting.connect(sys.argv[1], timeout=60, connect_timeout=60, session_ttl=60) as store:
        roles[sys.argv[2]](store)


if __name__ == "__main__":
    main()
