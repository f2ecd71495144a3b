"""Locks and elections: what the services answer is as at etcd, and they share their queues with the Go client."""

from __future__ import annotations

import concurrent.futures
import os
import signal
from collections.abc import Callable
from typing import Any

import grpc
from comparison import SUCCEEDS, Refusal, compare
from etcd_lib import Etcd, Gateway, Server, line_of, program
from etcd_wire import Messages, Wire
import lib
from lib import Workspace, check, check_equal, until

EXPIRED = "the deadline has passed"
Steps = list[tuple[str, Any]]  # What each step expects, and its outcome.


class Asker:
    """Calls of the services, and what they answer without what differs from server to server."""

    def __init__(self, server: Server, messages: Messages) -> None:
        self.server = server
        self.wire = Wire(server, messages)
        self.rpc = messages.etcdserverpb
        self.lock_rpc = messages.v3lockpb
        self.election_rpc = messages.v3electionpb
        self.threads = concurrent.futures.ThreadPoolExecutor()

    def grant(self, *leases: int) -> None:
        for lease in leases:
            self.wire.call(
                "/etcdserverpb.Lease/LeaseGrant", self.rpc.LeaseGrantRequest(ID=lease, TTL=60)
            )

    def revoke(self, lease: int) -> None:
        self.wire.call("/etcdserverpb.Lease/LeaseRevoke", self.rpc.LeaseRevokeRequest(ID=lease))

    def keys(self, name: str) -> list[bytes]:
        """Those of a queue, in the order of their creation."""
        prefix = name.encode() + b"/"
        request = self.rpc.RangeRequest(
            key=prefix, range_end=name.encode() + b"0", sort_target="CREATE"
        )
        return [item.key for item in self.wire.call("/etcdserverpb.KV/Range", request).kvs]

    def lock(self, name: str, lease: int, timeout_s: float = 20) -> Any:
        """The key, or the error."""
        request = self.lock_rpc.LockRequest(name=name.encode(), lease=lease)
        try:
            return self.wire.call("/v3lockpb.Lock/Lock", request, timeout_s).key
        except grpc.RpcError as error:
            # The client and the server both watch the deadline, and either may report it first.
            if error.details() in ("Deadline Exceeded", "context deadline exceeded"):
                return Refusal(EXPIRED)
            return Refusal(error.details(), error.code())

    def lock_later(
        self, name: str, lease: int, timeout_s: float = 20
    ) -> concurrent.futures.Future[Any]:
        """Wait in the queue; returns once the key is there, or the call has already ended."""
        key = f"{name}/{lease:x}".encode()
        future = self.threads.submit(self.lock, name, lease, timeout_s)
        until(lambda: key in self.keys(name) or future.done(), "the call is in the queue")
        return future

    def unlock(self, key: bytes) -> None:
        self.wire.call("/v3lockpb.Lock/Unlock", self.lock_rpc.UnlockRequest(key=key))

    def elect(self, method: str, **fields: Any) -> Any:
        """A call of the Election service. The response has no header, because headers differ."""
        request = getattr(self.election_rpc, f"{method}Request")(**fields)
        try:
            response = self.wire.call(f"/v3electionpb.Election/{method}", request)
        except grpc.RpcError as error:
            return Refusal(error.details(), error.code())
        response.ClearField("header")
        return response


def same(workspace: Workspace, scenario: Callable[[Asker], Steps]) -> None:
    """A scenario gives the same at etcd and at the gateway."""
    program(workspace)
    messages = Messages(workspace)
    gateway = Gateway(workspace, workspace.node().endpoint).start()
    # etcd leaves a key in the queue if the call's deadline passes during a slow write.
    etcd = Etcd(workspace, "etcd", "--unsafe-no-fsync").start()
    both = [scenario(Asker(server, messages)) for server in (etcd, gateway)]
    for number, ((expected, at_etcd), (_, at_gateway)) in enumerate(zip(*both, strict=True)):
        compare(f"step {number}", expected, at_etcd, at_gateway)


def locks(asker: Asker) -> Steps:
    """One after the other, whoever leaves and however."""
    told: Steps = []
    asker.grant(1, 2, 3, 4, 5)
    told.append((SUCCEEDS, asker.lock("l", 1)))
    told.append((SUCCEEDS, asker.lock("l", 1)))  # whose it is has it
    waiting = {lease: asker.lock_later("l", lease) for lease in (2, 3)}
    gives_up = asker.lock_later("l", 4, timeout_s=1)
    waiting[5] = asker.lock_later("l", 5)
    told.append((EXPIRED, gives_up.result()))
    until(lambda: len(asker.keys("l")) == 4, "who gives up leaves the queue")
    told.append((SUCCEEDS, asker.keys("l")))
    check(not any(future.done() for future in waiting.values()), "two have the lock")
    asker.unlock(b"l/1")
    told.append((SUCCEEDS, waiting[2].result()))
    check(not waiting[3].done(), "two have the lock")
    asker.revoke(2)
    told.append((SUCCEEDS, waiting[3].result()))
    asker.unlock(b"l/3")
    told.append((SUCCEEDS, waiting[5].result()))
    told.append(("lease not found", asker.lock("l", 99)))
    told.append((SUCCEEDS, asker.lock("other", 5)))
    check(asker.lock("own", 0).startswith(b"own/"), "a lock without a lease gets one")
    return told


def elections(asker: Asker) -> Steps:
    """Who leads says something, and others hear it."""
    told: Steps = [
        ("no leader", asker.elect("Leader", name=b"e")),
        ('"leader" field must be provided', asker.elect("Proclaim")),
        ('"leader" field must be provided', asker.elect("Resign")),
    ]
    asker.grant(1, 2)
    observer = asker.wire.stream("/v3electionpb.Election/Observe")
    observer.send(asker.election_rpc.LeaderRequest(name=b"e"))
    observer.end()
    first = asker.elect("Campaign", name=b"e", lease=1, value=b"a").leader
    until(lambda: len(observer.answers) == 1, "the observer hears the first")
    told.append((SUCCEEDS, (first.name, first.key, first.lease)))
    second = asker.threads.submit(asker.elect, "Campaign", name=b"e", lease=2, value=b"b")
    until(lambda: len(asker.keys("e")) == 2, "the second stands in the queue")
    told.append((SUCCEEDS, asker.elect("Proclaim", leader=first, value=b"c")))
    until(lambda: len(observer.answers) == 2, "the observer hears the new value")
    told.append((SUCCEEDS, asker.elect("Campaign", name=b"e", lease=1, value=b"d").leader.key))
    until(lambda: len(observer.answers) == 3, "the observer hears that of a repeated campaign")
    told.append((SUCCEEDS, asker.elect("Leader", name=b"e").kv.value))
    check(not second.done(), "two lead")
    told.append((SUCCEEDS, asker.elect("Resign", leader=first)))
    told.append((SUCCEEDS, second.result().leader.key))
    until(lambda: len(observer.answers) == 4, "the observer hears the second")
    heard = [(answer.kv.key, answer.kv.value, answer.kv.version) for answer in observer.answers]
    told.append((SUCCEEDS, heard))
    told.append(("not leader", asker.elect("Proclaim", leader=first, value=b"e")))
    told.append((SUCCEEDS, asker.elect("Resign", leader=first)))
    observer.close()
    return told


def test_locks_are_as_at_etcd(workspace: Workspace) -> None:
    """See locks()."""
    same(workspace, locks)


def test_elections_are_as_at_etcd(workspace: Workspace) -> None:
    """See elections()."""
    same(workspace, elections)


def test_one_queue_with_the_go_client(workspace: Workspace) -> None:
    """etcdctl lock, which takes locks by itself, and the service wait for each other."""
    program(workspace)
    server = Gateway(workspace, workspace.node().endpoint).start()
    asker = Asker(server, Messages(workspace))
    asker.grant(1)
    holder = server.ctl_start("lock", "l")
    check(line_of(holder).startswith("l/"), "etcdctl has the lock")
    service = asker.lock_later("l", 1)
    after = server.ctl_start("lock", "l")
    until(lambda: len(asker.keys("l")) == 3, "etcdctl stands in the queue")
    check(not service.done(), "two have the lock")
    os.kill(holder.pid, signal.SIGINT)
    check_equal(service.result(), b"l/1", "the service's key")
    asker.unlock(b"l/1")
    check(line_of(after).startswith("l/"), "etcdctl has the lock after the service")


if __name__ == "__main__":
    lib.main(globals())
