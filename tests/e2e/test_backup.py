"""Backups: a cluster that is made of what another one left behind."""

import os
import stat

import lib
from lib import check, check_equal, run
from terminal import Terminal
from helpers.access import DENIED, Guarded
from helpers.backups import save_without_manifest


def _restore(node, backup, code=0, **settings):
    """Have dtd make the node's data directory out of a backup; what it said."""
    arguments = [node.workspace.program("dtd"), "--restore", backup, "--data-dir", node.data_dir]
    for key, value in {**node.settings, **settings}.items():
        arguments += ["--" + key.replace("_", "-"), str(value)]
    return run(arguments, code=code).err


def _snapshot(node, name="backup"):
    """Save a snapshot; returns its file."""
    path = os.path.join(node.workspace.path, name)
    node.ctl("snapshot", "save", path)
    return path


def test_a_node_comes_back_from_its_snapshot(workspace):
    old = workspace.node("old")
    old.ctl("put", "-p", "a.b", "before")
    old.ctl("put", "-p", "--ttl", "10m", "a.short", "1")
    old.ctl("group", "set", "1", "sleep-after=17s")
    backup = _snapshot(old)
    last = old.ctl("put", "-o", "json", "a.b", "after").record()["index"]
    new = workspace.node("new", start=False)
    check("start the node" in _restore(new, backup), "it says what to do next")
    new.start()
    check_equal(new.ctl("get", "a.b").out, b"before")
    check_equal(new.ctl("get", "a.short").out, b"1")
    check(b"17s" in new.ctl("group", "show", "1").out, "its settings")
    check(new.ctl("put", "-o", "json", "a.b", "new").record()["index"] > last,
          "no index of the old cluster comes again")
    new.restart()
    check_equal(new.ctl("get", "a.b").out, b"new")


def test_a_backup_is_verified_without_a_node(workspace):
    node = workspace.node(cluster_id=7)
    node.ctl("put", "a", "b" * 5000)
    backup = _snapshot(node)
    dtutl = workspace.program("storage/dtutl")
    check("cluster_id=7 " in run([dtutl, "verify", "snapshot", backup]).text, "whose it is")
    status = [workspace.program("dtctl"), "snapshot", "status"]
    found = run([*status, backup, "-o", "json"]).record()
    check_equal((found["cluster_id"], found["group"], found["bytes"]), ("7", 1, os.path.getsize(backup)), "the same by dtctl")
    check("not found" in run([*status, backup + ".none"], code=1).err, "there is none")
    with open(backup, "rb") as file:
        piped = file.read()
    check_equal(run([*status, "-", "-o", "json"], stdin=piped).record(), found, "from a pipe")
    for cut in (piped[:-1], b""):
        check("standard input" in run([*status, "-"], stdin=cut, code=9).err, "a pipe that ends early")
    node.ctl("snapshot", "restore", "-", "a", "--to", "again", stdin=piped)
    check_equal(node.ctl("get", "again").text, "b" * 5000, "restore reads a pipe, too")
    with open(backup, "r+b") as file:
        file.seek(os.path.getsize(backup) // 2)
        file.write(b"rot")
    check("ok=false" in run([dtutl, "verify", "snapshot", backup], code=9).text, "it is damaged")
    check(backup in run([*status, backup], code=9).err, "dtctl says so, too")


def test_a_watcher_of_the_old_cluster_is_told_what_it_missed(workspace):
    old = workspace.node("old")
    old.ctl("put", "k", "1")
    backup = _snapshot(old)
    index = old.ctl("put", "-o", "json", "k", "2").record()["index"]
    new = workspace.node("new", start=False)
    _restore(new, backup)
    new.start()
    new.ctl("watch", "--from", str(index), "k", code=12)


def test_three_nodes_come_back_from_one_snapshot(workspace):
    old = workspace.node("old")
    for i in range(50):
        old.ctl("put", f"k{i}", str(i))
    backup = _snapshot(old)
    old.stop()
    cluster = lib.Cluster(workspace)
    for node in cluster.nodes.values():
        _restore(node, backup)
    cluster.start()
    node = cluster.nodes[2]
    check_equal(node.ctl("get", "k49").out, b"49")
    node.ctl("put", "more", "1")
    cluster.nodes[1].kill()
    check_equal(node.ctl("get", "more").out, b"1")
    check_equal(node.ctl("get", "k0").out, b"0")


def test_nodes_of_different_backups_refuse_each_other(workspace):
    old = workspace.node("old")
    old.ctl("put", "k", "1")
    first = _snapshot(old, "first")
    old.ctl("put", "k", "2")
    second = _snapshot(old, "second")
    old.stop()
    cluster = lib.Cluster(workspace)
    for number, backup in ((1, first), (2, first), (3, second)):
        _restore(cluster.nodes[number], backup)
        cluster.nodes[number].start(wait=False)
    cluster.nodes[3].wait_log("this node was restored from another backup")
    cluster.nodes[3].kill()
    check_equal(cluster.ctl("get", "k").out, b"1")
    for number in (1, 2):  # they know it still when they begin with a snapshot of their own
        cluster.ctl("put", f"more{number}", "1")
        cluster.nodes[number].ctl("snapshot", "take")
        cluster.nodes[number].restart(wait=False)
    start = len(cluster.nodes[3].log())
    cluster.nodes[3].start(wait=False)
    cluster.nodes[3].wait_log("this node was restored from another backup", start)


def test_a_snapshot_of_many_pieces_is_what_the_node_has(workspace):
    old = workspace.node("old")
    for i in range(5):
        old.ctl("put", f"k{i}", "-", stdin=os.urandom(700000))
    backup = _snapshot(old)
    kept = f"{old.data_dir}/groups/1/snapshots"
    with open(backup, "rb") as saved, open(os.path.join(kept, os.listdir(kept)[0]), "rb") as file:
        check(saved.read() == file.read(), "the same bytes")
    check_equal(os.listdir(workspace.path).count("backup.part"), 0, "drafts")
    old.ctl("snapshot", "save", "/nowhere/x", code=1)
    old.ctl("snapshot", "save", code=2)


def test_a_snapshot_goes_through_pipes_and_comes_back(workspace):
    old = workspace.node("old")
    old.ctl("put", "k", "-", stdin=os.urandom(700000))
    kept = os.path.join(workspace.path, "kept")
    dtctl = f"{workspace.program('dtctl')} -e {old.endpoint} snapshot save"
    for number, (target, end) in enumerate((("-", "| gzip | gunzip >"), ("/dev/stdout", "| cat >"), ("- -o json", ">"),
                                            ("/dev/fd/1", ">"))):
        said = run(["sh", "-c", f"{dtctl} {target} {end} {kept}{number}"]).err
        check("saved, index" in said, f"what it says beside: {said}")
        new = workspace.node(f"new{number}", start=False)
        _restore(new, f"{kept}{number}")
        new.start()
        check_equal(new.ctl("get", "k").out, old.ctl("get", "k").out)
        new.stop()
    with open(kept + "0", "rb") as file:
        whole = file.read()
    for part in (len(whole) - 1, len(whole) // 2, 100, 1, 0):
        cut = workspace.file("cut", whole[:part])
        said = _restore(workspace.node("other", start=False), cut, code=9)
        check("is not a snapshot, or is damaged" in said, f"of {part} bytes: {said}")


def test_a_backup_replaces_files_only_and_is_its_owners(workspace):
    node = workspace.node()
    node.ctl("put", "k", "1")
    def path(name):
        return os.path.join(workspace.path, name)
    os.mkfifo(path("pipe"))
    reader = lib.subprocess.Popen(["cat", path("pipe")], stdout=lib.subprocess.PIPE)
    workspace.processes.append(reader)
    node.ctl("snapshot", "save", path("pipe"))
    check(len(reader.communicate(timeout=20)[0]) > 100, "nothing came through the pipe")
    check(stat.S_ISFIFO(os.stat(path("pipe")).st_mode), "the pipe is gone")
    workspace.directory("kept")
    os.symlink("kept/latest", path("link"))
    node.ctl("snapshot", "save", path("link"))
    check(os.path.islink(path("link")), "the link is gone")
    check_equal(oct(os.stat(path("kept/latest")).st_mode & 0o777), "0o600", "rights")
    check("Is a directory" in node.ctl("snapshot", "save", path("kept"), code=1).err, "a directory")
    check_equal(os.listdir(path("kept")), ["latest"])


def test_a_full_disk_leaves_the_older_backup(workspace):
    node = workspace.node()
    small = workspace.directory("small")
    latest = os.path.join(small, "latest")
    lib.mount_small(small, 1)
    try:
        node.ctl("put", "k", "1")
        node.ctl("snapshot", "save", latest)
        with open(latest, "rb") as file:
            before = file.read()
        node.ctl("put", "a", "-", stdin=os.urandom(900000))
        node.ctl("put", "b", "-", stdin=os.urandom(900000))
        check("No space left on device" in node.ctl("snapshot", "save", latest, code=1).err, "the cause")
        check_equal(os.listdir(small), ["latest"])
        with open(latest, "rb") as file:
            check(file.read() == before, "the older one is as it was")
    finally:
        run(["umount", small])


def test_all_groups_of_a_node_come_back_together(workspace):
    old = workspace.node("old", groups="1,5")
    old.ctl("put", "k", "one")
    old.ctl("--group", "5", "put", "k", "five")
    folder = os.path.join(workspace.path, "all")
    save_without_manifest(old.ctl, folder)
    check_equal(sorted(os.listdir(folder)), ["group-1.snapshot", "group-5.snapshot"])
    new = workspace.node("new", start=False, groups="1,5")
    check("start the node" in _restore(new, folder, log_file="/nowhere/x.log"), "said on standard error")
    new.start()
    check_equal(new.ctl("get", "k").out, b"one")
    check_equal(new.ctl("--group", "5", "get", "k").out, b"five")
    other = workspace.node("other", start=False, groups="1,6")
    check("has no file group-6.snapshot" in _restore(other, folder, code=1), "what is missing")


def test_a_cluster_that_lost_its_majority_goes_on_from_what_a_node_has(workspace):
    cluster = lib.Cluster(workspace).start()
    for i in range(20):
        cluster.ctl("put", f"k{i}", str(i))
    cluster.nodes[2].ctl("snapshot", "take")
    cluster.ctl("put", "last", "1")
    cluster.caught_up()
    for node in cluster.nodes.values():
        node.kill()
    new = workspace.node("new", start=False)
    _restore(new, cluster.nodes[2].data_dir)
    new.start()
    check_equal(new.ctl("get", "k19").out, b"19")
    check_equal(new.ctl("get", "last").out, b"1")
    other = workspace.node("other", start=False)
    check("stop that node first" in _restore(other, new.data_dir, code=10), "of a node that runs")


def test_what_does_not_fit_is_refused_with_the_remedy(workspace):
    old = workspace.node("old", cluster_id=5)
    old.ctl("put", "k", "1")
    backup = _snapshot(old)
    new = workspace.node("new", start=False, cluster_id=6)
    check("another number" in _restore(new, backup, code=1, cluster_id=5), "the cluster's number")
    check("--groups 1" in _restore(new, backup, code=1, groups=7), "another group")
    check("not found" in _restore(new, backup + "x", code=1), "no such file")
    check("no snapshot" in _restore(new, new.workspace.program("dtd"), code=9), "a program")
    with open(backup, "r+b") as file:
        file.seek(5000)
        file.write(b"\xff\xff\xff")
    check("damaged" in _restore(new, backup, code=9), "a damaged one")
    backup = _snapshot(old, "second")
    _restore(new, backup)
    check("not empty" in _restore(new, backup, code=1), "twice")


def backup_time(node):
    """What the backup alarm looks at."""
    return node.ctl("status", "-o", "json").record()["backup_taken_ms"]


def cut_off_node(workspace):
    """A node that lacks an acknowledged write and reaches no other member. It made a backup before."""
    cluster = lib.Cluster(workspace).start()
    cluster.ctl("put", "early", "EARLY")
    node = cluster.nodes[3]
    _snapshot(node, "before")
    check(backup_time(node) > 0, "a good backup silences the alarm")
    node.stop()
    cluster.ctl("put", "late", "LATE")
    for number in (1, 2):
        cluster.nodes[number].kill()
    node.start(wait=False)
    lib.until(lambda: node.ctl("get", "early", "--consistency", "stale", code=None).code == 0, "the node serves stale reads")
    return cluster, node


def test_a_node_that_is_cut_off_gives_a_backup_only_as_stale(workspace):
    cluster, node = cut_off_node(workspace)
    path = os.path.join(workspace.path, "old")
    for target in ([path], ["-"], ["--max-age", "1s", path]):
        ran = node.ctl("--timeout", "1s", "snapshot", "save", *target, code=6)
        check("could lack acknowledged writes" in ran.err and "--consistency stale" in ran.err, ran.err)
        check(not os.path.exists(path) and ran.out == b"", f"{target} leaves nothing")
    node.ctl("snapshot", "take")
    node.ctl("--consistency", "stale", "snapshot", "save", path)
    with open(path, "rb") as file:
        check(b"EARLY" in file.read(), "the stale backup has what the node has")
    check_equal(backup_time(node), 0, "the time of the last backup")
    for number in (1, 2):
        cluster.nodes[number].start(wait=False)
    cluster.leader()
    node.ctl("--timeout", "30s", "snapshot", "save", path)
    with open(path, "rb") as file:
        check(b"LATE" in file.read(), "with a leader the backup has the write that the node had missed")


def test_a_stale_backup_at_a_healthy_node_does_not_silence_the_alarm(workspace):
    node = workspace.node()
    node.ctl("put", "k", "1")
    node.ctl("--consistency", "stale", "snapshot", "save", os.path.join(workspace.path, "stale"))
    check_equal(backup_time(node), 0, "after a stale backup")
    _snapshot(node)
    lib.until(lambda: backup_time(node) > 0, "a backup counts")


def test_a_removed_node_gives_no_old_backup(workspace):
    cluster = lib.Cluster(workspace).start()
    cluster.ctl("member", "remove", "3")
    for number in (1, 2):
        lib.until(lambda n=number: cluster.status(n).get("leader") in (1, 2), "another node leads")
    cluster.nodes[1].ctl("--timeout", "30s", "put", "late", "LATE")
    path = os.path.join(workspace.path, "backup")
    if cluster.nodes[3].ctl("snapshot", "save", path, code=None).code == 0:  # it was sent on to a member
        with open(path, "rb") as file:
            check(b"LATE" in file.read(), "the backup has the write")
        os.remove(path)
    for number in (1, 2):
        cluster.nodes[number].kill()
    cluster.nodes[3].ctl("--timeout", "1s", "snapshot", "save", path, code=6)
    check(not os.path.exists(path), "no file is left")


def test_backups_wait_for_a_snapshot_that_is_being_written(workspace):
    node = workspace.node()
    for i in range(16):
        node.ctl("put", f"large{i}", "-", stdin=os.urandom(1000000))
    for turn in range(2):
        node.ctl("put", "turn", f"TURN-{turn}")
        paths = [os.path.join(workspace.path, f"backup{i}") for i in range(4)]
        commands = [["take"], *(["save", path] for path in paths), ["take"]]
        for process in [node.ctl_start("--timeout", "60s", "snapshot", *command) for command in commands]:
            said = process.communicate(timeout=120)[1]
            check_equal(process.returncode, 0, f"exit code after {said}")
        for path in paths:
            with open(path, "rb") as file:
                check(f"TURN-{turn}".encode() in file.read(), "the backup has the last write")


def test_a_backup_succeeds_while_one_snapshot_follows_another(workspace):
    node = workspace.node(snapshot_after="64KiB")
    load = lib.subprocess.Popen([workspace.program("dtkv/bench/dtbench"), "--endpoint", node.endpoint, "--op", "put", "--key-count", "20",
                                 "--value-size", "4096", "--duration", "250", "--warmup", "0"],
                                stdout=lib.subprocess.DEVNULL, stderr=lib.subprocess.DEVNULL)
    workspace.processes.append(load)
    lib.until(lambda: node.log().count("take snapshot") > 2, "the node takes snapshots")
    path = os.path.join(workspace.path, "backup")
    for turn in range(3):
        before = backup_time(node)
        written = node.ctl("--timeout", "60s", "put", "-o", "json", "turn", str(turn)).record()["index"]
        saved = node.ctl("--timeout", "60s", "snapshot", "save", "-o", "json", path).record()
        check(saved["index"] >= written, f"the backup at {saved['index']} has the write at {written}")
        check_equal(node.ctl("snapshot", "status", "-o", "json", path).record()["bytes"], saved["bytes"])
        lib.until(lambda earlier=before: backup_time(node) > earlier, "the backup counts for the alarm")
    check(load.poll() is None, "the load ran all the time")


def test_the_permission_admin_on_the_root_is_enough_for_a_backup(workspace):
    guarded = Guarded(workspace, groups="1,5")
    key = guarded.add("nightly", "admin .")
    folder = os.path.join(workspace.path, "all")
    save_without_manifest(lambda *words: guarded.ask(key, *words), folder)
    check_equal(sorted(os.listdir(folder)), ["group-1.snapshot", "group-5.snapshot"])
    guarded.ask(guarded.add("reader", "read ."), "snapshot", "save", folder + "/no", code=DENIED)


def _node_with_an_added_group(workspace):
    old = workspace.node("old")
    for group in ("103", "104"):
        old.ctl("group", "add", group)
    old.ctl("group", "rm", "104")
    old.ctl("mount", "sensors", "103")
    old.ctl("put", "sensors.t", "21")
    folder = os.path.join(workspace.path, "all")
    save_without_manifest(old.ctl, folder)
    old.stop()
    return old, folder


def test_groups_that_were_added_come_back(workspace):
    old, folder = _node_with_an_added_group(workspace)
    settings = workspace.file("dtd.zpl", b"groups = 1\n")
    for number, (backup, more) in enumerate(((old.data_dir, {}), (folder, {}), (old.data_dir, {"config": settings}))):
        new = workspace.node(f"new{number}", start=False, **more)
        said = _restore(new, backup)
        check("is complete" in said and "group 104" not in said, said)
        new.start()
        check_equal(new.ctl("get", "sensors.t").out, b"21")
        new.restart()
        new.ctl("put", "sensors.t", "22")
        new.stop()
    for name in ("groups.catalog", "groups/103/hard_state"):
        os.remove(f"{old.data_dir}/{name}")
    new = workspace.node("without files", start=False)
    _restore(new, old.data_dir)
    check_equal(new.start().ctl("get", "sensors.t").out, b"21")


def test_a_restore_names_the_groups_that_it_leaves_out(workspace):
    old, folder = _node_with_an_added_group(workspace)
    file = f"{folder}/group-1.snapshot"
    cases = ((folder, {"groups": "1"}, 103, 0), (file, {}, 103, 1), (file, {"groups": "1"}, 103, 0),
             (old.data_dir, {"groups": "1,103,7"}, 7, 1))
    for number, (backup, settings, missing, code) in enumerate(cases):
        new = workspace.node(f"new{number}", start=False, **settings)
        said = _restore(new, backup, code=code)
        check(f"group {missing} is left out" in said and "is complete" not in said, said)
        check_equal("no node can start from it" in said, code != 0, said)
    with open(f"{folder}/group-103.snapshot", "r+b") as file:
        file.truncate(100)
    said = _restore(workspace.node("damaged", start=False), folder, code=9)
    check("group 103 cannot be restored" in said and "--groups" in said, said)


def test_a_snapshot_file_of_a_sharded_tree_is_refused(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "orders.17", "paid")
    file = os.path.join(workspace.path, "nightly")
    node.ctl("snapshot", "save", file)
    before = os.stat(file).st_ino
    node.ctl("move-subtree", "orders", "--to", "new")
    for flags in ((file,), ("-",), (file, "--group", "1"), (file, "--consistency", "stale")):
        check("dtctl backup save" in node.ctl("snapshot", "save", *flags, code=4).err, flags)
    check_equal(os.stat(file).st_ino, before, "the old file stays")
    check("dtctl backup save" in node.ctl("snapshot", "save", "--all", file + "s", code=2).err, "--all")
    node.ctl("snapshot", "save", file, "--group", "1", "--consistency", "stale")
    check("orders is left out" in node.ctl("snapshot", "restore", file, ".", "--yes", code=1).err, "the shard")


def test_a_backup_of_an_idle_group_has_the_current_rules(workspace):
    guarded = Guarded(workspace)
    bob, alice = guarded.add("bob", "all m"), guarded.add("alice", "all m")
    guarded.admin("group", "add", "103")
    guarded.admin("mount", "m", "103")
    guarded.admin("put", "m.x", "1")
    guarded.admin("access", "revoke", "bob", "all", "m")
    folder = os.path.join(workspace.path, "all")
    check_equal(save_without_manifest(guarded.admin, folder).err, "")
    alone = lib.Cluster(workspace, 1, cluster_id=78, cluster_key=guarded.cluster_key, groups="103")
    alone.nodes[1].data_dir += "-alone"
    _restore(alone.nodes[1], f"{folder}/group-103.snapshot")

    guarded.admin("group", "set", "103", "read-only=yes")
    guarded.admin("access", "rm", "alice")
    said = guarded.admin("snapshot", "save", "--group", "103", f"{folder}/read-only").err
    check("date from the group's last write" in said and "not ready" not in said, said)
    guarded.cluster.nodes[1].stop()

    alone.nodes[1].start(wait=False)
    check_equal(guarded.run("--key", alice, "-e", alone.endpoints, "-t", "60s", "get", "m.x").text, "1")
    guarded.run("--key", bob, "-e", alone.endpoints, "get", "m.x", code=DENIED)


def test_a_restore_to_another_group_names_that_group(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "app.x", "1")
    restore = ("snapshot", "restore", _snapshot(node), "app", "--to")
    node.ctl("group", "add", "103")
    node.ctl("mount", "m", "103")
    node.ctl("put", "m.keep", "1")
    for place in ("m", "m.new"):
        check("are in group 103" in node.ctl(*restore, place, "--dry-run").err, f"a dry run to {place}")
    check_equal(node.ctl(*restore, "beside", "--dry-run").err, "")
    terminal = Terminal(workspace, [workspace.program("dtctl"), "-e", node.endpoint, *restore, "m"], os.environ)
    terminal.wait("in group 103: create 1 keys, change 0, remove 1?")
    terminal.type("y\n")
    terminal.wait("restored:")
    check_equal(node.ctl("ls", "-k", "m").lines, ["x"])


def test_the_leftover_copy_of_a_removed_node_is_restored_only_by_name(workspace):
    cluster = lib.Cluster(workspace).start()
    cluster.ctl("group", "add", "2")
    cluster.ctl("put", "k", "old")
    cluster.ctl("member", "remove", "3")
    removed = cluster.nodes[3]
    removed.wait_log(r"group 1: config index=\d+ voters=2 observers=0 next_voters=0")
    removed.stop()  # for a moment, the leader still sends entries to a node that it has removed
    cluster.ctl("put", "k", "new")
    said = _restore(workspace.node("refused", start=False), removed.data_dir, code=1)
    check("node 3 is not a member of group 1" in said and "is complete" not in said, said)
    said = _restore(workspace.node("without", start=False), removed.data_dir, groups="2")
    check("group 1 is left out" in said and "not a member" not in said, said)
    named = workspace.node("named", start=False, groups="1,2")
    check("node 3 is not a member of group 1" in _restore(named, removed.data_dir), "a warning")
    check_equal(named.start().ctl("get", "k").out, b"old")


def test_a_group_without_a_quorum_does_not_keep_the_others_from_being_saved(workspace):
    cluster = lib.Cluster(workspace, 2).start()
    cluster.ctl("group", "add", "2", "--voters", "1")
    cluster.ctl("group", "add", "3")
    cluster.ctl("--group", "2", "put", "k", "two")
    cluster.nodes[1].ctl("--group", "2", "snapshot", "take")  # a slow disk may need more than the 2 s below
    cluster.nodes[2].kill()
    lib.until(lambda: cluster.status(1).get("role", "leader") != "leader", "node 1 has no lease for group 1")
    lib.until(lambda: cluster.nodes[1].ctl("-t", "200ms", "get", "k", code=None).code == 6, "group 1 has no quorum")
    folder = workspace.directory("all")
    cluster.nodes[1].ctl("--timeout", "2s", "--group", "2", "snapshot", "save", f"{folder}/group-2.snapshot")

    new = workspace.node("new", start=False)
    said = _restore(new, folder, code=1)
    check("has no file group-1.snapshot" in said and "--groups" in said and "another backup" not in said, said)
    _restore(new, folder, groups="2")
    check_equal(new.start(groups="2").ctl("--group", "2", "get", "k").out, b"two")


if __name__ == "__main__":
    lib.main(globals())
