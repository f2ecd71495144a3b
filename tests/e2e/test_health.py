"""A node that cannot write says so everywhere, and no command drops settings in silence."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import lib
from helpers.access import DENIED, Guarded
from helpers.http_api import PORT, Api
from lib import check, check_equal, until
from test_metrics import samples, where


def check_sick(node, group, problem):
    metric = f'dongting_group_writes_ok{{group="{group}"}}'
    until(lambda: samples(where(node)).get(metric) == 0, "the metric shows it", period_s=0.1)
    said = node.ctl("cluster", code=6).err
    check(re.search(f"cannot store all writes of .*{group}.*: {problem}", said), said)
    until(
        lambda: problem in [n["problem"] for n in Api(node)(200, "GET cluster/overview")["nodes"]],
        "the console shows it",
        period_s=0.1,
    )
    check(Api(node)(200, "GET cluster/overview")["health"]["verdict"] != "healthy", "the verdict")


def test_a_node_notices_that_its_files_are_gone(workspace):
    deleted, replaced, partly = (
        workspace.node(name, console=PORT, metrics=PORT, groups="1,2") for name in "abc"
    )
    shutil.rmtree(deleted.data_dir)
    os.rename(replaced.data_dir, replaced.data_dir + ".old")
    shutil.copytree(
        replaced.data_dir + ".old",
        replaced.data_dir,
        ignore=shutil.ignore_patterns("admin.sock", "reserve"),
    )
    shutil.rmtree(partly.data_dir + "/groups/2")
    for node in deleted, replaced, partly:
        node.wait_log("groups/2 in it, was deleted, moved or replaced")
        check(node.ctl("-t", "500ms", "--group", "2", "put", "k", "v", code=None).code, "a write")
    check_sick(partly, 2, "replica failed")
    partly.ctl("put", "k", "v")
    check(partly.ctl("group", "restart", "2", code=None).code, "it does not start empty")
    for node in deleted, replaced, partly:
        if node.alive():
            node.kill()


def test_a_node_outlives_its_start_folder_and_a_link_to_its_data(workspace):
    for name, way in ("relative", "../real"), ("linked", "link"):
        start, real = (Path(workspace.path, name, each) for each in ("start", "real"))
        start.mkdir(parents=True)
        real.mkdir()
        (start / "link").symlink_to(real)
        workspace.node_prefix = ["env", "-C", str(start)]
        paths = {key: f"{way}/{key}" for key in ("backup_dir", "audit_file", "pid_file")}
        node = workspace.node(name, start=False, metrics=PORT, backup_every="1s", **paths)
        node.data_dir = f"{way}/data"
        node.start()
        until((real / "backup_dir").exists, "the schedule has begun")
        shutil.rmtree(start)
        node.wait_log("is gone, but its files are still in use at .*/real/data;")

        node.ctl("group", "add", "2", "--voters", "1")
        node.ctl("topic", "add", "t")
        node.ctl("node", "set", "--keep", "log-level", "info")
        (real / "audit_file").rename(real / "audit_file.1")
        node.process.send_signal(signal.SIGHUP)
        until((real / "audit_file").exists, "the audit file is rotated")

        def backups(node=node):
            node.ctl("publish", "t", "message")
            return samples(where(node))["dongting_scheduled_backups_total"]

        goal = backups() + 4  # The node looks for its files meanwhile.
        until(lambda goal=goal: backups() >= goal, "backups continue", period_s=0.2)
        node.ctl("snapshot", "take")
        check("dongting_disk_free_bytes" in samples(where(node)), "the disk is measured")
        node.stop()
        check_equal([*real.glob("pid_file"), *real.glob("data/admin.sock")], [], "left behind")


def test_a_link_does_not_hide_that_data_is_gone(workspace):
    for name in "moved", "redirected":
        real = workspace.directory(name + "-real")
        node = workspace.node(name, start=False)
        os.symlink(real, node.data_dir)
        node.start()
        os.unlink(node.data_dir)
        if name == "moved":
            os.rename(real, real + ".old")
        else:
            os.symlink(workspace.directory("other"), node.data_dir)
        node.wait_log("was deleted, moved or replaced")
        if node.alive():
            node.kill()


def test_full_memory_is_not_healthy(workspace):
    cluster = lib.Cluster(workspace, console=PORT, metrics=PORT)
    cluster.nodes[3].settings["memory_max"] = "4MiB"
    cluster.start()
    until(
        lambda: Api(cluster.nodes[3])(200, "GET cluster/overview")["catalog"]["state"] == "ok",
        "catalog",
    )
    for number in range(6):
        words = ("put", "-p", f"big.{number}", "--file", "/dev/stdin")
        cluster.ctl(*words, stdin=bytes(1000000), code=None)
    check_sick(cluster.nodes[3], 1, "memory full")
    cluster.ctl("rm", "-r", "big", "--yes")
    until(lambda: cluster.ctl("cluster", code=None).code == 0, "the cluster is healthy again")


def test_a_full_disk_counts_as_a_failure_everywhere(workspace):
    cluster = lib.Cluster(workspace, console=PORT, metrics=PORT, segment_size="1MiB")
    first, small = cluster.nodes[1], cluster.nodes[3]
    names = "failures_tolerated", "groups_degraded", "groups_unavailable"

    def figures():
        health = Api(first)(200, "GET cluster/overview")["health"]
        pages = [samples(where(node)) for node in cluster.nodes.values()]
        metrics = {name: value for page in pages for name, value in page.items()}
        return [health[n] for n in names], [metrics.get(f"dongting_cluster_{n}") for n in names]

    def expect(*wanted):
        until(lambda: figures() == (list(wanted),) * 2, f"both show {wanted}", period_s=0.1)

    def fill():
        cluster.ctl("put", "k", "--file", "/dev/stdin", stdin=bytes(200000))
        return "no space left" in small.log()

    os.mkdir(small.data_dir)
    lib.mount_small(small.data_dir, 64)
    try:
        cluster.start()
        cluster.ctl("transfer-leader", "1")
        cluster.ctl("group", "add", "2", "--voters", "1,3")
        expect(0, 0, 0)
        filler = os.path.join(small.data_dir, "filler")
        subprocess.run(["cp", "/dev/zero", "--sparse=never", filler], capture_output=True)
        until(fill, "the node runs out of space")
        check_sick(small, 1, "disk full")
        expect(-1, 1, 1)
        said = first.ctl("cluster", code=6).err
        check("group 1 is degraded" in said and "group 2 is unavailable" in said, said)
        check("revive" not in said, said)
    finally:
        small.kill()
        subprocess.run(["umount", "-l", small.data_dir], check=False)


def test_schedules_above_a_limit_are_logged_and_counted(workspace):
    guarded = Guarded(workspace, metrics=PORT)
    node, key = guarded.cluster.nodes[1], guarded.add("noisy", "write app")
    guarded.admin("mkdir", "app")
    guarded.admin("topic", "add", "app.t")
    for name in "abcde":
        guarded.ask(key, "timer", "set", "app.t", name, "--cron", "* * * * * *", "v")
    metric = 'dongting_group_topic_schedule_waits_total{group="1"}'
    check(not samples(where(node)).get(metric), "nothing waits without a limit")
    guarded.admin("limit", "set", "noisy", "writes", "1")
    node.wait_log("schedules such as app.t.* exceed their principal's limit on writes")
    until(lambda: samples(where(node)).get(metric), "the metric counts it", period_s=0.1)


def test_status_at_a_node_without_the_first_group(workspace):
    cluster = lib.Cluster(workspace, groups="1,2")
    cluster.start()
    cluster.ctl("--group", "1", "member", "remove", "3", "--force")
    cluster.ctl("group", "rm", "1", "--on", "3", "--yes")
    status = cluster.nodes[3].ctl("status", "-o", "json").record()
    check_equal((status["node"], status["group"]), (3, 2))
    cluster.ctl("--group", "2", "member", "remove", "3", "--force")
    # The catalog may be founded just now, and then lacks a node that is a member of no group.
    place = f"3={cluster.peer[3]},{cluster.service[3]}"
    cluster.ctl("group", "rm", "2", "--on", "3", "--node", place, "--yes")
    status = cluster.nodes[3].ctl("status", "-o", "json").record()
    check_equal((status["node"], status["role"]), (3, "none"))


def test_a_missing_key_is_not_taken_for_a_lost_quorum(workspace):
    guarded = Guarded(workspace, 3)
    ran = guarded.ask_locally(1, "--key", "none", "cluster", code=DENIED)
    check("--key FILE" in ran.err and not re.search("quorum|revive", ran.err), ran.err)
    backup = os.path.join(workspace.path, "backup")
    ran = guarded.ask_locally(1, "--key", "none", "backup", "save", backup, code=None)
    check("--key FILE" in ran.err and not re.search("quorum|revive", ran.err), ran.err)


def test_a_forced_unmount_names_the_groups_below_it(workspace):
    cluster = lib.Cluster(workspace).start()
    until(lambda: cluster.ctl("catalog", "show", code=None).code == 0, "there is a catalog")
    for group, path in enumerate(("a", "a.b.c", "a.b.c.d"), 2):
        cluster.ctl("group", "add", str(group))
        cluster.ctl("mount", "-p", path, str(group))
    cluster.ctl("put", "a.b.c.d.key", "kept")
    (command,) = re.findall("run: dtctl (.*)", cluster.ctl("unmount", "--force", "a").err)
    cluster.ctl(*command.split())
    check_equal(cluster.ctl("get", "a.b.c.d.key").text, "kept")


def test_lost_settings_come_with_the_commands_that_bring_them_back(workspace):
    node = workspace.node(groups="1,2")
    node.ctl("mount", "team", "2")
    node.ctl("put", "-p", "team.app.key", "value")
    node.ctl("quota", "set", "team", "--keys", "50", "--bytes", "1MiB")
    node.ctl("versions", "team.app", "--count", "5", "--age", "1h")
    backup = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", backup)
    check("quotas" in node.ctl("unmount", "--force", "team").err, "a forced unmount warns")
    commands = re.findall("run: dtctl (.*)", node.ctl("backup", "restore", backup, "team").err)
    check_equal(
        commands,
        ["quota set team --keys 50 --bytes 1048576", "versions team.app --count 5 --age 3600000ms"],
    )
    for command in commands:
        node.ctl(*command.split())
    check("warning" not in node.ctl("backup", "restore", backup, "team").err, "nothing is missing")
    check_equal(node.ctl("mv", "team.app.key", "team.app.other").err, "")
    check_equal(
        re.findall("run: dtctl (.*)", node.ctl("mv", "team", "crew").err),
        [command.replace("team", "crew") for command in commands],
    )


def test_fewer_voters_and_other_group_settings_are_named(workspace):
    cluster = lib.Cluster(workspace)
    cluster.start()
    cluster.ctl("group", "add", "2", "--voters", "1")
    cluster.ctl("group", "set", "1", "history-bytes-max=1MiB")
    cluster.ctl("put", "-p", "team.key", "value")
    backup = os.path.join(workspace.path, "backup")
    cluster.ctl("backup", "save", backup)
    said = cluster.ctl("move-subtree", "team", "--to", "2", "--dry-run").err
    check("history-bytes-max" in said, said)
    cluster.ctl("put", "other", "value")
    for words in (
        ("mount", "--replace", "team", "2"),
        ("backup", "restore", backup, "team"),
        ("backup", "restore", backup, "team", "--to", "team.copy"),
        ("mv", "other", "team.other"),
    ):
        said = cluster.ctl(*words).err
        check("1 voter instead of 3" in said, said)
    cluster.ctl("quota", "set", "team", "--keys", "5")
    said = cluster.ctl("unmount", "--remove", "team").err
    check("dtctl quota set team --keys 5" in said, said)


if __name__ == "__main__":
    lib.main(globals())
