#!/usr/bin/python3
"""A bank that books a topic of transfers exactly once. bank.sh runs each role as a process.

usage: bank.py ENDPOINTS open|order|book|audit
"""

import os
import random
import signal
import sys
import time
from typing import Tuple

sys.path.insert(
    0, os.path.join(os.path.dirname(os.path.realpath(__file__)), "../../dtkv/client/python")
)

import dongting  # noqa: E402  not needed where the package is installed
from dongting import If, do  # noqa: E402

TRANSFERS, RECEIPTS, CONSUMER = "bank.transfers", "bank.receipts", "tellers"
OPENING = dict.fromkeys(["ann", "bob", "eve", "joe"], 10000)


def parse(message: dongting.Message) -> Tuple[str, str, int]:
    payer, payee, amount = (message.value or b"").decode().split()
    return payer, payee, int(amount)


def open_bank(store: dongting.Store) -> None:
    store.put_many({f"bank.accounts.{name}": str(money) for name, money in OPENING.items()})
    store.topic_add(TRANSFERS)
    store.topic_add(RECEIPTS)
    store.position_set(TRANSFERS, CONSUMER, 0)


def order(store: dongting.Store) -> None:
    """Publish numbered transfers until SIGTERM arrives, and record how many there were."""
    stopped, count = [], 0
    signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
    with store.publisher(TRANSFERS) as publisher:
        while not stopped:
            payer, payee = random.sample(list(OPENING), 2)
            publisher.publish(f"{payer} {payee} {random.randint(1, 99)}", key=str(count))
            count += 1
            time.sleep(0.02)
    store.put("bank.ordered", str(count))


def book(store: dongting.Store) -> None:
    """Book transfers until the process is killed. Any number of tellers may do this at once."""
    while True:
        reader = store.read(TRANSFERS, consumer=CONSUMER, follow=True)
        for message in reader:
            payer, payee, amount = parse(message)
            done = store.transaction(
                [If.position(TRANSFERS, CONSUMER, message.offset)],
                [
                    do.position_set(
                        TRANSFERS, CONSUMER, message.offset + 1, topic_id=reader.topic_id
                    ),
                    do.increment(f"bank.accounts.{payer}", -amount),
                    do.increment(f"bank.accounts.{payee}", amount),
                    do.publish(RECEIPTS, message.value, key=message.key),
                ],
            )
            if not done.succeeded:
                break  # another teller has booked it, so continue at the stored position


def audit(store: dongting.Store) -> None:
    """Compare the transfers with the receipts and the balances."""
    numbers = [b"%d" % number for number in range(int(store.get("bank.ordered") or 0))]
    for topic in (TRANSFERS, RECEIPTS):
        if [message.key for message in store.read(topic)] != numbers:
            sys.exit(f"{topic} does not have each of the {len(numbers)} transfers once, in order")
    expected = dict(OPENING)
    for payer, payee, amount in map(parse, store.read(TRANSFERS)):
        expected[payer] -= amount
        expected[payee] += amount
    found = {node.name: int(node.value or 0) for node in store.list("bank.accounts")}
    if found != expected:
        sys.exit(f"the balances are {found}, but the transfers add up to {expected}")
    print(f"   each of {len(numbers)} transfers has one receipt, and the balances match: {found}")


def main() -> None:
    roles = {"open": open_bank, "order": order, "book": book, "audit": audit}
    if len(sys.argv) != 3 or sys.argv[2] not in roles:
        sys.exit(__doc__)
    with dongting.connect(sys.argv[1], timeout=60, connect_timeout=60, session_ttl=60) as store:
        roles[sys.argv[2]](store)


if __name__ == "__main__":
    main()
