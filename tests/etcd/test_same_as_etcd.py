"""The same random requests to a real etcd and to the gateway: every answer is the same one.

The gateway's revisions have gaps, so each one stands for the revision of etcd that the same request made. Both
must rise with the same requests, and with no others. TEST_SEED chooses one seed, and TEST_STEPS the
number of requests for each seed.
"""

from __future__ import annotations

import math
import os
import random
from collections.abc import Iterator
from typing import Any

import etcd_lib
import grpc
from comparison import SUCCEEDS, RandomRun, Refusal, compare
from etcd3 import etcdrpc as rpc
from lib import Failure, Workspace, check, check_equal

# Among them those that the store has other names for, and each a prefix of some other.
KEYS = [
    b"a",
    b"a.",
    b"a.b",
    b"a-",
    b"a-~",
    b"a-}",
    b"a-\xff",
    b"a/",
    b"b",
    b"\0",
    b"\xff",
    b"\xff\xff",
]
ENDS = KEYS + [b"", b"\0", b"\0", b"c", b"a0", b"zz"]
LEASES = [1, 77, 2**63 - 1]
OF_REVISIONS = (
    "revision",
    "create_revision",
    "mod_revision",
    "min_mod_revision",
    "max_mod_revision",
    "min_create_revision",
    "max_create_revision",
)
SEEDS = [int(os.environ["TEST_SEED"])] if "TEST_SEED" in os.environ else [1, 2, 3, 4]
STEPS = int(os.environ.get("TEST_STEPS", "250"))
# How many of 100 steps must at least be of each kind and succeed. A run has two to four times as many.
FLOOR_PERCENT = {
    "Range": 15,
    "Range that finds keys": 5,
    "Put": 12,
    "DeleteRange": 3,
    "DeleteRange that deletes keys": 1,
    "Txn": 10,
    "Txn whose conditions hold": 1.5,
    "Txn whose conditions fail": 5,
    "Compact": 0.1,
}
LATER = 10**12  # behind the last revision


class Twins:
    """Both servers, and which revision of one is which of the other."""

    def __init__(self, etcd: str, gateway: str) -> None:
        channels = [
            grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1)])
            for address in (etcd, gateway)
        ]
        self.kvs = [rpc.KVStub(channel) for channel in channels]
        self.leases = [rpc.LeaseStub(channel) for channel in channels]
        self.there: dict[int, int] = {}  # etcd's revision to the gateway's
        self.back: dict[int, int] = {}
        self.last = [1, 0]

    def clear(self) -> None:
        """Delete all keys and forget their revisions, so that a seed's requests do not depend on other seeds."""
        self.ask("Put", rpc.PutRequest(key=b"a"))
        self.there.clear()
        self.back.clear()
        self.ask("DeleteRange", rpc.DeleteRangeRequest(key=b"\0", range_end=b"\0"))

    def translate(self, message: Any) -> Any:
        """A request with the gateway's revisions in the place of etcd's."""
        copy = type(message)()
        copy.CopyFrom(message)
        self._replace(
            copy, lambda revision: self.there.get(revision, LATER) if revision > 0 else revision
        )
        return copy

    def _replace(self, message: Any, function: Any) -> None:
        for field, value in message.ListFields():
            if field.name in OF_REVISIONS:
                setattr(message, field.name, function(value))
            elif field.type == field.TYPE_MESSAGE:
                for each in value if field.label == field.LABEL_REPEATED else [value]:
                    self._replace(each, function)

    def _strip(self, answer: Any) -> None:
        """Forget headers: they name members, and their revisions have been compared."""
        for field, value in answer.ListFields():
            if field.name == "header":
                answer.ClearField("header")
            elif field.type == field.TYPE_MESSAGE:
                for each in value if field.label == field.LABEL_REPEATED else [value]:
                    self._strip(each)

    def _check_headers(self, etcd: Any, gateway: Any, new: list[int]) -> None:
        """Operations before the first change have an earlier revision, and the others the new one."""
        for ours, theirs in zip(gateway.responses, etcd.responses):
            kind = ours.WhichOneof("response")
            if kind == "response_txn":
                self._check_headers(theirs.response_txn, ours.response_txn, new)
            elif getattr(theirs, kind).header.revision == new[0]:
                check_equal(getattr(ours, kind).header.revision, new[1], f"revision of a {kind}")
            else:
                revision = getattr(ours, kind).header.revision
                check(self.last[1] <= revision < new[1], f"{kind} has the revision {revision}")

    def ask(self, method: str, request: Any) -> Any:
        """Both must succeed with the same response, which is returned."""
        etcd, gateway = self.outcomes(method, request)
        compare(f"{method} {request}", SUCCEEDS, etcd, gateway)
        return etcd

    def outcomes(self, method: str, request: Any) -> tuple[Any, Any]:
        """The outcomes at etcd and at the gateway, both with etcd's revisions."""
        answers: list[Any] = []
        for kv, message in zip(self.kvs, (request, self.translate(request))):
            try:
                answers.append(getattr(kv, method)(message, timeout=60))
            except grpc.RpcError as error:
                answers.append(Refusal(error.details(), error.code()))
        etcd, gateway = answers
        if not isinstance(etcd, Refusal) and not isinstance(gateway, Refusal):
            self._hear(method, etcd, gateway)
            self._strip(etcd)
            self._strip(gateway)
            self._replace(gateway, lambda revision: self.back.get(revision, -revision))
        return etcd, gateway

    def ask_about_the_next_revision(self) -> None:
        """A lease has used the next index of the gateway's log, and yet that revision is in the future."""
        outcomes = []
        for kv, leases, last in zip(self.kvs, self.leases, self.last):
            leases.LeaseGrant(rpc.LeaseGrantRequest(TTL=3600), timeout=60)
            try:
                outcomes.append(kv.Range(rpc.RangeRequest(key=b"a", revision=last + 1), timeout=60))
            except grpc.RpcError as error:
                outcomes.append(Refusal(error.details(), error.code()))
        compare("a read at the next revision", "future revision", *outcomes)

    def _hear(self, method: str, etcd: Any, gateway: Any) -> None:
        new = [etcd.header.revision, gateway.header.revision]
        check(
            new[1] >= self.last[1],
            f"the gateway's revision goes back from {self.last[1]} to {new[1]}",
        )
        if new[0] > self.last[0]:
            check(
                new[1] > self.last[1],
                f"{method} wrote something, and the gateway's revision stays {new[1]}",
            )
            self.there[new[0]] = new[1]
            self.back[new[1]] = new[0]
            if method == "Txn":
                self._check_headers(etcd, gateway, new)
        elif self.last[1]:
            check_equal(new[1], self.last[1], f"revision after a {method} that changed nothing")
        self.last = new


def operations(request: Any) -> Iterator[Any]:
    """Of both branches, and of the transactions in them."""
    for operation in (*request.success, *request.failure):
        yield operation
        yield from operations(operation.request_txn)


def kills_etcd(request: Any) -> bool:
    """etcd 3.4 panics at a put that keeps something of a key which the same transaction has removed.

    It refuses that beforehand, unless the removal goes to the end of all keys."""
    return any(
        each.request_delete_range.range_end == b"\0" for each in operations(request)
    ) and any(
        each.request_put.ignore_value or each.request_put.ignore_lease
        for each in operations(request)
    )


class Chance:
    """Requests that mean something now and then."""

    def __init__(self, seed: int, twins: Twins) -> None:
        self.random = random.Random(seed)
        self.twins = twins

    def often(self, percent: int) -> bool:
        return self.random.random() * 100 < percent

    def key(self) -> bytes:
        return b"" if self.often(1) else self.random.choice(KEYS)

    def value(self) -> bytes:
        return self.random.choice([b"", b"1", b"2", b"\xff\0", b"x" * 300])

    def revision(self) -> int:
        """One that was, or is to come."""
        known = list(self.twins.there)[-30:]
        return 10**9 if not known or self.often(3) else self.random.choice(known)

    def revision_near(self, key: bytes) -> int:
        """Mostly one of the key's own two, because only those tell one comparison from the other."""
        rows = self.twins.kvs[0].Range(rpc.RangeRequest(key=key or b"a"), timeout=60).kvs
        if rows and self.often(70):
            return int(self.random.choice([rows[0].create_revision, rows[0].mod_revision]))
        return 0 if self.often(40) else self.revision()

    def lease(self) -> int:
        return self.random.choice(LEASES + [5]) if self.often(30) else 0

    def range(self, inside: bool = False) -> Any:
        some = self.random
        request = rpc.RangeRequest(
            key=self.key(), range_end=some.choice(ENDS) if self.often(70) else b""
        )
        if self.often(30):
            request.limit = some.choice([1, 2, 3, 5, 100])
        if self.often(15) and not inside:
            request.revision = self.revision()
        if self.often(40):
            request.sort_order = some.choice([0, 1, 2])
            request.sort_target = some.choice([0, 1, 2, 3, 4])
        for name in OF_REVISIONS[3:]:
            if self.often(5) and self.twins.there:
                setattr(request, name, some.choice(list(self.twins.there)[-10:]))
        request.keys_only = self.often(15)
        request.count_only = self.often(10)
        return request

    def put(self) -> Any:
        request = rpc.PutRequest(
            key=self.key(), value=self.value(), lease=self.lease(), prev_kv=self.often(30)
        )
        if self.often(10):
            request.ignore_value = True
            request.value = b"" if self.often(90) else b"1"
            request.lease = (
                0 if request.lease == 5 else request.lease
            )  # etcd says one or the other first
        if self.often(10):
            request.ignore_lease = True
            request.lease = 0 if self.often(90) else LEASES[0]
        return request

    def removal(self) -> Any:
        return rpc.DeleteRangeRequest(
            key=self.key(),
            range_end=self.random.choice(ENDS) if self.often(30) else b"",
            prev_kv=self.often(50),
        )

    def comparison(self) -> Any:
        some = self.random
        comparison = rpc.Compare(
            key=self.key(),
            result=some.choice([0, 1, 2, 3]),
            target=some.choice([0, 1, 2, 3, 4]),
            range_end=some.choice(ENDS) if self.often(20) else b"",
        )
        if comparison.target == rpc.Compare.VERSION:
            comparison.version = some.choice([0, 0, 1, 2, 3])
        elif comparison.target == rpc.Compare.VALUE:
            comparison.value = self.value()
        elif comparison.target == rpc.Compare.LEASE:
            comparison.lease = some.choice([0, LEASES[0], LEASES[1]])
        else:
            setattr(
                comparison,
                "mod_revision" if comparison.target == rpc.Compare.MOD else "create_revision",
                self.revision_near(comparison.key),
            )
        return comparison

    def operation(self, depth: int) -> Any:
        dice = self.random.random()
        if dice < 0.35:
            return rpc.RequestOp(request_range=self.range(inside=True))
        if dice < 0.75:
            return rpc.RequestOp(request_put=self.put())
        if dice < 0.9 or depth == 0:
            return rpc.RequestOp(request_delete_range=self.removal())
        return rpc.RequestOp(request_txn=self.txn(depth - 1))

    def request(self, kind: str) -> Any:
        if kind == "Txn":
            while kills_etcd(request := self.txn()):
                pass
            return request
        return self.range() if kind == "Range" else self.put() if kind == "Put" else self.removal()

    def txn(self, depth: int = 2) -> Any:
        some = self.random
        return rpc.TxnRequest(
            compare=[self.comparison() for _ in range(some.choice([0, 1, 1, 2]))],
            success=[self.operation(depth) for _ in range(some.choice([0, 1, 2, 3]))],
            failure=[self.operation(depth) for _ in range(some.choice([0, 1, 2]))],
        )


def start(workspace: Workspace) -> Twins:
    etcd = etcd_lib.Etcd(workspace, "etcd", "--unsafe-no-fsync").start()
    etcd_lib.program(workspace)
    return Twins(
        etcd.address,
        etcd_lib.Gateway(workspace, workspace.node(history_bytes_max="64MiB").endpoint)
        .start()
        .address,
    )


def put(key: bytes, value: bytes = b"new") -> Any:
    return rpc.RequestOp(request_put=rpc.PutRequest(key=key, value=value))


def removal(key: bytes, end: bytes = b"") -> Any:
    return rpc.RequestOp(request_delete_range=rpc.DeleteRangeRequest(key=key, range_end=end))


def fill(twins: Twins, count: int, value: bytes) -> None:
    for first in range(0, count, 100):
        twins.ask(
            "Txn",
            rpc.TxnRequest(
                success=[put(b"k%05d" % number, value) for number in range(first, first + 100)]
            ),
        )


def test_a_long_range_between_writes_is_of_its_place_in_the_transaction(
    workspace: Workspace,
) -> None:
    """It does not fit into the transaction's answer; what follows it there changes what is fetched afterwards."""
    twins = start(workspace)
    for order, limit in ((0, 0), (2, 0), (0, 250), (2, 250), (0, 290)):
        fill(twins, 300, b"x" * 10000)
        long = rpc.RequestOp(
            request_range=rpc.RangeRequest(key=b"k", range_end=b"l", sort_order=order, limit=limit)
        )
        answer = twins.ask(
            "Txn",
            rpc.TxnRequest(
                success=[
                    put(b"k00140"),
                    removal(b"k00160", b"k00170"),
                    long,
                    put(b"k00141"),
                    put(b"k00150+"),
                    removal(b"k00165", b"k00190"),
                    removal(b"k00020"),
                    removal(b"k00280", b"\0"),
                ]
            ),
        )
        check_equal(answer.responses[2].response_range.count, 290, "keys in the range")
        twins.ask("DeleteRange", rpc.DeleteRangeRequest(key=b"k", range_end=b"l"))


def test_ranges_of_many_keys_are_compared_and_removed_at_once(workspace: Workspace) -> None:
    twins = start(workspace)
    fill(twins, 12000, b"v")
    there = rpc.Compare(
        key=b"k", range_end=b"l", target=rpc.Compare.VERSION, result=rpc.Compare.EQUAL, version=1
    )
    answer = twins.ask("Txn", rpc.TxnRequest(compare=[there], success=[removal(b"k", b"l")]))
    check_equal(answer.responses[0].response_delete_range.deleted, 12000, "keys that were removed")


def test_only_the_branch_that_is_taken_can_fail(workspace: Workspace) -> None:
    twins = start(workspace)
    for _ in range(3):
        twins.ask("Put", rpc.PutRequest(key=b"k", value=b"v"))
    compacted, kept, _ = twins.there
    twins.ask("Compact", rpc.CompactionRequest(revision=kept))

    def read(revision: int) -> Any:
        return rpc.RequestOp(request_range=rpc.RangeRequest(key=b"k", revision=revision))

    def branches(taken: list[Any], other: list[Any], holds: bool) -> Any:
        exists = rpc.Compare(key=b"k", result=rpc.Compare.GREATER if holds else rpc.Compare.LESS)
        success, failure = (taken, other) if holds else (other, taken)
        return rpc.TxnRequest(compare=[exists], success=success, failure=failure)

    def nest(request: Any) -> list[Any]:
        return [rpc.RequestOp(request_txn=request)]

    failing = {
        "has been compacted": [read(compacted)],
        "future revision": [read(10**9)],
        "lease not found": [rpc.RequestOp(request_put=rpc.PutRequest(key=b"l", lease=5))],
        "key not found": [rpc.RequestOp(request_put=rpc.PutRequest(key=b"m", ignore_value=True))],
    }
    # Only the gateway cannot carry these out.
    long_key = rpc.TxnRequest(compare=[rpc.Compare(key=b"k" * 40000)])
    deep = nest(rpc.TxnRequest())
    for _ in range(4):
        deep = nest(rpc.TxnRequest(success=deep))
    others = [*failing.values(), [put(b"k" * 40000)], nest(long_key), deep]
    for holds in (True, False):
        for other in others:
            twins.ask("Txn", branches([read(kept), put(b"p")], other, holds))
            twins.ask("Txn", branches(nest(branches([read(0)], other, not holds)), [], holds))
            for error, taken in failing.items():
                request = branches([put(b"q"), *nest(branches(taken, other, holds))], [], holds)
                compare(f"Txn {request}", error, *twins.outcomes("Txn", request))
    check(not twins.ask("Range", rpc.RangeRequest(key=b"q")).kvs, "a failed transaction wrote")
    twice = branches([], [put(b"p"), put(b"p")], True)
    compare("a key twice in the other branch", "duplicate key", *twins.outcomes("Txn", twice))


def send_random_request(twins: Twins, run: RandomRun, kind: str, request: Any) -> None:
    etcd, gateway = twins.outcomes(kind, request)
    run.compare(kind, f"{kind} {request}", etcd, gateway)
    if isinstance(etcd, Refusal):
        return
    if kind == "Range":
        run.count("Range that finds keys", bool(etcd.kvs))
    elif kind == "DeleteRange":
        run.count("DeleteRange that deletes keys", etcd.deleted > 0)
    elif kind == "Txn" and request.compare:
        run.count(f"Txn whose conditions {'hold' if etcd.succeeded else 'fail'}", 1)


def send_random_requests(twins: Twins, run: RandomRun, seed: int) -> None:
    twins.clear()
    chance = Chance(seed, twins)
    for step in range(STEPS):
        kind = chance.random.choice(["Range"] * 8 + ["Put"] * 8 + ["DeleteRange"] * 2 + ["Txn"] * 8)
        request = chance.request(kind)
        try:
            send_random_request(twins, run, kind, request)
            if step % 50 == 49:
                twins.ask_about_the_next_revision()
            if step % 150 == 149:
                compaction = rpc.CompactionRequest(revision=chance.revision())
                send_random_request(twins, run, "Compact", compaction)
        except Failure as failure:
            raise Failure(f"TEST_SEED={seed}, step {step}: {failure}") from failure


def test_random_transactions_that_read_more_than_one_reply_holds(workspace: Workspace) -> None:
    twins = start(workspace)
    for stub in twins.leases:
        for lease in LEASES:
            stub.LeaseGrant(rpc.LeaseGrantRequest(ID=lease, TTL=3600), timeout=60)
    run = RandomRun(workspace, {"Txn": STEPS // 20})
    chance = Chance(SEEDS[0], twins)
    large, *others = KEYS  # etcd sorts more than these twelve keys in an unstable way.
    ballast = [rpc.RequestOp(request_range=rpc.RangeRequest(key=large))] * 40
    for _ in range(STEPS // 4):
        keys = chance.random.sample(others, 6)
        twins.ask("Txn", rpc.TxnRequest(success=[put(large, bytes(110_000)), *map(put, keys)]))
        drawn = chance.request("Txn")
        request = rpc.TxnRequest(success=ballast, failure=ballast)
        request.MergeFrom(drawn)
        run.compare("Txn", f"Txn {drawn}", *twins.outcomes("Txn", request))


def test_random_requests_have_the_same_answers(workspace: Workspace) -> None:
    twins = start(workspace)
    for stub in twins.leases:
        for lease in LEASES:
            stub.LeaseGrant(rpc.LeaseGrantRequest(ID=lease, TTL=3600), timeout=10)
    hundreds = len(SEEDS) * STEPS / 100
    floors = {kind: math.ceil(percent * hundreds) for kind, percent in FLOOR_PERCENT.items()}
    run = RandomRun(workspace, floors)
    for seed in SEEDS:
        send_random_requests(twins, run, seed)


if __name__ == "__main__":
    etcd_lib.lib.main(globals())
