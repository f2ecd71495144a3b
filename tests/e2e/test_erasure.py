"""dtctl forget --versions: no read shows an erased value, and an operator's erasure reaches the files."""

from pathlib import Path

import lib
from helpers.access import DENIED, Guarded
from lib import Workspace, check, check_equal, until

SECRET = "hunter2-has-leaked"


def files_with_secret(node: lib.Node) -> list[str]:
    found = []
    for path in Path(node.data_dir).rglob("*"):
        try:
            if path.is_file() and SECRET.encode() in path.read_bytes():
                found.append(str(path.relative_to(node.data_dir)))
        except FileNotFoundError:
            pass
    return found


def erasures(node: lib.Node) -> int:
    return node.log().count("erasure done")


def test_the_value_leaves_the_files_of_all_nodes_and_groups(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 3, groups="1,2")
    nodes = list(guarded.cluster.nodes.values())
    guarded.admin("group", "set", "1", "history-bytes-max=64MiB")  # That saves the history.
    guarded.admin("versions", "app.db", "--count", "5")
    for path in "app.db.password", "app.token":
        guarded.admin("put", "-p", path, SECRET)
    for group in "1", "2":  # A snapshot that has the value, and a subtree that has left its group.
        guarded.admin("--group", group, "snapshot", "take")
        if group == "1":
            guarded.admin("move-subtree", "app", "--to", "2")
    until(lambda: all(len(files_with_secret(node)) >= 2 for node in nodes), "all nodes have it")
    check(any(".history" in name for node in nodes for name in files_with_secret(node)), "saved")
    absent = nodes[2]
    absent.stop()
    Path(absent.data_dir, "groups/1/log", f"{1:020}-{512:010}.torn").write_text(SECRET)
    guarded.admin("put", "app.db.password", "new")
    guarded.admin("rm", "app.token")
    ran = guarded.admin("forget", "--versions", "app", "--yes", "-o", "json")
    check(ran.record()["leaves_disks"] and "backups" in ran.err, ran)
    for node in nodes:
        if node is absent:
            node.start()
        until(lambda node=node: erasures(node) == 2, f"{node.name} erases in both groups")
        check_equal(files_with_secret(node), [], node.name)

    index = str(guarded.admin("put", "app.later", "1", "-o", "json").record()["index"])
    guarded.admin("put", "app.later", "2")
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start(wait=node is nodes[-1])
    check_equal(guarded.admin("get", "app.db.password").text, "new")
    check_equal(guarded.admin("get", "app.later", "--at", index).text, "1")


def test_a_team_erases_only_its_own_past(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1,2")
    node = guarded.cluster.nodes[1]
    key = guarded.add("shop", "admin shop")
    start = str(guarded.admin("put", "-p", "rival.k", "1", "-o", "json").record()["index"])
    guarded.admin("put", "-p", "shop.other", "1")
    index = str(guarded.admin("put", "shop.pin", SECRET, "-o", "json").record()["index"])
    for path in "shop.pin", "shop.other", "rival.k":
        guarded.admin("put", path, "2")
    reads = [
        f"get shop.pin --at {index}",
        f"diff shop {index}",
        f"diff . {start} {index}",
        f"watch shop --from {start} --count 3",
        f"watch shop.pin --from {start} --count 1",
    ]
    for read in reads:
        check(SECRET in guarded.admin(*read.split()).text, f"{read} shows it at first")
    guarded.ask(key, "forget", "--versions", "rival.k", code=DENIED)
    ran = guarded.ask(key, "forget", "--versions", "shop.pin", "-o", "json")
    check(not ran.record()["leaves_disks"] and "past-age" in ran.err, ran)
    for read in reads:
        ran = guarded.admin(*read.split(), code=None)
        check(ran.code != 0 and SECRET not in ran.text, ran)
    for path in "shop.other", "rival.k":
        check_equal(guarded.admin("get", path, "--at", index).text, "1")
    check("rival.k" in guarded.admin("diff", "rival", index).text, "another team's diff")
    check_equal(erasures(node), 0)


def test_a_team_erases_the_former_names_too(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    key = guarded.add("shop", "admin shop")
    guarded.admin("put", "-p", "shop.a.host", "db1")
    guarded.admin("put", "shop.other", "1")
    indexes = {}
    for path, command in (
        ("shop.a.pw", f"put shop.a.pw {SECRET}"),
        ("shop.b.pw", "mv shop.a shop.b"),
        ("shop.c", "mv shop.b.pw shop.c"),
    ):
        indexes[path] = str(guarded.admin(*command.split(), "-o", "json").record()["index"])
    guarded.admin("put", "shop.other", "2")
    guarded.ask(key, "forget", "--versions", "shop.other")
    guarded.admin("put", "shop.c", "new")
    check(
        "shop.a.pw is a former name" in guarded.ask(key, "forget", "--versions", "shop.c").err,
        "",
    )
    for path, index in indexes.items():
        ran = guarded.admin("get", path, "--at", index, code=None)
        check(ran.code != 0 and SECRET not in ran.text, ran)
    check_equal(guarded.admin("get", "shop.a.host", "--at", indexes["shop.a.pw"]).text, "db1")
    index = str(guarded.admin("put", "shop.b.gone", SECRET, "-o", "json").record()["index"])
    guarded.admin("rm", "shop.b.gone")
    guarded.admin("mv", "shop.b", "shop.d")
    guarded.ask(key, "forget", "--versions", "shop.d.gone", "--yes")
    guarded.admin("get", "shop.b.gone", "--at", index, code=1)


def test_an_erasure_follows_a_rename_that_was_taken_back(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("versions", "kept", "--count", "9")
    for top in "kept", "plain":
        node.ctl("put", "-p", f"{top}.pw", "another key")
        other = str(node.ctl("mv", f"{top}.pw", f"{top}.other", "-o", "json").record()["index"])
        node.ctl("put", f"{top}.other", "lives on")
        node.ctl("put", f"{top}.pw", SECRET)
        index = str(node.ctl("mv", f"{top}.pw", f"{top}.oops", "-o", "json").record()["index"])
        node.ctl("revert", top, index, "--undo")
        node.ctl("mv", f"{top}.pw", f"{top}.password")
        node.ctl("put", f"{top}.password", "new")
        node.ctl("forget", "--versions", f"{top}.password", "--hide-only")
        for read in f"log {top} --reveal", f"get {top}.oops --at {index}":
            check(SECRET not in node.ctl(*read.split(), code=None).text, read)
        check_equal(node.ctl("get", f"{top}.other", "--at", other).text, "another key")


def test_an_erasure_asks_before_it_takes_the_past_of_a_reused_name(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("mkdir", "app")
    node.ctl("versions", "app", "--count", "9")
    for line in f"put app.url {SECRET}", "mv app.url app.old", "put app.url 1", "put app.url 2":
        node.ctl(*line.split())
    before = node.ctl("log", "app").text
    erase = ("forget", "--versions", "app.old", "--hide-only")
    check("app.url is a former name" in node.ctl(*erase, code=4).err, "the refusal")
    check_equal(node.ctl("log", "app").text, before)
    node.ctl(*erase, "--yes")
    check(SECRET not in node.ctl("log", "app.url").text, "it is erased")


def test_an_operator_chooses_between_hiding_and_ending_all_pasts(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("versions", "app", "--count", "5")
    node.ctl("put", "-p", "rival.k", "1")
    index = str(node.ctl("put", "-p", "app.pw", SECRET, "-o", "json").record()["index"])
    for path in "app.pw", "rival.k":
        node.ctl("put", path, "2")
    refusal = node.ctl("forget", "--versions", "app.pw", code=2).err
    check("--yes" in refusal and "--hide-only" in refusal, refusal)
    check(SECRET in node.ctl("log", "app").text, "a refusal erases nothing")
    ran = node.ctl("forget", "--versions", "app.pw", "--hide-only", "-o", "json")
    check(not ran.record()["leaves_disks"], ran)
    for read in "log app", f"get app.pw --at {index}", f"diff app {index}":
        check(SECRET not in node.ctl(*read.split(), code=None).text, read)
    check_equal(node.ctl("get", "rival.k", "--at", index).text, "1")
    check_equal(erasures(node), 0)


def test_kept_versions_are_masked_and_erased_under_all_names(workspace: Workspace) -> None:
    """The nodes have no past, so only the versions know of the renames."""
    node = workspace.node(groups="1,2", past_age="0")
    node.ctl("mount", "far", "2")
    for top in "old", "new", "far":
        node.ctl("mkdir", "-p", top)
        node.ctl("versions", top, "--count", "9")
    reads = "log old", "log new", "log far"
    for number, names in enumerate(
        (("old.pw", "old.b", "old.c"), ("old.d.pw", "new.pw", "far.pw"), ("far.x", "old.x"))
    ):
        secret = f"{SECRET}-{number}"
        node.ctl("put", "-p", names[0], secret)
        for before, after in zip(names, names[1:]):
            node.ctl("mv", before, after)
        node.ctl("put", "--secret", names[-1], "changed")
        node.ctl("snapshot", "take")
        node.restart()
        check(secret in node.ctl("log", names[0], "--reveal").text, names)
        # Any of the names leads to the others.
        node.ctl("forget", "--versions", names[-number], "--hide-only")
        for read in reads:
            check(secret not in node.ctl(*read.split(), "--reveal").text, (names, read))
    for line in f"put old.lost {SECRET}", "mv old.lost x", "mv x y", "snapshot take":
        node.ctl(*line.split())
    node.restart()
    said = node.ctl("forget", "--versions", "y", "--hide-only").err
    check_equal(said.count("keeps versions of a key that was renamed"), 1, said)
    check("old.lost keeps" in said, said)


def test_a_misspelt_path_erases_nothing(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", history_bytes_max="128KiB")
    for erases in "app.pw", "shpo":  # The second round has a past that was cut short.
        index = str(node.ctl("put", "-p", "app.pw", SECRET, "-o", "json").record()["index"])
        node.ctl("rm", "app.pw")
        if erases == "app.pw":
            node.ctl("move-subtree", "app", "--to", "2")
        node.restart()
        for path in "shpo", "app.wp":
            check("--yes" in node.ctl("forget", "--versions", path, code=3).err, path)
        check_equal(node.ctl("get", "app.pw", "--at", index).text, SECRET)
        check("--hide-only" in node.ctl("forget", "--versions", "app.pw", code=2).err, "confirms")
        before = erasures(node)
        node.ctl("forget", "--versions", erases, "--yes")
        until(lambda before=before: erasures(node) == before + 2, "both groups erase")
        check_equal(files_with_secret(node), [])


if __name__ == "__main__":
    lib.main(globals())
