"""Fencing tokens never fall, and an index that is printed means the same moment where it is accepted."""

import json
import os

import lib
from lib import check, check_equal, until


def token(node, lock):
    return int(node.ctl("lock", lock, "--", "sh", "-c", "echo $DONGTING_LOCK_TOKEN").text)


def restored(workspace, name, backup):
    node = workspace.node(name, start=False)
    lib.run([workspace.program("dtd"), "--restore", backup, "--data-dir", node.data_dir])
    return node.start()


def test_tokens_rise_however_often_a_backup_is_restored(workspace):
    node = workspace.node()
    node.ctl("mkdir", "far")
    node.ctl("move-subtree", "far", "--to", "new")
    tokens = {lock: [token(node, lock)] for lock in ("job", "far.job")}
    for generation in ("first", "of-a-restored-cluster"):
        backup = os.path.join(workspace.path, generation)
        node.ctl("backup", "save", backup)
        for attempt in range(2):
            node.stop()
            node = restored(workspace, f"{generation}-{attempt}", backup)
            for lock, seen in tokens.items():
                seen += [token(node, lock), token(node.restart(), lock)]
    for seen in tokens.values():
        check_equal(seen, sorted(set(seen)))


def test_the_index_of_a_write_that_a_restore_has_undone_is_refused(workspace):
    def put(value):
        return str(node.ctl("put", "-p", "app.key", value, "-o", "json").record()["index"])

    node = workspace.node()
    put("first")
    node.ctl("versions", "app", "--count", "9")
    kept = put("kept")
    backup = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", backup)
    undone = put("undone")
    node.stop()
    node = restored(workspace, "restored", backup)
    later = put("later")
    for command in (
        "diff app @",
        "revert app @",
        "get app.key --at @",
        "watch app --from @",
        "get app.key --min-index @",
        "ls app --consistency stale --min-index @",
        "exec --env app --cache none --min-index @ -- true",
    ):
        refused = node.ctl(*command.replace("@", undone).split(), code=None)
        check(refused.code != 0 and "a restore" in refused.err, f"{command}: {refused.err}")
        check("history" not in refused.err, f"{command}: {refused.err}")
    check_equal(node.ctl("get", "app.key", "--min-index", later).text, "later")
    for index, value in ((kept, "kept"), (later, "later"), (str(int(later) - 1), "kept")):
        node.ctl("revert", "app", index)
        check_equal(node.ctl("get", "app.key").text.strip(), value)


def test_tokens_rise_across_mounts_and_unmounts_and_the_history_stays(workspace):
    node = workspace.node(groups="1,2,3")
    index = node.ctl("put", "k", "old", "-o", "json").record()["index"]
    node.ctl("put", "k", "new")
    for group in "23":
        node.ctl("--group", group, "put", "used", "v")
    node.ctl("mkdir", "app")
    tokens = [token(node, "app.job")]
    for command in (
        "mount app 2",
        "unmount app",
        "mount app 3",
        "unmount --force app",
        "mount app 2",
    ):
        check("warning" not in node.ctl(*command.split()).err, command)
        tokens.append(token(node, "app.job"))
    check_equal(tokens, sorted(set(tokens)))
    check_equal(node.ctl("get", "k", "--at", str(index)).text, "old")
    node.ctl("snapshot", "take")
    check(token(node.restart(), "app.job") > tokens[-1], "after a restart")


def test_the_audit_log_has_the_index_of_a_write_after_a_move(workspace):
    path = os.path.join(workspace.path, "audit.log")
    node = workspace.node(audit_file=path)
    node.ctl("put", "-p", "shop.price", "1")
    node.ctl("move-subtree", "shop", "--to", "new")
    written = []
    for value in "23":
        written.append(node.ctl("put", "shop.price", value, "-o", "json").record()["index"])
        node.restart()  # It finds its place in the file again.

    def logged():
        return [
            line["index"] for line in node.ctl("audit", "shop.price", "-o", "json", path).records()
        ]

    until(lambda: len(logged()) >= 3, "three lines")
    check_equal(logged()[1:], written)
    with open(path, encoding="utf-8") as file:
        lines = [line for line in map(json.loads, file) if line.get("paths") == ["shop.price"]]
    check_equal([line["index"] for line in lines[1:]], written)
    node.ctl("revert", "shop", str(written[-1] - 1))
    check_equal(node.ctl("get", "shop.price").text, "2")


def test_status_and_backups_print_the_index_of_the_present(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "shop.price", "1")
    node.ctl("move-subtree", "shop", "--to", "new")
    node.ctl("put", "shop.price", "2")
    backup = os.path.join(workspace.path, "backup")
    printed = [
        node.ctl(*command.split(), "-o", "json").records()[-1][field]
        for command, field in (
            ("--group 2 status", "applied_index"),
            ("--group 2 cluster", "commit_index"),
            ("--group 2 snapshot take", "index"),
            (f"backup save {backup}", "index"),
            (f"backup verify {backup}", "index"),
        )
    ]
    node.ctl("put", "shop.price", "3")
    for index in printed:
        check_equal(node.ctl("get", "shop.price", "--at", str(index)).text, "2", printed)


if __name__ == "__main__":
    lib.main(globals())
