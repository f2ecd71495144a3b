"""Listings, counts and reads of the past give the same answers wherever the mount points are."""

import os

import lib
from lib import Node, Ran, Workspace, check, check_equal
from helpers.access import Guarded
from helpers.console import Http
from helpers.groups import call_group
from operation_names import Op


def _run(node: Node, line: str, code: int | None = 0) -> Ran:
    ran: Ran = node.ctl("--timeout", "30s", *line.split(), code=code)
    return ran


def _put(node: Node, words: str) -> int:
    return int(_run(node, f"put -p {words} -o json").record()["index"])


def _says(ran: Ran, text: str) -> None:
    check(text in ran.err, ran.err)


def test_the_index_of_a_write_across_groups_includes_all_its_parts(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    for key in "k", "db.host", "cache.size":
        _put(node, f"app.{key} old")
    _run(node, "move-subtree app.db --to 2")
    _run(node, "move-subtree app.cache --to 3")
    document = os.path.join(workspace.path, "app.json")
    with open(document, "w") as file:
        file.write('{"db": {"host": "good", "k": "old"}}')
    # The first group has no share in the last two.
    for line in "mv app.k app.db.k", f"apply {document} --to app", "mv app.db.k app.cache.k":
        _put(node, f"app.cache.size {len(line)}")
        index = _run(node, f"{line} -o json").record()["index"]
        state = _run(node, "ls -Rv app").lines
        check_equal(_run(node, f"diff app {index}").lines, [], line)
        _put(node, "app.db.host bad")
        _says(_run(node, f"revert app {index}"), "mounted subtrees go back to the time")
        check_equal(_run(node, "ls -Rv app").lines, state, line)
        _put(node, "app.db.host old")


def test_an_index_stays_exact_when_a_directory_follows_its_child(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    _put(node, "app.db.pool.size 1")
    index = _put(node, "app.db.pool.size 2")
    _run(node, "move-subtree app.db.pool --to 3")
    _run(node, "move-subtree app.db --to 2")
    check_equal(_run(node, f"diff app {index}").lines, [])
    _put(node, "app.db.pool.size 3")
    check_equal(_run(node, f"diff app {index} {index}").lines, [])
    _run(node, f"revert app {index}")
    check_equal(_run(node, "get app.db.pool.size").lines, ["2"])


def test_a_diff_has_pages_and_follows_a_mount(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    index = _put(node, "app.m.old 1")
    _run(node, "rm app.m.old")
    _run(node, "mount app.m 2")
    _run(node, "mount -p app.n 3")
    keys = [f"app.{name}.k{number:04}" for name in ("l", "m", "n") for number in range(700)]
    _run(node, "mkdir app.l")
    node.ctl("batch", "-", stdin="".join(f"put {key} v\n" for key in keys).encode())
    created = ["+ app.l.", "+ app.n.", *(f"+ {key}" for key in keys)]
    expected = sorted([*created, "- app.m.old"], key=lambda line: line[2:])
    check_equal(_run(node, f"diff -k app {index}").lines, expected)
    _run(node, f"revert app {index}")
    check_equal(_run(node, "ls -R app").lines, ["m.", "m.old"])
    check_equal(_run(node, "mounts").lines, ["app.m\t2"])


def test_an_index_of_another_group_is_refused(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    _run(node, "versions app.db --count 5")
    before = _put(node, "app.db.host old")
    _run(node, "move-subtree app.db --to 2")
    _run(node, "mount app.web 3")
    inner, web = _put(node, "app.db.host new"), _put(node, "app.web.port 80")
    outer = _put(node, "app.name shop")
    for line in ("get app.db.host --at", "ls app.db --at", "diff app.db", "revert app.db"):
        _says(_run(node, f"{line} {outer}", 1), "belongs to another group")
    _run(node, f"get app.web.port --at {outer}", 1)
    _run(node, f"watch app.db --from {outer} --count 1", 12)
    for line in ("get app.name --at", "diff app", "revert app"):
        for index in inner, web:
            _says(_run(node, f"{line} {index}", 2), "in the future")
    _says(_run(node, f"get app.db.host --at {web}", 2), "in the future")
    check_equal(
        _run(node, f"get app.db.host --at {before} -o json").record()["modify_index"], before
    )
    _run(node, "move-subtree app.db --to parent")
    _says(_run(node, f"get app.name --at {inner}", 1), "belongs to another group")
    check_equal(_run(node, f"get app.db.host --at {inner}").lines, ["new"])


def _divide(node: Node, top: str) -> None:
    for key in "db.host", "db.pool.size", "web":
        _put(node, f"{top}.{key} old")
    _run(node, f"move-subtree {top}.db.pool --to 3")
    _run(node, f"move-subtree {top}.db --to 2")
    _put(node, f"{top}.db.pool.size moved")


def test_the_past_outlives_a_mounted_directory(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    for top, change in ("a", "mv a.db a.db2"), ("b", "rm -r -y b.db"):
        early = _put(node, f"{top}.db.host first")
        _divide(node, top)
        inner, index = _put(node, f"{top}.db.host mid"), _put(node, f"{top}.web mid")
        state = _run(node, f"ls -Rv {top}").lines
        _run(node, change)
        gone = _put(node, "elsewhere 1")
        _put(node, f"{top}.db.host new")
        for at, value in (early, "first"), (inner, "mid"), (index, "mid"):
            check_equal(_run(node, f"get {top}.db.host --at {at}").lines, [value])
        check_equal(_run(node, f"get {top}.db.pool.size --at {index}").lines, ["moved"])
        _run(node, f"get {top}.db.host --at {gone}", 3)
        check_equal(_run(node, f"ls {top}.db.pool --at {index}").lines, ["size"])
        check_equal(
            _run(node, f"diff {top}.db.host {index} {gone}").lines, [f"- {top}.db.host\tmid"]
        )
        check_equal(
            _run(node, f"diff {top}.db.host {inner} {gone}").lines, [f"- {top}.db.host\tmid"]
        )
        check_equal(
            _run(node, f"diff {top}.db {early}").lines,
            [f"~ {top}.db.host\tfirst\tnew"],
        )
        _run(node, f"move-subtree {top}.db --to 2")
        _run(node, f"revert {top} {index}")
        check_equal(_run(node, f"ls -Rv {top}").lines, state)
    _run(node, "mount -p c.m 2")
    inner, index = _put(node, "c.m.k 1"), _put(node, "c.web 1")
    _run(node, "mv c.m.k c.k")
    _run(node, "unmount c.m")
    for at in inner, index:
        _says(_run(node, f"get c.m.k --at {at}", 1), "changed groups")
    _says(_run(node, f"revert c {index}", 4), "moved out of it: c.k")
    check_equal(_run(node, "get c.k").lines, ["1"])


def test_the_past_of_a_nested_mount_outlives_the_outer_one(workspace: Workspace) -> None:
    node = workspace.node(groups="1-5")
    stories = (
        ("db.pool --to 5",),
        ("db.pool --to parent",),
        ("db --to 3",),
        ("db --to 4", "db --to 5", "db.pool --to parent"),
    )
    for top, moves in zip("abcd", stories):
        pool, key = f"{top}.db.pool", f"{top}.db.pool.size"
        _put(node, f"{key} old")
        _run(node, f"move-subtree {top}.db --to 2")
        _run(node, f"move-subtree {pool} --to 3")
        inner, outer = _put(node, f"{key} precious"), _put(node, f"{top}.web 1")
        _put(node, f"{key} later")
        for move in moves:
            _run(node, f"move-subtree {top}.{move}")
        _run(node, f"rm -r -y {top}.db")
        for index in outer, inner:
            check_equal(_run(node, f"get {key} --at {index}").lines, ["precious"], top)
            check_equal(
                _run(node, f"diff {pool} {index}").lines, [f"- {pool}.", f"- {key}\tprecious"], top
            )
        _put(node, f"{key} new")
        _run(node, f"revert {pool} {outer}")
        check_equal(_run(node, f"get {key}").lines, ["precious"], top)


def test_a_group_keeps_the_past_of_a_path_when_it_gets_a_directory_above(
    workspace: Workspace,
) -> None:
    node = workspace.node(groups="1-5")
    for top, loss in ("a", "rm -r -y a.db.pool"), ("b", "move-subtree b.db.pool --to 3"):
        key = f"{top}.db.pool.size"
        _put(node, f"{key} old")
        _run(node, f"move-subtree {top}.db.pool --to 2")
        index = _put(node, f"{top}.web 1")
        _run(node, f"move-subtree {top}.db --to 4")
        _put(node, f"{key} later")
        _run(node, loss)
        _run(node, f"move-subtree {top} --to 2")
        _run(node, f"rm -r -y {top}.db")
        _run(node, f"revert {top} {index}")
        check_equal(_run(node, f"get {key}").lines, ["old"], top)


def test_a_divided_subtree_compares_the_entries_of_its_log(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", console="tcp://127.0.0.1:*")
    _run(node, "versions app --count 9")
    _divide(node, "app")
    first, second = _put(node, "app.db.host 1"), _put(node, "app.web 2")
    third = _put(node, "app.db.host 3")
    _put(node, "app.db.host 1")
    check_equal(_run(node, f"diff app {first} {second}").lines, ["~ app.web\told\t2"])
    check_equal(_run(node, f"diff app {second} {third}").lines, ["~ app.db.host\t1\t3"])
    history = Http(node).get("/v1/history/app/db/host").json()["items"]
    check_equal([item["value"]["text"] for item in history], ["1", "3", "1", "old"])
    for line in "rm -r -n app.db", "apply - --format json --prune -n --to app":
        node.ctl(*line.split(), stdin=b'{"web": 1}')
    _run(node, "rm app.db.host")
    history = Http(node).get("/v1/history/app/db/host").json()["items"]
    check(history[0]["removed"], history)
    check_equal([item["value"]["text"] for item in history[1:]], ["1", "3", "1", "old"])


def test_http_lists_cross_mount_points_at_any_page_size(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", console="tcp://127.0.0.1:*")
    console = Http(node)
    _run(node, "mount -p app.m 2")
    _run(node, "mount app.m.inner 3")
    keys = ["app/a", "app/m/a", "app/m/inner/a", "app/m/z", "app/z"]
    for key in keys:
        _put(node, f"{key.replace('/', '.')} 1")
        body, headers = b'{"do": "acquire", "lease_ms": 60000}', {
            "Content-Type": "application/json"
        }
        check_equal(console.ask("POST", f"/v1/locks/{key}l", body, headers).status, 200)
    check_equal(console.get("/v1/keys/app/?count&recursive").json(), {"count": 17})
    whole = [item["path"] for item in console.items("/v1/keys/app/?recursive")]
    check_equal(len(whole), 17)
    for limit in (1, 2, 100):
        for query, expected in (
            ("keys/app/?recursive", whole),
            ("keys/app/?recursive&names", [path.rstrip("/") for path in whole]),
            (
                "keys/app/?match=r/a&names",
                ["app/m/inner/a", *(path.rstrip("/") for path in whole if "r/al" in path)],
            ),
            ("locks/app/?", [f"{key}l" for key in keys]),
        ):
            found = [
                item["path"]
                for item in console.items(f"/v1/{query}&limit={limit}".replace("?&", "?"))
            ]
            check_equal(found, expected, f"{query}, pages of {limit}")


def test_a_listing_describes_what_a_mount_point_leads_to(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console="tcp://127.0.0.1:*")
    _put(node, "app.d.k 1")
    _run(node, "topic add app.t")
    for path in ("app.d", "app.t"):
        _run(node, f"move-subtree {path} --to 2")
    call_group(node, 1, Op.MOUNT, ["app.unknown", 9, 0])
    index = _run(node, "get app.d -o json").record()["modify_index"]
    listed, page = _run(node, "ls app -o json"), Http(node).get("/v1/keys/app/").json()
    for items, field in ((listed.records(), "modify_index"), (page["items"], "index")):
        check_equal([item.get("topic") for item in items], [None, True, None])
        check_equal(items[0][field], index)
    _says(listed, "1 mount points show their own metadata")
    check_equal(page["unanswered"], 1)


def test_a_mount_gives_a_range_of_indexes_or_warns(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    for group in "23":
        guarded.admin("group", "add", group)
        rules = "--group", group, "ls", "@access"
        lib.until(
            lambda rules=rules: guarded.admin(*rules, code=None).code == 0, "rules are copied"
        )
    check_equal(guarded.admin("mount", "new", "2").err, "")
    check(int(guarded.admin("put", "new.k", "v").text.split()[-1]) > 1 << 24, "it has jumped")
    guarded.admin("--group", "3", "put", "other", "v")
    check_equal(guarded.admin("mount", "used", "3").err, "")
    check(int(guarded.admin("put", "used.k", "v").text.split()[-1]) > 1 << 24, "so has a used one")


def test_a_mount_brings_back_nothing_that_has_left_the_group(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    for line in "put -p a.c.e.gone v", "move-subtree a.c.e --to 2", "rm -ry a.c":
        _run(node, line)
    index = _run(node, "put a.k v").text.split()[-1]
    _says(_run(node, "mount a.c 2", 4), "move-subtree")
    _run(node, "--group 2 unmount a.c.e")
    _run(node, "mount a.c 2")
    check("gone" not in _run(node, f"diff a {index}", 1).text, "the key was gone by then")


def test_a_log_says_if_a_group_has_dropped_its_share_of_a_write(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    for line in "versions a --count 2", "mkdir -p a.m", "move-subtree a.m --to 2":
        _run(node, line)
    node.ctl("txn", "then put a.k 1", "put a.m.k 1")
    check_equal(_run(node, "log a").err, "")
    for value in "234":
        _run(node, f"put a.m.k {value}")
    _says(_run(node, "log a"), "may lack changes")


def test_a_removed_directory_comes_back_by_an_index_of_its_moved_parent(
    workspace: Workspace,
) -> None:
    node = workspace.node(groups="1-4")
    _run(node, "put -p a.m.k old")
    _run(node, "move-subtree a.m --to 2")
    index = _run(node, "put a.k v").text.split()[-1]
    for line in "move-subtree a --to 3", "move-subtree a --to 4", "put a.m.k new", "rm -ry a.m":
        _run(node, line)
    _run(node, f"revert a.m {index}")
    check_equal(_run(node, "get a.m.k").text, "old")


def test_versions_that_went_with_a_forced_unmount_are_lost_and_not_absent(
    workspace: Workspace,
) -> None:
    node = workspace.node(groups="1,2")
    _run(node, "versions a --count 9")
    index = _run(node, "put -p a.m.k v").text.split()[-1]
    for line in "move-subtree a.m --to 2", "unmount --force a.m", "put a.m.k v":
        _run(node, line)
    _run(node, f"get --at {index} a.m.k", 1)
    check(_run(node, f"revert a {index}", None).code != 0, "the revert is not complete")
    check_equal(_run(node, "get a.m.k").text, "v")


if __name__ == "__main__":
    lib.main(globals())
