"""What operators run around the gateway: probes, metrics, alarms and the member list."""

from __future__ import annotations

import contextlib
import http.client
import json
import re
import shutil
import socket
import urllib.error
import urllib.parse
import urllib.request

import etcd_lib
import lib
from etcd_lib import Gateway
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from http_lib import (
    DIRECT,
    HEALTHY,
    MANUAL,
    alarms,
    client_urls,
    encode,
    expect,
    expect_metric,
    fetch,
    put,
    samples,
)


def expect_urls(gateway, wanted: dict[int, list[str]]) -> None:
    until(lambda: client_urls(gateway) == wanted, f"the members are {wanted}", period_s=0.05)


def test_probes_answer_as_those_of_etcd(workspace: Workspace) -> None:
    url = Gateway(workspace, workspace.node().endpoint).start().url
    checks = ["data_corruption", "serializable_read", "linearizable_read", "non_learner", "auth"]
    lines = [f"[+]{name} ok\n" for name in checks]
    for path, body in {
        "/livez": "ok\n",
        "/readyz": "ok\n",
        "/livez?verbose": lines[1] + "ok\n",
        "/readyz?verbose=1": "".join(lines) + "ok\n",
        "/readyz?exclude=data%5Fcorruption&verbose&exclude=non_learner&exclude=%": (
            lines[1] + lines[2] + lines[4] + "ok\n"
        ),
        "/livez/serializable_read": "ok\n",
        "/livez?exclude=serializable_read": "ok\n",
        **{f"/readyz/{name}?verbose": line + "ok\n" for name, line in zip(checks, lines)},
    }.items():
        expect(url + path, (200, body))
    check_equal(fetch(url + "/livez/linearizable_read")[0], 404)
    check_equal(fetch(url + "/readyz", {})[0], 405)


def test_a_gateway_outlives_its_node_and_reports_a_lost_quorum(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace).start()
    gateways = {
        number: Gateway(workspace, cluster.service[number], f"dtetcd{number}").start()
        for number in cluster.nodes
    }
    everyone = {number: [gateway.url] for number, gateway in gateways.items()}
    for gateway in gateways.values():
        expect_urls(gateway, everyone)
    check_equal(client_urls(gateways[1], linearizable=True), everyone)

    first = cluster.leader()
    second, third = (number for number in cluster.nodes if number != first)
    orphan = gateways[first]
    trips = f'etcd_network_peer_round_trip_time_seconds_count{{To="{second}"}}'
    expect_metric(orphan, trips, lambda count: count > 0)
    expect_metric(orphan, "etcd_server_is_leader", lambda value: value == 1)
    changes = samples(orphan)["etcd_server_leader_changes_seen_total"]

    def term(gateway) -> int:
        request = {"key": encode("a"), "serializable": True}
        status, body = fetch(gateway.url + "/v3/kv/range", request)
        return int(json.loads(body)["header"].get("raft_term", 0)) if status == 200 else 0

    old_term = int(orphan.call("/v3/maintenance/status", {})["raftTerm"])
    cluster.nodes[first].kill()
    until(
        lambda: min(map(term, gateways.values())) > old_term,
        "all gateways show the new term, without a write or a call of Status",
        period_s=0.1,
    )
    expect_metric(orphan, "dtetcd_node_up", lambda value: value == 0)
    expect_metric(orphan, "etcd_server_leader_changes_seen_total", lambda count: count > changes)
    expect(orphan.url + "/readyz", (200, "ok\n"))
    status = orphan.call("/v3/maintenance/status", {})
    check_equal(int(status["header"]["member_id"]), first)
    check("own node does not serve" in status["errors"][-1], status)
    check(samples(orphan)[f'etcd_network_peer_sent_failures_total{{To="{first}"}}'] > 0, "pings")

    cluster.nodes[second].kill()
    last = gateways[third]
    expect_metric(last, "etcd_server_has_leader", lambda value: value == 0)
    expect(last.url + "/health", (503, '{"health":"false","reason":"RAFT NO LEADER"}'))
    status, body = fetch(last.url + "/readyz")
    check(status == 503 and "[-]linearizable_read failed: etcdserver: no leader\n" in body, body)
    expect(last.url + "/health?serializable=true", HEALTHY)
    expect(last.url + "/livez", (200, "ok\n"))
    expect(last.url + "/readyz?exclude=linearizable_read", (200, "ok\n"))
    check_equal(client_urls(last), everyone)
    listing = last.url + "/v3/cluster/member/list"
    check_equal(fetch(listing, {"linearizable": True}, **{"Grpc-Timeout": "300m"})[0], 504)

    cluster.nodes[third].kill()
    check_equal(fetch(last.url + "/livez")[0], 503)


def test_probes_need_no_permission_on_the_keys(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    key = guarded.add("gateway", "read etcd-auth")
    flags = ("--key", key, "--advertise", "http://db1.invalid:2379")
    gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", *flags).start()
    check_equal(fetch(gateway.url + "/v3/kv/range", {"key": encode("a")})[0], 403)
    expect(gateway.url + "/livez", (200, "ok\n"))
    expect(gateway.url + "/readyz", (200, "ok\n"))
    expect_metric(gateway, "etcd_server_has_leader", lambda value: value == 1)
    until(lambda: "cannot list this one as a member" in gateway.log(), "the log says what is lost")
    guarded.admin("access", "revoke", "gateway", "read", "etcd-auth")
    until(lambda: "etcd_mvcc_db_total_size_in_bytes" not in samples(gateway), "no size is made up")
    expect(gateway.url + "/livez", (200, "ok\n"))

    key = guarded.add("narrow", "all etcd", "read etcd-auth")
    narrow = Gateway(workspace, guarded.cluster.endpoints, "narrow", "--key", key).start()
    expect_urls(narrow, {1: [narrow.url]})


def test_the_metrics_port_serves_no_keys(workspace: Workspace) -> None:
    address = f"127.0.0.1:{lib.free_ports(1)[0]}"
    url = f"http://{address}"
    flags = ("--listen-metrics", url)
    gateway = Gateway(workspace, workspace.node().endpoint, "dtetcd", *flags).start()
    for path in ("/health", "/livez", "/readyz", "/metrics"):
        until(lambda path=path: fetch(url + path)[0] == 200, f"{path} is served")
    check_equal(fetch(url + "/v3/kv/put", {"key": encode("a")})[0], 404)
    ran = lib.run([etcd_lib.need("etcdctl"), "--endpoints", address, "put", "a", "1"], code=None)
    check("serves only probes and metrics" in ran.err, ran)
    check("kvs" not in gateway.call("/v3/kv/range", {"key": encode("a")}), "nothing was written")
    wrong = [etcd_lib.program(workspace), "--listen", "127.0.0.1:*", "--listen-metrics", "ftp://x"]
    check("listen-metrics: ftp://x" in lib.run(wrong, code=2).err, "the error names the setting")


def test_metrics_are_measured_and_are_those_of_the_manual(workspace: Workspace) -> None:
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint).start()
    node.ctl("quota", "set", "etcd", "--bytes", "1MiB")
    expect(gateway.url + "/readyz", (200, "ok\n"))
    expect_metric(gateway, "etcd_server_quota_backend_bytes", lambda value: value == 1 << 20)
    before = samples(gateway)
    gateway.ctl("put", "k", "x" * 5000)
    gateway.ctl("get", "k")
    after = samples(gateway)
    method = '{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}'
    for name, least in {
        "etcd_mvcc_db_total_size_in_bytes": 5001,
        "etcd_network_client_grpc_received_bytes_total": 5001,
        "etcd_network_client_grpc_sent_bytes_total": 5001,
        "etcd_disk_wal_fsync_duration_seconds_count": 1,
        'etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"}': 1,
        "etcd_disk_backend_commit_duration_seconds_count": 1,
        "etcd_server_proposals_committed_total": 1,
        "etcd_server_proposals_applied_total": 1,
        "grpc_server_handling_seconds_count" + method: 1,
        "grpc_server_msg_received_total" + method: 1,
        "grpc_server_msg_sent_total" + method: 1,
    }.items():
        check(after[name] - before.get(name, 0) >= least, f"{name} has grown to {after[name]}")

    served = set(re.findall(r"^# HELP (\S+) \S", fetch(gateway.url + "/metrics")[1], re.M))
    with open(MANUAL, encoding="utf-8") as file:
        rows = re.findall(r"^\| (`(?:dtetcd|etcd|grpc|process)_.*?) \|", file.read(), re.M)
    described = set(re.findall(r"`(\w+)`", " ".join(rows)))
    check_equal(served | {"etcd_network_peer_round_trip_time_seconds"}, described)


def test_a_full_quota_raises_nospace_until_there_is_space(workspace: Workspace) -> None:
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint).start()
    other = Gateway(workspace, node.endpoint, "other").start()
    node.ctl("quota", "set", "etcd", "--bytes", "10000")
    check_equal(put(gateway, "a", "x" * 300)[0], 200)
    check_equal(put(gateway, "b", "x" * 20000)[0], 429)
    check_equal(alarms(gateway), [], "alarms after an oversized write to an almost empty quota")
    check_equal(fetch(gateway.url + "/health"), HEALTHY)
    until(lambda: "the quota of etcd" in gateway.log(), "the log names the quota")

    check_equal(put(gateway, "a", "x" * 9200)[0], 200)
    check_equal(alarms(gateway), [])
    for _ in range(3):
        status, body = put(gateway, "b", "x" * 6000)
        check(status == 429 and "mvcc: database space exceeded" in body, body)
    check_equal(alarms(gateway), ["1 NOSPACE"])
    status = gateway.call("/v3/maintenance/status", {})
    check_equal((status["errors"], status["dbSizeQuota"]), (["memberID:1 alarm:NOSPACE "], "10000"))
    expect(gateway.url + "/health", (503, '{"health":"false","reason":"ALARM NOSPACE"}'))
    expect(gateway.url + "/health?exclude=NOSPACE", HEALTHY)
    expect(gateway.url + "/readyz", (200, "ok\n"))
    expect_metric(gateway, 'dtetcd_alarm{alarm="NOSPACE"}', lambda value: value == 1)

    gateway.call("/v3/maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"})
    check_equal(alarms(gateway), [])
    until(lambda: "NOSPACE has ended" in gateway.log(), "the end is logged")
    check_equal(gateway.log().count("alarm NOSPACE: "), 1, "warnings for three refusals")

    check_equal(put(gateway, "b", "x" * 6000)[0], 429)
    check_equal(alarms(gateway), ["1 NOSPACE"])
    gateway.call("/v3/kv/deleterange", {"key": encode("a")})
    check_equal(alarms(gateway), [], "alarms after a delete")

    check_equal(put(gateway, "a", "x" * 9990)[0], 200)
    check_equal(alarms(other), ["1 NOSPACE"], "alarms of a gateway that has seen no refusal")
    node.ctl("quota", "rm", "etcd")
    check_equal(alarms(other), [])
    node.ctl("quota", "set", ".", "--bytes", "5000")
    check_equal(alarms(other), ["1 NOSPACE"], "alarms under a quota above the root")


def test_gateways_list_each_other_without_writing_steadily(workspace: Workspace) -> None:
    node = lib.Cluster(workspace).start().nodes[1]
    public, others = "http://db1.invalid:2379", {2: [], 3: []}
    near = Gateway(workspace, node.endpoint, "near").start()
    far = Gateway(workspace, node.endpoint, "far", "--advertise", public).start()
    expect_urls(near, {1: sorted([near.url, public]), **others})
    everything = {"key": encode("\0"), "range_end": encode("\0")}
    check("kvs" not in near.call("/v3/kv/range", everything), "the entries are not etcd keys")

    def entries() -> dict[int, dict]:
        listed = node.ctl("ls", "-lv", "-o", "json", "etcd-members").records()
        return {entry["modify_index"]: entry for entry in listed}

    until(lambda: len(entries()) == 3, "there are two running gateways and a permanent entry")
    check_equal(client_urls(far)[1], [public], "loopback is of no use there")
    before = entries()
    (own,) = (entry for entry in before.values() if entry["value"]["text"] == near.url)
    node.ctl("session", "close", own["owner_session_id"])
    until(lambda: len(entries()) == 3, "the entry is written again after its session has ended")
    check_equal(len(set(before) & set(entries())), 2, "entries that were not written again")

    assert near.process
    third = Gateway(workspace, node.endpoint, "third").start()
    expect_urls(third, {1: sorted([near.url, third.url, public]), **others})
    near.process.terminate()
    expect_urls(third, {1: sorted([third.url, public]), **others})


def test_a_gateway_whose_node_is_demoted_and_removed(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace).start()
    leader = cluster.leader()
    own = next(number for number in cluster.nodes if number != leader)
    gateway = Gateway(workspace, cluster.service[own]).start()
    cluster.ctl("member", "demote", str(own))
    expect(
        gateway.url + "/readyz/non_learner",
        (503, "[-]non_learner failed: not supported for learner\n\n"),
    )
    expect_metric(gateway, "etcd_server_is_learner", lambda value: value == 1)
    check(gateway.call("/v3/maintenance/status", {}).get("isLearner"), "the status says so too")

    cluster.ctl("member", "remove", str(own))

    def has_moved() -> bool:
        urls = client_urls(gateway)
        return own not in urls and sorted(urls.values()) == [[], [gateway.url]]

    until(has_moved, "the gateway is listed under another member", period_s=0.05)
    expect(gateway.url + "/readyz", (200, "ok\n"))
    check_equal(put(gateway, "a")[0], 200)


def test_a_gateway_on_all_addresses_gives_one_that_works(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint)
    gateway.flags = ("--listen", f"http://0.0.0.0:{gateway.port}", "--insecure", "yes")
    gateway.start()
    (url,) = until(lambda: client_urls(gateway).get(1), "the gateway is listed")
    host = urllib.parse.urlsplit(url).hostname
    check(host != "0.0.0.0", url)
    with socket.socket() as probe:
        probe.bind((socket.inet_ntoa(socket.inet_aton(host)), 0))  # It is this machine's address.
    expect(url + "/health", HEALTHY)


def test_a_gateway_follows_a_cluster_that_was_created_again(workspace: Workspace) -> None:
    node = workspace.node(cluster_id=7)  # The same id makes the new cluster harder to recognize.
    gateway = Gateway(workspace, node.endpoint)
    gateway.flags = ("--advertise", gateway.url)
    gateway.start()
    for number in range(50):
        old = json.loads(put(gateway, "a", str(number))[1])["header"]["revision"]
    expect(gateway.url + "/health", HEALTHY)
    node.restart()
    expect(gateway.url + "/health", HEALTHY)
    check("created again" not in gateway.log(), "a restart is not a new cluster")

    lease = gateway.lines("lease", "grant", "100")[0].split()[1]
    for command in (("lease", "keep-alive", lease), ("lock", "l"), ("lock", "l")):
        gateway.ctl_start(*command)
    until(lambda: gateway.calls("started", "Watch") > 0, "streams are open when the cluster goes")
    request = json.dumps({"create_request": {"key": encode("a")}}).encode()
    watch = DIRECT.open(f"{gateway.url}/v3/watch", request, timeout=30)
    check(b'"created":true' in watch.readline(), "the watch is created")

    node.kill()
    shutil.rmtree(node.data_dir)
    node.start()
    until(lambda: gateway.log().count("serves at") == 2, "the gateway starts again")
    with watch, contextlib.suppress(ConnectionError, http.client.IncompleteRead):
        watch.read()  # It times out unless the gateway has ended the watch.
    expect(gateway.url + "/health", HEALTHY)
    header = gateway.call("/v3/lease/leases", {})["header"]
    check(int(header.get("revision", 0)) < int(old), f"no revision of the old cluster: {header}")
    check_equal(put(gateway, "b")[0], 200)
    until(
        lambda: gateway.url in node.ctl("ls", "-v", "etcd-members", code=None).text, "it is listed"
    )


if __name__ == "__main__":
    lib.main(globals())
