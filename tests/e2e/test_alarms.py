"""monitoring/: alarms that ring when they should and only then, and a dashboard that finds what it asks for."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from typing import Any, NamedTuple

import lib
from lib import Cluster, Workspace, check, check_equal, until
from helpers.http_api import Api
from helpers.monitoring import metrics, page

RULES = os.path.join(lib.ROOT, "monitoring/alerts.yml")
DASHBOARD = os.path.join(lib.ROOT, "monitoring/dashboard.json")
MANUAL = os.path.join(lib.ROOT, "docs/operate/MONITORING.md")


class Prometheus:
    """One that reads some nodes' metrics five times a second, and has the alarms."""

    def __init__(self, workspace: Workspace, nodes: list[lib.Node]) -> None:
        targets = [node.wait_log(r"metrics at http://(\S+)/metrics").group(1) for node in nodes]
        config = workspace.file(
            "prometheus.yml",
            json.dumps(
                {
                    "global": {
                        "scrape_interval": "200ms",
                        "scrape_timeout": "200ms",
                        "evaluation_interval": "200ms",
                    },
                    "rule_files": [RULES],
                    "scrape_configs": [
                        {"job_name": "dongting", "static_configs": [{"targets": targets}]}
                    ],
                }
            ).encode(),
        )
        self.address = f"127.0.0.1:{lib.free_ports(1)[0]}"
        with open(os.path.join(workspace.path, "prometheus.log"), "wb") as log:
            # pylint: disable=consider-using-with
            self.process = subprocess.Popen(
                [
                    "prometheus",
                    f"--config.file={config}",
                    f"--web.listen-address={self.address}",
                    f"--storage.tsdb.path={workspace.directory('prometheus')}",
                ],
                stdout=log,
                stderr=log,
            )
        workspace.processes.append(self.process)
        until(lambda: self.count("up == 1") == len(nodes), "all nodes are watched")

    def ask(self, path: str, **query: str) -> Any:
        """What it answers; None: nobody does yet."""
        try:
            with urllib.request.urlopen(
                f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(query)}", timeout=10
            ) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            if error.code == 503:  # it begins
                return None
            raise lib.Failure(f"{path} {query}: {error.read().decode()}") from error
        except OSError:
            return None

    def count(self, expression: str) -> int:
        """How many series an expression has now; -1: nobody answers yet."""
        data = self.ask("query", query=expression)
        return -1 if data is None else len(data["result"])

    def alarms(self) -> dict[str, str]:
        """How each alarm is: inactive, pending (it rings if this lasts) or firing."""
        data = self.ask("rules")
        return (
            {rule["name"]: rule["state"] for group in data["groups"] for rule in group["rules"]}
            if data
            else {}
        )

    def await_alarm(self, name: str) -> None:
        until(
            lambda: self.alarms().get(name) in ("pending", "firing"),
            f"{name}, while there are {self.alarms()}",
        )


def test_alarms_ring_on_a_real_cluster(workspace: Workspace) -> None:
    if not shutil.which("prometheus"):
        raise lib.Skipped("there is no prometheus to ask")
    cluster = Cluster(workspace, metrics="tcp://127.0.0.1:*")
    small = workspace.directory("node3")
    lib.mount_small(small, 32)
    try:
        cluster.start()
        cluster.ctl("put", "key", "value")
        cluster.ctl("transfer-leader", "1", code=None)
        monitor = Prometheus(workspace, list(cluster.nodes.values()))
        until(lambda: "inactive" in monitor.alarms().values(), "alarms are looked at")
        check_equal(
            [name for name, state in monitor.alarms().items() if state == "firing"],
            [],
            "alarms though all is well",
        )

        with open(os.path.join(small, "filler"), "wb", buffering=0) as filler:
            try:
                while True:
                    filler.write(bytes(65536))
            except OSError:
                pass
        for _ in range(20):  # a busy machine takes a while for so many writes, and may lose some
            lib.run(
                [
                    workspace.program("dtkv/bench/dtbench"),
                    "--endpoint",
                    cluster.endpoints,
                    "--op",
                    "put",
                    "--value-size",
                    "1000",
                    "--key-count",
                    "1000",
                    "--duration",
                    "3",
                    "--warmup",
                    "0",
                    "--max-pending",
                    "500",
                ],
                code=None,
            )
            if monitor.count("dongting_group_member_behind_entries > 10000") > 0:
                break
        for name in ("DongtingDiskBad", "DongtingDiskFillsUp", "DongtingMemberBehind"):
            monitor.await_alarm(name)
        cluster.nodes[3].kill()
        monitor.await_alarm("DongtingNodeDown")
        monitor.await_alarm("DongtingMemberBehind")  # who is down is no less behind
        monitor.await_alarm("DongtingNoFailureTolerated")
        monitor.await_alarm("DongtingClusterNodesDown")
        cluster.nodes[2].kill()
        monitor.await_alarm("DongtingNotReady")
        monitor.await_alarm("DongtingNoReconciler")
    finally:
        for node in cluster.nodes.values():
            if node.process:
                node.kill()
        subprocess.run(["umount", "-l", small], check=False)


class Sample(NamedTuple):
    name: str
    labels: str  # with those that Prometheus adds
    value: str


def samples_of(cluster: Cluster) -> list[Sample]:
    """What Prometheus would have of it."""
    found = []
    for number, node in cluster.nodes.items():
        of_node = f'instance="db{number}",job="dongting"'
        found.append(Sample("up", of_node, "1"))
        for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", page(node), re.M):
            found.append(Sample(name, f"{labels},{of_node}" if labels else of_node, value))
    return found


def start_healthy(cluster: Cluster) -> None:
    """Start a cluster that has a reconciler, a topic, and a backup that node 1 has taken."""
    cluster.nodes[1].settings["backup_dir"] = cluster.workspace.directory("scheduled")
    for node in cluster.nodes.values():
        node.settings.update(console="tcp://127.0.0.1:*", metrics_topic_series="20")
    cluster.start()
    cluster.nodes[1].wait_log(r"the backup \S+ is complete")
    until(
        lambda: any(
            metrics(node).get("cluster_failures_tolerated") == 1 for node in cluster.nodes.values()
        ),
        "the cluster is healthy",
        period_s=0.1,
    )
    Api(cluster.nodes[1]).fill("jobs", 1, reader=0)
    Api(cluster.nodes[1])(201, "PUT queues/jobs/workers", {"from": "end"})


# What changes for an alarm to ring: metrics, a part of their labels, and what they become. Of counters
# how much they grow in a minute.
CHANGES: dict[str, list[tuple[str, str, str]]] = {
    "DongtingNodeDown": [("up", 'instance="db2"', "0")],
    "DongtingNotReady": [("dongting_ready", 'instance="db2"', "0")],
    "DongtingNobodyLeads": [("dongting_group_leader", "", "0")],
    "DongtingGroupsUnavailable": [("dongting_cluster_groups_unavailable", "", "1")],
    "DongtingNoFailureTolerated": [
        ("dongting_cluster_groups_degraded", "", "1"),
        ("dongting_cluster_failures_tolerated", "", "0"),
    ],
    "DongtingGroupsDegraded": [("dongting_cluster_groups_degraded", "", "1")],
    "DongtingClusterNodesDown": [("dongting_cluster_nodes_down", "", "1")],
    "DongtingZoneRisk": [("dongting_cluster_groups_at_zone_risk", "", "1")],
    "DongtingNoReconciler": [
        ("dongting_cluster_has_reconciler", "", "0"),
        ("dongting_cluster_health_known", "", "0"),
    ],
    "DongtingHealthUnknown": [("dongting_cluster_health_known", "", "0")],
    "DongtingPlanFailed": [("dongting_cluster_plan_failed_timestamp_seconds", "", "1")],
    "DongtingPlanStuck": [("dongting_cluster_plans_running", "", "1")],
    "DongtingBackupFails": [("dongting_scheduled_backup_failing", "", "1")],
    "DongtingLeaderChanges": [("dongting_group_leader_changes_total", "", "+1")],
    "DongtingRequestsSlow": [
        ("dongting_request_duration_seconds_bucket", f'operation="put",le="{le}"', "+60")
        for le in ("2.5", "5", "10", "+Inf")
    ],
    "DongtingRequestsRefused": [("dongting_requests_busy_total", 'instance="db1"', "+120")],
    # Any node may lead, and a leader reports only the other members.
    "DongtingMemberBehind": [("dongting_group_member_behind_entries", 'member="', "10001")],
    "DongtingDiskBad": [("dongting_group_disk_ok", 'instance="db3"', "0")],
    "DongtingDiskFillsUp": [("dongting_disk_free_bytes", 'instance="db3"', "4096")],
    "DongtingDiskSlow": [
        ("dongting_log_write_duration_seconds_sum", "", "+1"),
        ("dongting_log_write_duration_seconds_count", "", "+50"),
    ],
    "DongtingMemoryFillsUp": [
        ("dongting_memory_max_bytes", "", "100"),
        ("dongting_memory_bytes", "", "81"),
    ],
    "DongtingQuotaNear": [("dongting_group_quotas_near", "", "1")],
    "DongtingTransactionInDoubt": [("dongting_group_holds_in_doubt", "", "1")],
    "DongtingTransactionBroken": [("dongting_group_broken_promises_total", "", "1")],
    "DongtingWatchersBehind": [("dongting_group_watch_lag", 'instance="db2"', "20000")],
    "DongtingBackupOld": [
        ("dongting_group_backup_timestamp_seconds", "", "1"),
        ("dongting_cluster_backup_timestamp_seconds", "", "1"),
    ],
    "DongtingRepaired": [("dongting_group_repairs_total", 'instance="db2"', "+1")],
    "DongtingMessagesDamaged": [("dongting_group_topic_damaged_files", 'instance="db2"', "1")],
    "DongtingMessagesRepaired": [("dongting_group_topic_repaired_blocks_total", "", "+1")],
    "DongtingPublishesRefused": [("dongting_group_topic_low_disk_node", "", "3")],
    "DongtingConsumerOvertaken": [("dongting_topic_consumer_lag_messages", "reader", "2")],
    "DongtingDeadLetters": [("dongting_group_queue_dead_letters", "", "1")],
    "DongtingQueueMissedMessages": [("dongting_group_queue_missed_messages", "", "+1")],
    "DongtingQueueBlocked": [("dongting_queue_blocked", "", "3")],
    "DongtingQueueStalled": [("dongting_topic_consumer_lag_messages", "workers", "2")],
    "DongtingFeedReloaded": [("dongting_group_topic_feed_reloads_total", "", "+1")],
    "DongtingFeedStopped": [("dongting_group_topic_feeds_stopped", "", "1")],
    "DongtingTimersHeld": [("dongting_group_topic_timers_held", "", "1")],
    "DongtingSchedulesWait": [("dongting_group_topic_schedule_waits_total", "", "+1")],
    "DongtingNodeCannotWrite": [("dongting_group_writes_ok", 'instance="db3"', "0")],
    "DongtingHistoryShort": [
        ("dongting_group_history_full", "", "1"),
        ("dongting_group_history_saved", "", "1"),
        ("dongting_group_history_age_seconds", "", "6"),
    ],
    "DongtingTopicsLeftOut": [("dongting_topic_series_complete", 'instance="db2"', "0")],
    "DongtingClocksDiffer": [("dongting_group_clocks_ok", "", "0")],
    "DongtingClockJumped": [("dongting_clock_jump_seconds", 'instance="db1"', "3600")],
    "DongtingRefusedConnections": [("dongting_connections_refused_total", 'at="clients"', "+120")],
    "DongtingInsecure": [("dongting_insecure", 'instance="db1"', "1")],
    "DongtingSnapshotRejected": [("dongting_snapshot_alarms", 'instance="db1"', "1")],
    "DongtingSettingAlarm": [("dongting_setting_alarms", 'instance="db1"', "1")],
    "DongtingOriginConflict": [("dongting_group_origin_conflict", 'instance="db1"', "2")],
    "DongtingRulesStale": [("dongting_rules_stale", 'instance="db1"', "1")],
    "DongtingAuditFails": [("dongting_audit_failing", 'instance="db1"', "1")],
    "DongtingLogLinesLost": [("dongting_log_lines_lost_total", 'instance="db1"', "+1")],
}


def series(
    samples: list[Sample], changes: list[tuple[str, str, str]], steps: int
) -> list[dict[str, str]]:
    """The samples over some time, with changes."""
    left = set(changes)
    found = []
    for sample in samples:
        value, more = sample.value, "0"
        for change in changes:
            if sample.name == change[0] and change[1] in sample.labels:
                left.discard(change)
                value, more = (value, change[2][1:]) if change[2][0] == "+" else (change[2], "0")
        number = f"{float(value):f}"  # no exponents
        found.append(
            {"series": f"{sample.name}{{{sample.labels}}}", "values": f"{number}+{more}x{steps}"}
        )
    check_equal(left, set(), "changes of what the cluster does not tell")
    return found


def test_each_alarm_rings_for_its_own_reason_alone(workspace: Workspace) -> None:
    if not shutil.which("promtool"):
        raise lib.Skipped("there is no promtool to ask")
    cluster = Cluster(workspace, metrics="tcp://127.0.0.1:*")
    for node in cluster.nodes.values():
        node.settings["audit_file"] = os.path.join(workspace.path, node.name + ".audit")
    start_healthy(cluster)
    cluster.ctl("put", "k", "v")
    cluster.ctl("snapshot", "save", os.path.join(workspace.path, "backup"))
    samples = [
        sample
        for sample in samples_of(cluster)
        if not re.search(r"_bucket$", sample.name) or "request" in sample.name
    ]

    def judge(changes: dict[str, list[tuple[str, str, str]]], interval: str, steps: int) -> None:
        tests = [
            {
                "interval": interval,
                "input_series": series(samples, change, steps),
                "promql_expr_test": [
                    {
                        "expr": 'count by (alertname) (ALERTS{alertstate="firing"}) > bool 0',
                        "eval_time": f"{steps}{interval[1:]}",
                        "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1}]
                        if change
                        else [],
                    }
                ],
            }
            for name, change in changes.items()
        ]
        file = workspace.file(
            f"rules{interval}.yml",
            json.dumps({"rule_files": [RULES], "evaluation_interval": interval, "tests": tests}),
        )
        ran = lib.run(["promtool", "test", "rules", file], code=None)
        check(ran.code == 0, (ran.text + ran.err)[:5000])

    minutes = {name: change for name, change in CHANGES.items() if name != "DongtingBackupOld"}
    judge({"none, while all is well": [], **minutes}, "1m", 30)
    judge({"DongtingBackupOld": CHANGES["DongtingBackupOld"]}, "1h", 200)  # time begins at 0 there


def test_alarms_that_depend_on_history(workspace: Workspace) -> None:
    """Each case has a value for each step from time 0, and "_" where a node does not report."""
    if not shutil.which("promtool"):
        raise lib.Skipped("there is no promtool to ask")

    def judge(
        alarm: str, step: str, end: str, cases: dict[str, tuple[bool, dict[str, str]]]
    ) -> None:
        tests = [
            {
                "name": name,
                "interval": step,
                "input_series": [
                    {"series": f"dongting_{k}", "values": v} for k, v in given.items()
                ],
                "promql_expr_test": [
                    {
                        "expr": f'count(ALERTS{{alertstate="firing",alertname="{alarm}"}})',
                        "eval_time": end,
                        "exp_samples": [{"labels": "{}", "value": 1}] if fires else [],
                    }
                ],
            }
            for name, (fires, given) in cases.items()
        ]
        unit = {"rule_files": [RULES], "evaluation_interval": step, "tests": tests}
        file = workspace.file(alarm + ".yml", json.dumps(unit))
        ran = lib.run(["promtool", "test", "rules", file], code=None)
        check(ran.code == 0, (ran.text + ran.err)[:5000])

    day = 86400
    group = 'group_up{group="1",instance="a"}'
    own = 'group_backup_timestamp_seconds{group="1",instance="a"}'
    created = 'cluster_created_timestamp_seconds{instance="%s"}'
    complete = 'cluster_backup_timestamp_seconds{instance="%s"}'
    never = {group: "1x240", created % "a": "1x240", complete % "a": "0x240"}
    recent = f"_x120 {5 * day}x120"
    judge(
        "DongtingBackupOld",
        "1h",
        "240h",
        {
            "never backed up": (True, never),
            "a new node joins": (True, {**never, created % "b": recent}),
            "a young cluster": (False, {**never, created % "a": recent}),
            "another node took it": (False, {**never, complete % "b": recent}),
            "that node is down": (False, {**never, complete % "b": f"_x120 {5 * day}x115"}),
            "a restart after a snapshot": (False, {**never, own: f"_x120 {5 * day}x2"}),
            "an old snapshot": (False, {**never, own: "1x240", complete % "b": recent}),
            "a clock in the future": (True, {**never, complete % "b": f"{400 * day}x240"}),
            "a node of 0.2.0": (True, {group: "1x240", own: "1x240"}),
            "a removed group": (False, {group: "1x20", own: "1x20"}),
        },
    )
    running, done = 'cluster_plans_running{instance="%s"}', 'cluster_plan_steps_done{instance="%s"}'
    moved = {running % "a": "1x20", done % "a": "3x20"}
    judge(
        "DongtingPlanStuck",
        "1m",
        "40m",
        {
            "slow progress": (False, {running % "a": "1x40", done % "a": "3x20 4x20"}),
            "a new reconciler": (
                True,
                {**moved, running % "b": "_x22 1x20", done % "b": "_x22 3x20"},
            ),
        },
    )

    def history(age: int, full: int, saved: int) -> dict[str, str]:
        given = {"age_seconds": age, "full": full, "saved": saved}
        return {f'group_history_{k}{{group="1",instance="a"}}': f"{v}x5" for k, v in given.items()}

    shortages = {
        "the limit drops young changes": (True, history(6, 1, 1)),
        "the limit drops old changes": (False, history(3600, 1, 1)),
        "a compaction or a leader's snapshot": (False, history(6, 0, 1)),
        "a group with the default limit": (False, history(6, 1, 0)),
    }
    judge("DongtingHistoryShort", "1m", "5m", shortages)

    def queue(instance: str = "a", **given: str) -> dict[str, str]:
        labels = f'{{group="1",topic="t",consumer="q",instance="{instance}"}}'
        names = {"lag": "topic_consumer_lag_messages", "done": "queue_acknowledged_total"}
        return {names.get(name, f"queue_{name}") + labels: each for name, each in given.items()}

    before = queue(lag="5x20 stale", done="7x20 stale")
    stalls = {
        "slow progress": (False, queue(lag="5x40", done="7x20 8x20")),
        "work after a quiet time": (False, queue(lag="0x30 5x10", done="7x40")),
        "paused": (False, queue(lag="5x40", done="7x40", blocked="1x40")),
        "removed": (False, before),
        "a new leader": (True, before | queue("b", lag="_x22 5x20", done="_x22 7x20")),
        "progress in between": (False, before | queue("b", lag="_x22 5x20", done="_x22 8x20")),
    }
    judge("DongtingQueueStalled", "1m", "40m", stalls)
    before = queue(missed_total="3x20 stale")
    losses = {
        "an old loss": (False, before | queue("b", missed_total="_x22 3x20")),
        "during an election": (True, before | queue("b", missed_total="_x22 4x20")),
        "added again": (False, queue(missed_total="3x20 0x20")),
    }
    judge("DongtingQueueMissedMessages", "1m", "40m", losses)
    both = queue(dead_letters="1x10") | {'group_queue_dead_letters{group="1"}': "1x10"}
    judge("DongtingDeadLetters", "1m", "10m", {"one alert for both series": (True, both)})
    judge("DongtingQueueBlocked", "1m", "10m", {"at max-open": (False, queue(blocked="2x10"))})


def test_the_manual_tells_of_each_alarm(workspace: Workspace) -> None:
    del workspace
    with open(RULES, encoding="utf-8") as file:
        alarms = re.findall(r"- alert: (\w+)", file.read())
    with open(MANUAL, encoding="utf-8") as file:
        told = re.findall(r"^\| `(Dongting\w+)` \|", file.read(), re.M)
    check_equal(sorted(told), sorted(alarms), "alarms that the manual tells of")
    check_equal(sorted(CHANGES), sorted(alarms), "alarms that are tested")


def test_the_dashboard_finds_what_it_asks_for(workspace: Workspace) -> None:
    cluster = Cluster(workspace, metrics="tcp://127.0.0.1:*")
    start_healthy(cluster)
    cluster.ctl("snapshot", "save", os.path.join(workspace.path, "backup"))
    found = {sample.name for sample in samples_of(cluster)}
    with open(DASHBOARD, encoding="utf-8") as file:
        panels = json.load(file)["panels"]
    queries = [target["expr"] for panel in panels for target in panel["targets"]]
    check(len(queries) > 20, "queries")
    for query in queries:
        names = set(re.findall(r"\bdongting_\w+", query))
        check(names and names <= found, f"{names - found} of {query}")
    if not shutil.which("promtool"):
        lib.leave_out("the form of the dashboard's queries", "there is no promtool to ask")
        return
    rules = [
        {"record": f"query:{i}", "expr": query.replace("$__rate_interval", "1m")}
        for i, query in enumerate(queries)
    ]
    lib.run(
        [
            "promtool",
            "check",
            "rules",
            workspace.file(
                "queries.yml", json.dumps({"groups": [{"name": "dashboard", "rules": rules}]})
            ),
        ]
    )


if __name__ == "__main__":
    lib.main(globals())
