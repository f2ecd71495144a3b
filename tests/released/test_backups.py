"""A backup has every acknowledged write, also when only the nodes or only dtctl are of today's version."""

import json
import os
import subprocess

import release
import lib  # after release, which finds its folder
from lib import check, check_equal
from test_backup import backup_time, cut_off_node


def test_todays_dtctl_refuses_the_old_data_of_a_released_node(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace)
    for node in cluster.nodes.values():
        node.build = release.BUILD
    cluster.start()
    path = os.path.join(workspace.path, "backup")
    for number, node in cluster.nodes.items():
        cluster.ctl("put", "k", f"WRITE-{number}")
        node.ctl("--timeout", "30s", "snapshot", "save", path)
        with open(path, "rb") as file:
            check(
                f"WRITE-{number}".encode() in file.read(),
                f"the backup at node {number} has the last write",
            )
    os.remove(path)
    for node in cluster.nodes.values():
        node.stop()
    alone = cluster.nodes[3].start(wait=False)
    lib.until(
        lambda: alone.ctl("get", "k", "--consistency", "stale", code=None).code == 0,
        "the node serves stale reads",
    )
    said = alone.ctl("--timeout", "1s", "snapshot", "save", path, code=6).err
    check("could lack acknowledged writes" in said and not os.path.exists(path), said)
    alone.ctl("--consistency", "stale", "snapshot", "save", path)


def test_todays_dtctl_backs_up_a_released_application(workspace: lib.Workspace) -> None:
    endpoint = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    arguments = ["serve", "--data-dir", workspace.directory("queue"), "--service", endpoint]
    workspace.processes.append(
        subprocess.Popen(
            [os.path.join(release.BUILD, "demos/queue/dtqueue"), *arguments],
            stderr=subprocess.DEVNULL,
        )
    )
    path = os.path.join(workspace.path, "backup")
    lib.run(
        [
            workspace.program("dtctl"),
            "--endpoint",
            endpoint,
            "--timeout",
            "30s",
            "snapshot",
            "save",
            path,
        ]
    )
    lib.run([workspace.program("dtctl"), "snapshot", "status", path])


def test_todays_node_refuses_its_old_data_to_the_released_dtctl(workspace: lib.Workspace) -> None:
    _, node = cut_off_node(workspace)
    path = os.path.join(workspace.path, "old")
    release.ctl(node.endpoint, "snapshot", "take")
    said = release.ctl(node.endpoint, "snapshot", "save", path, code=6).err
    check(" lack acknowledged writes" in said and not os.path.exists(path), said)
    release.ctl(node.endpoint, "--consistency", "stale", "snapshot", "save", path)
    check_equal(backup_time(node), 0, "the time of the last backup")


def test_the_released_dtctl_never_saves_a_topic_without_its_messages(
    workspace: lib.Workspace,
) -> None:
    node = workspace.node()
    path = os.path.join(workspace.path, "backup")
    node.ctl("topic", "add", "t")
    node.ctl("publish", "t", "x" * 10000)
    said = release.ctl(node.endpoint, "snapshot", "save", path, code=4).err
    check("backup save" in said and not os.path.exists(path), said)
    release.ctl(node.endpoint, "backup", "save", path)
    check(any(name.endswith(".msg") for name in os.listdir(path)), "the messages are saved")


def test_a_released_node_with_a_backup_does_not_count_among_empty_ones(
    workspace: lib.Workspace,
) -> None:
    old = release.node(workspace, "old")
    old.ctl("put", "k", "saved")
    path = os.path.join(workspace.path, "backup")
    old.ctl("snapshot", "save", path)
    cluster = lib.Cluster(workspace)
    restored = cluster.nodes[1]
    restored.build = release.BUILD
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in restored.settings.items()]
    dtd = workspace.program("dtd", release.BUILD)
    lib.run([dtd, "--restore", path, "--data-dir", restored.data_dir, *flags])
    for number in (2, 3):
        cluster.nodes[number].start(wait=False)
    cluster.ctl("put", "k", "new", timeout="30s")
    number = cluster.leader()
    leader = cluster.nodes[number]
    restored.start(wait=False)
    # It stops by itself. The leader logs the conflict only if its one last message arrives.
    restored.wait_log("this node was restored from a backup, but th.* started without it")
    check(restored.ctl("-t", "1s", "get", "k", code=None).text != "saved", "the other store")
    check("node 1 refuses node" in leader.ctl("cluster", code=6).err, "dtctl says why")
    cluster.nodes[5 - number].kill()
    check(leader.ctl("-t", "2s", "put", "k", "alone", code=None).code != 0, "a write on one disk")


def test_todays_dtctl_backs_up_all_groups_of_released_nodes(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace)
    for node in cluster.nodes.values():
        node.build = release.BUILD
    cluster.start()
    cluster.ctl("group", "add", "104", "--voters", "2")
    cluster.ctl("--group", "104", "put", "k", "far")
    cluster.nodes[3].kill()
    cluster.nodes[1].ctl("--timeout", "30s", "put", "k", "near")
    folder = os.path.join(workspace.path, "backup")
    cluster.nodes[1].ctl("backup", "save", folder)
    cluster.nodes[1].ctl("backup", "verify", folder)
    new = workspace.node("new", start=False, groups="1,104")
    new.build = release.BUILD
    restore = [workspace.program("dtd", release.BUILD), "--restore", folder, "--groups", "1,104"]
    lib.run([*restore, "--data-dir", new.data_dir])
    check_equal(new.start().ctl("get", "k").text, "near")
    check_equal(new.ctl("--group", "104", "get", "k").text, "far")


def test_the_released_dtctl_backs_up_a_revived_group(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace).start()
    first, old, new = (os.path.join(workspace.path, name) for name in ("first", "old", "new"))
    cluster.ctl("topic", "add", "jobs")
    cluster.ctl("publish", "jobs", stdin=(b"x" * 1000 + b"\n") * 600 + b"y" * 2000 + b"\n")
    cluster.ctl("backup", "save", first)
    cluster.ctl("group", "set", "1", "value-bytes-max=1KiB")
    cluster.ctl("backup", "restore", first, "jobs", "--yes", code=8)
    cluster.caught_up()
    cluster.nodes[1].kill()
    cluster.nodes[2].kill()
    node = cluster.nodes[3]
    lib.until(
        lambda: node.ctl("group", "revive", "1", "--yes", code=None).code == 0,
        "the group is lost, and can be revived",
        period_s=0.2,
    )
    check("restore not finished" in node.ctl("topic", "list", ".").text, "half a topic has no id")
    node.ctl("backup", "save", new, code=6)
    release.ctl(node.endpoint, "backup", "verify", new, code=6)
    release.ctl(node.endpoint, "backup", "save", old, code=6)
    node.ctl("backup", "verify", old, code=6)


def test_the_released_restore_removes_thousands_of_typed_keys(workspace: lib.Workspace) -> None:
    node = workspace.node()
    path = os.path.join(workspace.path, "backup")
    many = {f"{start}{number}": number for start in "!k" for number in range(800)}
    before = {"a": {"n": 1}, "b": many, "c": {"t": "x"}, "d": 1}
    after = {"a": {"n": 1, **many}, "b": {"z": 1}, "c": many, "d": many}
    apply = ("apply", "-", "--format", "json", "--to", "s", "--prune")
    node.ctl(*apply, stdin=json.dumps(before).encode())
    node.ctl("snapshot", "save", path)
    node.ctl(*apply, stdin=json.dumps(after).encode())
    release.ctl(node.endpoint, "snapshot", "restore", path, "s", "--yes")
    check_equal(json.loads(node.ctl("export", "s", "--format", "json").out), before)


if __name__ == "__main__":
    release.main(globals())
