"""The alarms that come from the gateway's node, and the series that etcd's standard alerts select."""

from __future__ import annotations

import itertools
import os
import pathlib
import re
import secrets
import subprocess
import time

import etcd_lib
import lib
from etcd_lib import Gateway
from lib import Workspace, check, check_equal, until
from http_lib import HEALTHY, MANUAL, alarms, expect, expect_metric, fetch, put, samples
from login_lib import fake_host

# What the alerts and the dashboard of etcd's monitoring mixin select: a metric, and labels that one of its
# series must have. None stands for any value.
UNARY = {"grpc_type": "unary", "grpc_method": "Put"}
WATCH = {"grpc_type": "bidi_stream", "grpc_service": "etcdserverpb.Watch"}
LEASE = {"grpc_type": "bidi_stream", "grpc_service": "etcdserverpb.Lease"}
SELECTED = (
    ("etcd_server_has_leader", {}),
    ("etcd_server_leader_changes_seen_total", {}),
    ("etcd_server_proposals_failed_total", {}),
    ("etcd_server_quota_backend_bytes", {}),
    ("etcd_mvcc_db_total_size_in_bytes", {}),
    ("etcd_mvcc_db_total_size_in_use_in_bytes", {}),
    ("etcd_network_client_grpc_received_bytes_total", {}),
    ("etcd_network_client_grpc_sent_bytes_total", {}),
    ("etcd_network_peer_sent_failures_total", {"To": None}),
    ("etcd_network_peer_round_trip_time_seconds_bucket", {"To": None, "le": "+Inf"}),
    ("etcd_disk_wal_fsync_duration_seconds_bucket", {"le": "+Inf"}),
    ("etcd_disk_backend_commit_duration_seconds_bucket", {"le": "+Inf"}),
    ("grpc_server_handling_seconds_bucket", {**UNARY, "le": "+Inf"}),
    ("grpc_server_handled_total", {**UNARY, "grpc_code": "ResourceExhausted"}),
    *(
        (name, labels)
        for name in ("grpc_server_started_total", "grpc_server_handled_total")
        for labels in (UNARY, WATCH, LEASE)
    ),
    ("process_resident_memory_bytes", {}),
)
MISSING = ("etcd_network_peer_sent_bytes_total", "etcd_network_peer_received_bytes_total")
SLOWEST_THRESHOLD_S = 1  # of the alerts about latency


def series(gateway: Gateway) -> dict[str, list[dict[str, str]]]:
    """The labels of each series, by metric."""
    found: dict[str, list[dict[str, str]]] = {}
    for sample in samples(gateway):
        labels = dict(re.findall(r'(\w+)="([^"]*)"', sample))
        found.setdefault(sample.partition("{")[0], []).append(labels)
    return found


def has_labels(served: dict[str, str], wanted: dict[str, str | None]) -> bool:
    return all(name in served and value in (None, served[name]) for name, value in wanted.items())


def expect_alarms(gateway: Gateway, wanted: list[str]) -> None:
    until(lambda: alarms(gateway) == wanted, f"the alarms are {wanted}", period_s=0.05)


def test_etcds_alerts_and_dashboard_find_their_series(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    cluster = lib.Cluster(workspace).start()
    gateways = etcd_lib.gateways_of(workspace, cluster)
    cluster.ctl("quota", "set", "etcd", "--bytes", "1000")

    def of_the_leader() -> dict[str, list[dict[str, str]]] | None:
        gateway = gateways[cluster.leader()]  # Only a leader measures round trips and commits.
        put(gateway, "fits")
        put(gateway, "over", "x" * 2000)
        served = series(gateway)
        absent[:] = [
            (name, wanted)
            for name, wanted in SELECTED
            if not any(has_labels(labels, wanted) for labels in served.get(name, []))
        ]
        return None if absent else served

    absent: list[object] = []
    try:
        served = until(of_the_leader, "all series are served", period_s=0.1)
    except lib.Failure as failure:
        raise lib.Failure(f"{failure}: {absent}") from failure

    # A quantile is never above the highest finite bound, so an alert needs one above its threshold.
    for name in (name for name, wanted in SELECTED if "le" in wanted):
        bounds = [float(labels["le"]) for labels in served[name] if labels["le"] != "+Inf"]
        check(max(bounds) > SLOWEST_THRESHOLD_S, f"{name} has the bounds {bounds}")
    # The alerts about space combine these, which takes equal labels.
    sizes = [served[name] for name, _ in SELECTED if re.search("_size_|_quota_", name)]
    check_equal(sizes, [[{}]] * 3)
    manual = pathlib.Path(MANUAL).read_text(encoding="utf-8")
    for name in MISSING:
        check(name not in served, f"{name} is not served")
        check(f"`{name}`" in manual.partition("have no counterpart")[2], f"the manual names {name}")


def test_a_full_disk_raises_nospace_until_there_is_space(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    disk = workspace.directory("disk")
    lib.mount_small(disk, 24)
    node = workspace.node("disk/node", start=False, segment_size="1MiB", snapshot_after="1GiB")
    node.log_path = os.path.join(workspace.path, "node.log")
    try:
        node.start()
        writer = Gateway(workspace, node.endpoint, "writer").start()
        until(lambda: "history-bytes-max=" in writer.log(), "the other has no limit to raise")
        idle = Gateway(workspace, node.endpoint, "idle").start()
        filler = pathlib.Path(disk, "filler")
        filler.write_bytes(bytes(12 << 20))
        numbers = itertools.count()

        def refusal() -> tuple[int, str] | None:
            answer = put(writer, f"k{next(numbers)}", "x" * 100_000)
            if answer[0] == 200:
                return None
            time.sleep(1)  # A snapshot that does not fit fills the disk only until it is removed.
            log = node.log()
            is_full = log.rfind("no space left on the disk") > log.rfind("has free space again")
            return answer if is_full else None

        status, body = until(refusal, "the disk is full")
        check(status == 429 and "mvcc: database space exceeded" in body, body)
        check_equal(alarms(writer), ["1 NOSPACE"])
        expect_alarms(idle, ["1 NOSPACE"])
        expect(idle.url + "/health", (503, '{"health":"false","reason":"ALARM NOSPACE"}'))
        expect(idle.url + "/health?exclude=NOSPACE", HEALTHY)
        until(lambda: "NOSPACE: the disk of node 1 is full" in idle.log(), "the cause is logged")

        filler.unlink()
        until(lambda: put(writer, "k")[0] == 200, "writes succeed again", period_s=0.05)
        expect_alarms(idle, [])
        expect(idle.url + "/health", HEALTHY)
        until(lambda: "NOSPACE has ended" in idle.log(), "the end is logged")
    finally:
        if node.process:
            node.kill()
        subprocess.run(["umount", "-l", disk], check=False)


def damage_memory(node: lib.Node, value: bytes) -> None:
    """Flip a bit in each copy of the value that the node has."""
    pid = node.process.pid
    node.pause()
    maps = pathlib.Path(f"/proc/{pid}/maps").read_text()
    with open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
        for start, end in re.findall(r"^(\w+)-(\w+) rw-p \S+ \S+ 0 ", maps, re.M):
            for at in range(int(start, 16), int(end, 16), 1 << 24):
                memory.seek(at)
                piece = memory.read(min((1 << 24) + len(value), int(end, 16) - at))
                for found in re.finditer(value, piece):
                    memory.seek(at + found.start())
                    memory.write(bytes([value[0] ^ 1]))
    node.resume()


def test_a_diverged_node_raises_corrupt_until_it_is_repaired(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    # A value changes in the memory of node 3, so a comparison fails only there. While the link `gate`
    # exists, the node cannot finish writing the snapshot that repairs it.
    cluster = lib.Cluster(workspace)
    gate = pathlib.Path(workspace.path, "gate")
    cluster.nodes[1].start(wait=False)
    cluster.nodes[2].start(wait=False)
    cluster.leader()
    with fake_host(workspace, FAKE_GATE=str(gate)):
        cluster.nodes[3].start(wait=False)
    cluster.nodes[3].wait_log(r"dtd.* ready")
    gateways = etcd_lib.gateways_of(workspace, cluster)
    sound, diverged = gateways[1], gateways[3]
    value = secrets.token_hex(16)
    cluster.ctl("put", "damaged", value)
    cluster.settle()
    gate.symlink_to("snapshot")
    damage_memory(cluster.nodes[3], value.encode())
    cluster.ctl("txn", "-", stdin=f"if value damaged = {value}\nthen put intact 1".encode())

    expect_alarms(diverged, ["3 CORRUPT"])
    expect(diverged.url + "/health", (503, '{"health":"false","reason":"ALARM CORRUPT"}'))
    expect(diverged.url + "/health?exclude=CORRUPT", HEALTHY)
    status, body = fetch(diverged.url + "/readyz")
    check(status == 503 and "[-]data_corruption failed: alarm activated: CORRUPT" in body, body)
    expect_metric(diverged, 'dtetcd_alarm{alarm="CORRUPT"}', lambda value: value == 1)
    errors = diverged.call("/v3/maintenance/status", {})["errors"]
    check("memberID:3 alarm:CORRUPT " in errors, errors)
    check_equal(alarms(sound), [], "alarms of another node's gateway")
    until(lambda: put(diverged, "k")[0] == 200, "the alarm blocks no write", period_s=0.05)

    gate.unlink()
    expect_alarms(diverged, [])
    expect(diverged.url + "/readyz", (200, "ok\n"))


def test_the_reason_for_a_refusal_is_logged_once(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint, "dtetcd").start()
    node.ctl("group", "set", "1", "read-only=yes")
    check(put(gateway, "k")[0] != 200, "the write is refused")
    until(lambda: "KV/Put: the group is read-only\n" in gateway.log(), "the reason is logged once")


if __name__ == "__main__":
    lib.main(globals())
