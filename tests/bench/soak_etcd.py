#!/usr/bin/python3
"""Run a steady etcd load on one node and its gateway, with default settings, and check that their memory levels off.

usage: soak_etcd.py BUILD [--minutes 60]

The load writes about 35 MiB a minute to 1,000 keys and never compacts, so a history of 1 GiB is full after half an hour.
Every answer and event is checked. The run fails if a process grows by more than 2 % and 1 MiB in the last quarter.
"""

from __future__ import annotations

import argparse
import itertools
import random
import re
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "etcd"))

import etcd_lib  # noqa: E402
import lib  # noqa: E402
from etcd_wire import Messages, Wire  # noqa: E402

KEYS = 1000
ROUNDS_PER_SECOND = 50
WATCHED = (b"k00", b"k01", b"k02")


class Load:
    """Puts, transactions, ranges, leases and watches, compared with what the store should hold."""

    def __init__(self, wire: Wire) -> None:
        self.wire, self.pb = wire, wire.messages.etcdserverpb
        self.values: dict[bytes, bytes] = {}
        self.written: list[tuple[int, bytes]] = []  # The events that the watches are to get.
        self.watch()

    def watch(self) -> None:
        self.stream = self.wire.stream("/etcdserverpb.Watch/Watch")
        for prefix in WATCHED:
            create = {"key": prefix, "range_end": prefix + b"~", "prev_kv": True}
            self.stream.send(self.pb.WatchRequest(create_request=create))
        lib.until(lambda: len(self.stream.answers) == len(WATCHED), "the watches are created")

    def check_events_and_watch_again(self) -> None:
        def events() -> list[tuple[int, bytes]]:
            return sorted(
                (e.kv.mod_revision, e.kv.key) for a in self.stream.answers for e in a.events
            )

        lib.until(lambda: events() == self.written, "the watches have every event once")
        self.written.clear()
        self.stream.close()
        self.watch()

    def write(self, in_transaction: bool) -> None:
        key, value = b"k%03d" % random.randrange(KEYS), random.randbytes(random.randrange(12000))
        put = self.pb.PutRequest(key=key, value=value)
        if in_transaction and key in self.values:
            same = self.pb.Compare(key=key, target="VALUE", value=self.values[key])
            request = self.pb.TxnRequest(compare=[same], success=[{"request_put": put}])
            answer = self.wire.call("/etcdserverpb.KV/Txn", request)
            lib.check(answer.succeeded, f"{key!r} has its last value")
        else:
            answer = self.wire.call("/etcdserverpb.KV/Put", put)
        self.values[key] = value
        if key.startswith(WATCHED):
            self.written.append((answer.header.revision, key))

    def read(self) -> None:
        prefix = b"k%02d" % random.randrange(KEYS // 10)
        request = self.pb.RangeRequest(key=prefix, range_end=prefix + b"~")
        found = {kv.key: kv.value for kv in self.wire.call("/etcdserverpb.KV/Range", request).kvs}
        keys = (prefix + b"%d" % digit for digit in range(10))
        expected = {key: self.values[key] for key in keys if key in self.values}
        lib.check(found == expected, f"the range {prefix!r} has the last values")

    def lease(self) -> None:
        """A key with a new name, which expires with its lease."""
        grant = self.pb.LeaseGrantRequest(TTL=5)
        lease = self.wire.call("/etcdserverpb.Lease/LeaseGrant", grant).ID
        self.wire.call("/etcdserverpb.KV/Put", self.pb.PutRequest(key=b"l%d" % lease, lease=lease))

    def run_a_minute(self) -> None:
        start = time.monotonic()
        for number in range(60 * ROUNDS_PER_SECOND):
            time.sleep(max(0, start + number / ROUNDS_PER_SECOND - time.monotonic()))
            self.write(in_transaction=False)
            self.write(in_transaction=True)
            self.read()
            if number % 10 == 0:
                self.lease()
        self.check_events_and_watch_again()


def memory_mib(pid: int) -> list[float]:
    status = Path(f"/proc/{pid}/status").read_text()
    return [int(re.findall(rf"{name}:\s+(\d+)", status)[0]) / 1024 for name in ("VmRSS", "RssAnon")]


def soak(workspace: lib.Workspace, minutes: int) -> None:
    node = workspace.node()
    gateway = etcd_lib.Gateway(workspace, node.endpoint).start()
    assert gateway.process
    load = Load(Wire(gateway, Messages(workspace)))
    print("minute  node: resident, anonymous  gateway: resident, anonymous (MiB)")
    samples, end = [], time.monotonic() + 60 * minutes
    for minute in itertools.count():
        samples.append(memory_mib(node.process.pid) + memory_mib(gateway.process.pid))
        print(f"{minute:6}", *(f"{mib:12.1f}" for mib in samples[-1]), flush=True)
        if time.monotonic() >= end:
            break
        load.run_a_minute()
    load.stream.close()
    for name, column in ("node", 1), ("gateway", 3):
        before, after = samples[len(samples) * 3 // 4][column], samples[-1][column]
        lib.check(
            after <= 1.02 * before + 1, f"the {name} grew from {before:.0f} to {after:.0f} MiB"
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("--minutes", type=int, default=60)
    arguments = parser.parse_args()
    sys.argv[1:] = [arguments.build]
    lib.main({"test_soak": lambda workspace: soak(workspace, arguments.minutes)})


if __name__ == "__main__":
    main()
