"""Watches and leases are as at etcd: the same random steps at both, and the same comes back.

Revisions are compared as the steps that made them, also those in headers.

DT_SEED and TEST_STEPS in the environment choose another run, or a longer one.
"""

from __future__ import annotations

import itertools
import os
import random
import time
from typing import Any

import grpc
from comparison import RandomRun, Refusal
from etcd_lib import Etcd, Gateway, Server, program
from etcd_wire import Messages, Stream, Wire
import lib
from lib import Workspace, check, check_equal, until

STREAMS = 3
KEYS = [b"a", b"a.b", b"a/", b"a/1", b"a/2", b"a0", b"b", b"b\x00", b"b-~", b"\xff\xff", b"\x00"]
Plain = dict[str, Any]
END = (False, True, "", False)  # what a cancelled watch is told last
# How often each kind of step must succeed. A run takes more steps until it has reached these floors.
FLOORS = {
    "Put": 20,
    "Put with a lease": 3,
    "DeleteRange": 5,
    "Txn": 5,
    "LeaseGrant": 2,
    "LeaseRevoke": 2,
    "LeaseTimeToLive": 2,
    "cancelled watch": 1,
    "watch with events": 5,
}
TTL_S = (
    86400  # No lease may expire during a run, because the two servers would differ for a moment.
)
STEPS_MAX = 3000  # A run that has not reached the floors by then fails.


def in_order(events: list[Plain]) -> list[Plain]:
    """Events of one revision. What goes with a lease goes in no order that anybody relies on."""
    gone = all(event.get("type") for event in events)
    return sorted(events, key=lambda event: bytes(event["kv"]["key"])) if gone else events


class Side:
    """One of the two, with what it calls the steps' revisions."""

    def __init__(self, server: Server, messages: Messages) -> None:
        self.wire = Wire(server, messages)
        self.rpc = messages.etcdserverpb
        self.steps: dict[int, int] = {}  # by revision
        self.revisions: dict[int, int] = {}  # by step
        self.streams: list[Stream] = [
            self.wire.stream("/etcdserverpb.Watch/Watch") for _ in range(STREAMS)
        ]
        self.parsed: list[dict[int, list[Any]]] = [{} for _ in range(STREAMS)]  # by watch
        self.parsed_count = [0] * STREAMS  # of answers

    def ask(self, step: int, service: str, method: str, request: Any) -> Any:
        """What is answered, or the error."""
        try:
            answer = self.wire.call(f"/etcdserverpb.{service}/{method}", request)
        except grpc.RpcError as error:
            return Refusal(error.details(), error.code())
        if answer.header.revision not in self.steps:
            self.steps[answer.header.revision] = step
            self.revisions[step] = answer.header.revision
        return {**self.plain(answer), "header": self.steps[answer.header.revision]}

    def plain(self, message: Any) -> Any:
        """A message without what differs: header, revisions as steps, time left."""
        if isinstance(message, (bytes, str, int, bool)):
            return message
        result: Plain = {}
        for field, value in message.ListFields():
            if field.name.endswith("_revision"):
                result[field.name] = self.steps.get(value, f"unknown {value}")
            elif field.label == field.LABEL_REPEATED:
                result[field.name] = [self.plain(each) for each in value]
            elif field.name != "header":
                result[field.name] = self.plain(value)
        return result

    def told(self, stream: int) -> dict[int, list[Any]]:
        """What the watches of a stream were told, each by its id. A revision's events come together."""
        told = self.parsed[stream]
        for answer in self.streams[stream].answers[self.parsed_count[stream] :]:
            self.parsed_count[stream] += 1
            about = told.setdefault(answer.watch_id, [])
            if answer.created or answer.canceled:
                about.append(
                    (
                        answer.created,
                        answer.canceled,
                        answer.cancel_reason,
                        answer.compact_revision > 0,
                    )
                )
            elif not answer.events:
                about.append("progress")
            if answer.header.revision not in self.steps:
                raise lib.Failure(f"no step made the revision of {answer}")
            revisions = [event.kv.mod_revision for event in answer.events]
            check_equal(revisions, sorted(revisions), "revisions of an answer")
            check(
                all(revision <= answer.header.revision for revision in revisions),
                "a header behind its events",
            )
            for event in answer.events:
                if about and isinstance(about[-1], list) and about[-1][0] == event.kv.mod_revision:
                    check(event is not answer.events[0], "a revision's events came in two answers")
                else:
                    about.append([event.kv.mod_revision])
                about[-1].append(self.plain(event))
        return {
            watch: [in_order(each[1:]) if isinstance(each, list) else each for each in about]
            for watch, about in told.items()
        }


class Pair:
    """Both, given the same steps."""

    def __init__(self, workspace: Workspace, seed: int) -> None:
        program(workspace)
        messages = Messages(workspace)
        gateway = Gateway(workspace, workspace.node().endpoint).start()
        self.sides = [Side(Etcd(workspace).start(), messages), Side(gateway, messages)]
        self.rpc = messages.etcdserverpb
        self.mvcc = messages.mvccpb
        self.chance = random.Random(seed)
        self.step = 0
        self.created = [0] * STREAMS
        self.random_run = RandomRun(workspace, FLOORS)

    def ask(self, service: str, method: str, request: Any, kind: str = "") -> None:
        """The same request to both. `kind` is one of FLOORS; the default is the method."""
        outcomes = (side.ask(self.step, service, method, request) for side in self.sides)
        self.random_run.compare(kind or method, f"step {self.step}, {method} {request}", *outcomes)

    def settle(self) -> None:
        """Wait until both have told the same and have no more to tell: etcd looks for that ten times a second."""

        def same() -> bool:
            before = [side.told(stream) for stream in range(STREAMS) for side in self.sides]
            if before[::2] != before[1::2]:
                return False
            time.sleep(0.12)
            return before == [side.told(stream) for stream in range(STREAMS) for side in self.sides]

        try:
            until(same, "both tell the same", wait_s=10)
        except lib.Failure:
            for stream in range(STREAMS):
                self.compare(stream)
            raise

    def compare(self, stream: int) -> None:
        """Fail with the first thing in which two streams differ."""
        etcd, gateway = (side.told(stream) for side in self.sides)
        for watch in etcd.keys() | gateway.keys():
            pairs = itertools.zip_longest(etcd.get(watch, []), gateway.get(watch, []))
            for number, (expected, found) in enumerate(pairs):
                check_equal(
                    found,
                    expected,
                    f"step {self.step}, stream {stream}, watch {watch}, answer {number}",
                )

    # --- steps -----------------------------------------------------------------------------------

    def key(self) -> bytes:
        return self.chance.choice(KEYS)

    def lease(self) -> int:
        """None mostly; now and then one that may not be there."""
        return self.chance.choice([0, 0, 0, 1, 2, 3])

    def bounds(self) -> dict[str, bytes]:
        """One key, some, a prefix, or all from one on."""
        key = self.key()
        return self.chance.choice(
            [
                {"key": key},
                {"key": key, "range_end": self.key()},
                {"key": b"a/", "range_end": b"a0"},
                {"key": key, "range_end": b"\x00"},
                {"key": b"", "range_end": b"\x00"},
            ]
        )

    def put(self) -> Any:
        return self.rpc.PutRequest(
            key=self.key(),
            value=bytes([self.chance.randrange(256)]) * self.chance.randrange(4),
            lease=self.lease(),
        )

    def do_put(self) -> None:
        request = self.put()
        self.ask("KV", "Put", request, "Put with a lease" if request.lease else "Put")

    def do_first_put(self) -> None:
        self.ask("KV", "Put", self.rpc.PutRequest(key=self.key()))

    def do_delete(self) -> None:
        bounds = self.bounds()
        if bounds["key"]:
            self.ask("KV", "DeleteRange", self.rpc.DeleteRangeRequest(**bounds))

    def do_transaction(self) -> None:
        operations = []
        for key in self.chance.sample(KEYS, self.chance.randrange(1, 5)):
            if self.chance.random() < 0.3:
                operations.append(
                    self.rpc.RequestOp(request_delete_range=self.rpc.DeleteRangeRequest(key=key))
                )
            else:
                operations.append(
                    self.rpc.RequestOp(request_put=self.rpc.PutRequest(key=key, value=b"t"))
                )
        self.ask("KV", "Txn", self.rpc.TxnRequest(success=operations))

    def do_grant(self) -> None:
        self.ask(
            "Lease",
            "LeaseGrant",
            self.rpc.LeaseGrantRequest(
                ID=self.chance.randrange(1, 4), TTL=self.chance.choice([TTL_S, TTL_S, 10**10])
            ),
        )

    def do_revoke(self) -> None:
        self.ask(
            "Lease", "LeaseRevoke", self.rpc.LeaseRevokeRequest(ID=self.chance.randrange(1, 4))
        )

    def do_left(self) -> None:
        request = self.rpc.LeaseTimeToLiveRequest(ID=self.chance.randrange(1, 4), keys=True)
        answers = []
        for side in self.sides:
            answer = side.ask(self.step, "Lease", "LeaseTimeToLive", request)
            answer["keys"] = sorted(answer.get("keys", []))
            answer["TTL"] = answer["TTL"] > 0
            answers.append(answer if answer["TTL"] else Refusal("no such lease", answer))
        self.random_run.compare("LeaseTimeToLive", f"step {self.step}, time to live", *answers)

    def do_watch(self) -> None:
        stream = self.chance.randrange(STREAMS)
        starts = [step for step in self.sides[0].revisions if step in self.sides[1].revisions]
        start = self.chance.choice([0, *starts])
        create = self.rpc.WatchCreateRequest(
            **self.bounds(),
            prev_kv=self.chance.random() < 0.5,
            fragment=self.chance.random() < 0.3,
            filters=self.chance.choice([[], [], [0], [1]]),
            watch_id=self.chance.choice([0, 0, 0, 2, 7]),
        )
        for side in self.sides:
            create.start_revision = side.revisions[start] if start else 0
            side.streams[stream].send(self.rpc.WatchRequest(create_request=create))
        self.created[stream] += 1
        until(
            lambda: all(
                sum(answer.created for answer in side.streams[stream].answers)
                == self.created[stream]
                for side in self.sides
            ),
            "the watch is created",
        )

    def do_cancel(self) -> None:
        watch = self.chance.randrange(9)
        cancel = self.rpc.WatchRequest(cancel_request=self.rpc.WatchCancelRequest(watch_id=watch))
        stream = self.chance.randrange(STREAMS)
        # Two sides that are both late look settled. The gateway reports progress only after all events.
        self.await_progress(stream)
        self.settle()
        is_open = self.sides[0].told(stream).get(watch, [END])[-1] != END
        self.random_run.count("cancelled watch", is_open)
        for side in self.sides:
            told = side.told(stream).get(watch, [END])
            side.streams[stream].send(cancel)
            until(
                lambda: side.told(stream).get(watch, [END])[-1] == END,
                f"watch {watch} ends after {told}",
            )

    def do_progress(self) -> None:
        self.await_progress(self.chance.randrange(STREAMS))

    def await_progress(self, stream: int) -> None:
        for side in self.sides:
            told = side.told(stream).get(-1, []).count("progress")
            side.streams[stream].send(
                self.rpc.WatchRequest(progress_request=self.rpc.WatchProgressRequest())
            )
            try:
                until(
                    lambda: side.told(stream).get(-1, []).count("progress") > told,
                    "progress is told",
                    wait_s=10,
                )
            except lib.Failure:
                print("etcd" if side is self.sides[0] else "the gateway", "at step", self.step)
                print(side.streams[stream].error, side.told(stream))
                raise

    def run(self, steps: int) -> None:
        """At least so many steps, then compare all that was told."""
        kinds = (
            [self.do_put] * 8
            + [self.do_transaction] * 3
            + [self.do_delete] * 3
            + [self.do_watch] * 3
            + [self.do_grant, self.do_revoke, self.do_left, self.do_cancel, self.do_progress]
        )
        for self.step in range(1, max(steps, STEPS_MAX) + 1):
            self.chance.choice(kinds)() if self.step > 1 else self.do_first_put()
            if self.step >= steps:
                self.count_watches_with_events()
                if not self.random_run.lacking():
                    break
        self.settle()

    def count_watches_with_events(self) -> None:
        self.random_run.successes["watch with events"] = sum(
            any(isinstance(each, list) for each in told)
            for stream in range(STREAMS)
            for told in self.sides[0].told(stream).values()
        )


def test_random_steps(workspace: Workspace) -> None:
    """Whatever is done, watches tell the same, leases are the same."""
    Pair(workspace, lib.seed()).run(int(os.environ.get("TEST_STEPS", "150")))


if __name__ == "__main__":
    lib.main(globals())
