"""Kept versions: dtctl versions, log, revert and forget --versions."""

import json
from pathlib import Path

import lib
from lib import Node, Ran, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.backups import restored_node
from helpers.http_api import PORT, Api
from helpers.topics import Topic
from operation_names import Op


def _run(node: Node, line: str, code: int = 0) -> Ran:
    ran: Ran = node.ctl(*line.split(), code=code)
    return ran


def _put(node: Node, words: str) -> int:
    return int(_run(node, f"put -p {words} -o json").record()["index"])


def _says(ran: Ran, text: str) -> None:
    check(text in ran.err + ran.text, ran.err + ran.text)


def _apply(node: Node, path: str, text: str, *flags: str) -> int:
    node.ctl("apply", "-", "--format", "yaml", "--to", path, *flags, stdin=text.encode())
    return int(json.loads(_run(node, f"log {path} -n 1 -o json").lines[0])["index"])


def _holds(node: Node, path: str, document: object) -> None:
    check_equal(json.loads(_run(node, f"export {path} --format json").text), document)


def _keeping(workspace: Workspace, **settings: str) -> Node:
    node: Node = workspace.node(**settings)
    _run(node, "versions v --count 20")
    return node


def test_versions_survive_a_restart_and_a_restore(workspace: Workspace) -> None:
    node = workspace.node()
    _put(node, "shop.db.host old")
    _run(node, "versions shop --count 3")
    _says(_run(node, "versions shop --age 7d"), "shop\tcount 3, age 7d")
    good = _put(node, "shop.db.port 1")
    _put(node, "shop.db.host new\x1b")
    _run(node, "rm -ry shop")
    log = _run(node, "log shop").text
    check("~ shop.db.host\told\tnew\\x1b\n" in log and "- shop.db.port\t1\n" in log, log)
    check_equal(_run(node, "ls -R .").text, "")
    backup = Path(workspace.path, "backup")
    node.ctl("backup", "save", str(backup))
    node.kill()
    for each in (node.start(), restored_node(workspace, backup)[0]):
        check_equal(_run(each, "log shop").text, log)
        _run(each, f"revert shop.db {good}")
        check_equal(_run(each, "ls -v shop.db").text.split(), ["host", "old", "port", "1"])
    _run(node, "versions shop --count 0 --age 0", 2)
    _run(node, "versions shop --age 30", 2)
    _run(node, "versions shop --off", 2)
    _run(node, "versions shop --age 1s")
    until(lambda: not _run(node, "log shop").text, "the versions expire")
    _run(node, "versions shop --off --yes")
    _says(_run(node, "log shop", 3), "dtctl versions")


def test_revert_undoes_one_write_or_names_what_prevents_it(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions a --count 2")
    first, second = _put(node, "a.k 1"), _put(node, "a.k 2")
    busy = [_put(node, f"a.busy {number}") for number in range(4)]
    _says(_run(node, f"revert a {first} --undo", 4), f"a.k was changed again at index {second}")
    _run(node, f"revert a {second} --undo -m oops")
    check_equal(_run(node, "ls -v a").text.split(), ["busy", "3", "k", "1"])
    check_equal(_run(node, "log a -n 1").lines[1:], ["    oops", "~ a.k\t2\t1"])
    _says(_run(node, f"revert a.k {busy[3]} --undo"), "nothing to undo")
    check_equal(_run(node, f"revert a {first} -n").lines[0], "- a.busy", "from the history")
    _run(node, f"forget {busy[3]}")
    lost = f"a.busy at index {first} is not kept; its versions go back to index {busy[1]}"
    _says(_run(node, f"revert a {first}", 1), lost)


def test_a_large_change_is_logged_reverted_and_erased(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions a --count 5")
    items = [[0, f"d.{number}", "v"] for number in range(12000)]
    Topic(node).call(Op.PATCH, ["a", "import", None, items])
    _run(node, "mkdir a.live --ttl 1h")
    index = _put(node, "a.live.k 1")
    before = _run(node, "ls -Rv a").out
    _run(node, "rm -ry a.d")
    _run(node, f"revert a {index}")
    check(_run(node, "ls -Rv a").out == before, "reverted")
    check_equal(len(_run(node, "log a.d -n 1").lines), 12002)
    check_equal(_run(node, "forget --versions a --yes -o json").record()["erased"], 12000)


def test_versions_count_in_the_quota(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions t.a --count 100")
    _run(node, "quota set t --bytes 2500")
    for letter in "xyz":
        _put(node, f"t.a.k {letter * 1000}")
    _says(_run(node, "put t.a.k small", 8), "kept versions take")
    _run(node, "put t.other 1", 8)
    _run(node, "rm t.a.k")
    _run(node, "versions t.a --count 1")
    _put(node, "t.a.k small")


def test_versions_move_with_their_subtree(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    _run(node, "versions t.a --count 20")
    first = _apply(node, "t.a", "{port: 1, host: old}", "-m", "first")
    _apply(node, "t.a", "{port: two, host: new}", "-m", "second")
    for target in ("2", "parent"):
        asked = (
            "log t.a -o json",
            "versions t.a",
            f"revert t.a {first} --dry-run",
            f"get t.a.host --at {first}",
            f"diff t.a.host {first}",
            f"diff t.a.host {first} --keys-only",
        )
        before = [_run(node, line).text for line in asked]
        _run(node, f"move-subtree t --to {target}")
        check_equal([_run(node, line).text for line in asked], before)
        _run(node, f"revert t.a {first}")
        _holds(node, "t.a", {"port": 1, "host": "old"})
        _put(node, f"t.a.host {target}")


def _log(node: Node, path: str) -> list[tuple[object, ...]]:
    fields = "message", "path", "before", "after"
    records = _run(node, f"log {path} -o json").records()
    return [(each["index"], *((each[at] or {}).get("text") for at in fields)) for each in records]


def test_a_subtree_keeps_versions_in_several_groups(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3,4", console=PORT)
    _run(node, "--group 4 put used 1")  # So the mount does not give it indexes of its own.
    _run(node, "mount -p s.early 4")
    _run(node, "versions s --count 20")
    first = _apply(node, "s", "{db: {port: 1, host: a}, early: {k: 1}, web: 1}", "-m", "one")
    start = json.loads(_run(node, "export s --format json").text)
    log = _log(node, "s")
    _run(node, "move-subtree s.db --to 2")
    check_equal(_log(node, "s"), log)
    _run(node, "mount s.db.new 3")
    single = _put(node, "s.db.new.secret 1")
    both = _apply(node, "s", "{db: {port: x, host: b}, early: {k: 2}, web: 2}", "-m", "two")
    last = _put(node, "s.db.new.secret 2")
    log = _log(node, "s")
    indexes = list(dict.fromkeys(change[0] for change in log))
    check_equal(indexes[:3] + indexes[4:], [last, both, single, first])
    paths = ["s.db.%types", "s.db.host", "s.db.port", "s.early.k", "s.web"]
    check_equal([change[2] for change in log if change[:2] == (both, "two")], paths)
    check_equal(_run(node, f"get s.db.host --at {single}").lines, ["a"])
    check_equal(len(_run(node, f"diff s {single}").lines), 6)
    api, paged, query = Api(node), [], "limit=1"
    while not query.endswith("None"):
        page = api(200, f"GET log/s?{query}")
        paged += [item["index"] for item in page["items"]]
        query = f"limit=1&before={page['next']}"
    check_equal(paged, indexes)
    check_equal(api.http.ask("GET", f"/v1/keys/s/db/port?at={single}").body, b"1")
    _run(node, "versions s --count 30")
    (setting,) = _run(node, "versions . -o json").records()
    check_equal((setting["count"], setting["versions"]), (30, len(log)))
    _says(_run(node, "versions s.db --count 1", 4), "s keeps versions")
    _says(_run(node, "quota set s.early --bytes 100"), "bytes=24/100")
    _says(_run(node, f"revert s {last - 1} --dry-run", 1), "use an index that dtctl log shows")

    backup = Path(workspace.path, "backup")
    node.ctl("backup", "save", str(backup))
    node.kill()
    for each in (restored_node(workspace, backup)[0], node.start()):
        check_equal(_log(each, "s"), log)
        _run(each, f"revert s {both} --undo -m back")
        _holds(each, "s", {**start, "db": {**start["db"], "new": {"secret": "2"}}})
        check_equal(_run(each, f"revert s {first} -m all").err, "")
        _holds(each, "s", start)
    _run(node, "mount s.db.new 3")
    _run(node, "forget --versions s --yes")
    check_equal({change[3] for change in _log(node, "s")}, {None})
    _run(node, f"get s.db.new.secret --at {single}", 1)
    log = _log(node, "s")
    _run(node, "move-subtree s.db --to parent")
    check_equal(_log(node, "s"), log)
    _run(node, "group set 3 read-only=yes")
    _says(_run(node, "versions s --off --yes", 5), "s.db.new is in another group")
    _says(_run(node, "versions s.db.new", 1), "different settings")
    _run(node, "group set 3 read-only=default")
    _run(node, "versions s --off --yes")
    _says(_run(node, "versions ."), "none are kept")


def test_the_index_of_a_write_across_groups_is_one_of_the_log(workspace: Workspace) -> None:
    node = _keeping(workspace, groups="1,2")
    _put(node, "v.k 1")
    _run(node, "move-subtree v --to 2")
    index = _run(node, "mv v.k out -o json").record()["index"]
    last = _put(node, "v.other 1")
    check_equal([change[0] for change in _log(node, "v")[:2]], [last, index])
    _run(node, f"forget {last}")
    _run(node, f"get v --at {last - 1}", 1)
    _run(node, f"revert v {index} --undo")
    _holds(node, "v", {"k": "1", "other": "1"})
    # The log cannot place an index of a group that is far ahead of its own.
    _put(node, "far.k 1")
    _run(node, "move-subtree far --to 2")
    _run(node, "move-subtree far --to 1")
    _says(_run(node, f"log v {_put(node, 'far.k 2')}"), "may begin too early or too late")
    check_equal(_run(node, f"log v {last + 1000}").err, "")


def test_old_values_need_permission_and_can_be_erased(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 3, groups="1,2")
    guarded.admin("mount", "app", "2")
    guarded.admin("versions", "app", "--count", "5")
    alice = guarded.add("alice", "read app.open", "write app.open")
    until(lambda: guarded.ask(alice, "put", "app.open", "1", code=None).code == 0, "the rules")
    index = str(guarded.admin("put", "app.secret", "hunter2", "-o", "json").record()["index"])
    guarded.admin("put", "app.secret", "new")
    for line in ("log app", f"revert -n app.secret {index}", "forget --versions app.open"):
        guarded.ask(alice, *line.split(), code=5)
    guarded.admin("put", "app.open", "2")
    _says(guarded.ask(alice, "revert", "app.open", index), "any types stay")
    guarded.ask(alice, "rm", "app.open")
    _says(guarded.ask(alice, "revert", "app.open", index), "may have lost their type")
    _says(guarded.admin("log", "app"), "hunter2")
    guarded.admin("forget", "--versions", "app.secret", "--yes")
    guarded.cluster.nodes[guarded.leader()].kill()
    log = guarded.admin("log", "app", "--timeout", "60s").text
    check("hunter2" not in log and "(erased)\tnew" in log and "by alice" in log, log)
    _says(guarded.admin("revert", "app", index, code=1), "was erased")
    guarded.admin("get", "app.secret", "--at", index, code=1)


def test_revert_names_what_it_leaves_out(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    _run(node, "mount -p m.sub 2")
    index = _put(node, "m.k 1")
    _put(node, "m.k 2")
    _put(node, "m.live 1 --ttl 1h")
    _put(node, "m.sub.p 9")
    ran = _run(node, f"revert m {index}")
    check_equal(ran.lines[:-1], ["- m.sub.p", "~ m.k"])
    inner = _put(node, "m.sub.p 9")
    _says(ran, "(1 skipped): m.live")
    check_equal(_run(node, "get m.k").lines, ["1"])
    check_equal(_run(node, f"revert m.sub {inner}").err + _run(node, f"revert m.k {index}").err, "")
    _run(node, "versions v --count 5")
    _put(node, "v.k 1")
    index = _run(node, "mv v.k out -o json").record()["index"]
    _says(_run(node, f"revert v {index} --undo -n"), "not undone (1 skipped): out")
    _run(node, f"forget {_put(node, 'v.other 2')}")
    _says(_run(node, f"revert v {index} --undo"), "the other end of the move is not undone")
    index = _run(node, "mv v.k v.l -o json").record()["index"]
    _run(node, f"forget {_put(node, 'v.other 3')}")
    check_equal(_run(node, f"revert v {index} --undo").err, "")
    index = _run(node, "mv out v.in -o json").record()["index"]
    check_equal(_run(node, f"revert v {index} --undo -m why").lines[:-1], ["- v.in", "+ out"])


def test_an_undo_moves_keys_back_or_refuses(workspace: Workspace) -> None:
    node = _keeping(workspace)
    _put(node, "v.stays 1")
    document = {"n": 1, "l": [True]}
    node.ctl("apply", "-", "--format", "json", "--to", "o.d", stdin=json.dumps(document).encode())
    for path, flags in ("v", ""), ("v.in", "-m why"), ("v.in", ""):
        index = _run(node, "mv -p o.d v.in -o json").record()["index"]
        if path == "v":
            _run(node, f"forget {_put(node, 'other 1')}")
        check_equal(_run(node, f"revert {path} {index} --undo {flags}").err, "")
        _holds(node, "o.d", document)
        _run(node, "get v.in", 3)
    index = _run(node, "mv other v.k -o json").record()["index"]
    _put(node, "other 2")
    for flags in "", "-n":
        ran = _run(node, f"revert v {index} --undo {flags}", 4)
        _says(ran, "v.k was moved here from other, which is in use again")
        _says(ran, "--remove-moved")
    _run(node, f"revert v {index} --remove-moved", 2)
    check_equal(_run(node, f"revert v {index} --undo --remove-moved").lines[0], "- v.k")
    check_equal(_run(node, "get other").lines, ["2"])


def test_keys_without_versions_can_be_skipped(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions v --count 2")
    index = _apply(node, "v", "{a: 1, busy: x, gone: 1}")
    for number in range(4):
        _apply(node, "v", f"{{a: x, busy: {number}, new: {{busy: {number}}}}}", "--prune")
    _run(node, f"forget {_apply(node, 'v', 'new: {quiet: true}')}")
    _says(_run(node, f"revert v {index}", 1), "--skip-lost")
    _says(_run(node, "revert v 1 --skip-lost", 1), "v at index 1 is not kept")
    for flags in "-n", "-m why":
        ran = _run(node, f"revert v {index} --skip-lost {flags}")
        _says(ran, "(2 skipped): v.busy, v.new.busy")
    _holds(node, "v", {"a": 1, "busy": 3, "gone": 1, "new": {"busy": 3}})


def test_a_dry_run_lists_no_directory_that_stays(workspace: Workspace) -> None:
    node = _keeping(workspace)
    for top in "v", "unversioned":
        index = _put(node, f"{top}.k 1")
        _put(node, f"{top}.d.k 1")
        _put(node, f"{top}.d.live 1 --ttl 1h")
        check_equal(_run(node, f"revert {top} {index} -n").lines, [f"- {top}.d.k"])
        check_equal(_run(node, f"revert {top} {index}").lines[:-1], [f"- {top}.d.k"])
    index = _put(node, "v.e.k 1")
    check_equal(_run(node, f"revert v {index} --undo -n").lines, ["- v.e.k", "- v.e."])
    _put(node, "v.e.later 1")
    check_equal(_run(node, f"revert v {index} --undo -n").lines, ["- v.e.k"])


def test_revert_leaves_out_what_was_unmounted_since(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    _run(node, "mount -p z.new.m 2")
    mounted = _put(node, "z.a 1")
    _run(node, "unmount z.new.m")
    _put(node, "z.a 2")
    ran = _run(node, f"revert z {mounted}", 1)
    check_equal(ran.lines[:-1], ["~ z.a"])
    check_equal(_run(node, "get z.a").lines, ["1"])
    _says(ran, "z.new.m is left out")


def test_revert_covers_mounted_subtrees_whose_past_is_known(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    _run(node, "mount -p app.m 2")
    _run(node, "mount app.m.inner 3")
    for key in ("app.m.gone", "app.m.inner.k", "app.m.k", "app.url"):
        _put(node, f"{key} good")
    _run(node, "rm app.m.gone")
    good = _run(node, "ls -Rv app").lines
    for change in ("put app.m.k bad", "rm app.m.k", "put app.m.inner.new 1", "rm app.m.inner.k"):
        index = _put(node, "elsewhere 1")
        _put(node, "app.url bad")
        _run(node, change)
        _run(node, f"revert app {index}")
        check_equal(_run(node, "ls -Rv app").lines, good, change)
    index = _put(node, "elsewhere 1")
    for key in "app.url", "app.m.k", "app.m.inner.k":
        _put(node, f"{key} bad")
    _run(node, f"revert app {index} -m why")
    check_equal(_run(node, "ls -Rv app").lines, good)
    index = _put(node, "elsewhere 1")
    _run(node, f"--group 2 forget {_put(node, 'app.m.k bad')}")
    for command in "diff", "revert":
        _says(_run(node, f"{command} app {index}", 1), "app.m is left out")
    index = _put(node, "elsewhere 1")
    _run(node, "--group 2 put beside 4")
    check_equal(_run(node, f"diff app {index}").lines, [])


def test_a_busy_key_does_not_lower_the_limit_of_a_revert(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions v --count 2")
    before = {f"k{number}": "a" for number in range(6000)}
    index = _apply(node, "v", json.dumps(before))
    _apply(node, "v", json.dumps(dict.fromkeys(before, "b")))
    for number in range(4):
        _put(node, f"v.busy {number}")
    _run(node, f"revert v {index}")
    _holds(node, "v", before)


def test_a_type_goes_back_with_its_key(workspace: Workspace) -> None:
    node = _keeping(workspace)
    index = _apply(node, "v.b", "{tls: false, k: a}")
    for later, flags in ("{k: 1}", ""), ("{k: 1}", "-m why"), ("{k: 1, tls: 'false'}", ""):
        _apply(node, "v.b", later, "--prune")
        _run(node, f"revert v.b.tls {index} {flags}")
        _holds(node, "v.b", {"k": 1, "tls": False})
    _apply(node, "v.a", "{x: 1}")
    index = _apply(node, "v.a", "{y: 2}")
    last = _apply(node, "v.a", "{z.z: 3}")
    _run(node, f"revert v.a {index} --undo")
    check_equal(_run(node, "get v.a.%types").lines, ['{"number":["x","z%2Ez"]}'])
    _holds(node, "v.a", {"x": 1, "z.z": 3})
    _run(node, f"revert v.a.%types {last} --undo", 4)
    for write, later in ("{x: 5}", "{x: '5'}"), ("{x: 5}", "{x: 6}"):
        index = _apply(node, "v.a", write)
        _apply(node, "v.a", later)
        _says(_run(node, f"revert v.a {index} --undo", 4), "v.a.x was changed again")


def test_a_key_gets_its_type_back_once_nothing_is_in_its_way(workspace: Workspace) -> None:
    node = _keeping(workspace)
    for path in ("v.a", "plain"):
        node.ctl(
            "apply", "-", "--format", "yaml", "--to", path, stdin=b"{b: true, m: {x: 1}, n: 1}"
        )
        index = _put(node, f"{path}.s a")
        _run(node, f"rm {path}.n")
        _run(node, f"put --ttl 1h {path}.n 9")
        for reverted in (f"{path}.n", path):
            _says(_run(node, f"revert {reverted} {index}", 4), f"{path}.n. Remove them")
        _run(node, f"rm {path}.n")
        _run(node, f"rm {path}.b")
        _run(node, f"revert {path} {index}")
        _holds(node, path, {"b": True, "m": {"x": 1}, "n": 1, "s": "a"})
    _run(node, "rm -ry plain.m")
    for flags in "", "-n":
        _says(_run(node, f"revert plain.m.x {index} {flags}", 3), "revert the directory above it")
    _run(node, f"revert plain.m {index}")
    _holds(node, "plain.m", {"x": 1})


def test_types_outlast_the_count_and_their_loss_is_reported(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions v --count 2")
    first = _apply(node, "v", "{a: 1}")
    _apply(node, "v", "{a: x}")
    added = [_apply(node, "v", f"{name}: 1") for name in "bcde"]
    _run(node, f"forget {added[-1]}")
    _run(node, f"revert v {added[0]} --undo")
    check_equal(_run(node, f"revert v.a {first}").err, "")
    _holds(node, "v", {"a": 1, "c": 1, "d": 1, "e": 1})
    _run(node, f"revert v {first}")
    _holds(node, "v", {"a": 1})

    _run(node, "versions w --count 2")
    first = _apply(node, "w", "{a: 1}")
    second = _apply(node, "w", "{a: x}")
    topic = Topic(node)
    for number in range(120):
        types = json.dumps({"boolean" if number % 2 else "number": ["busy"]})
        value = "true" if number % 2 else "1"
        topic.call(Op.PATCH, ["w", "", None, [[0, "busy", value], [0, "%types", types]]])
    _run(node, f"forget {_put(node, 'other 1')}")
    _says(_run(node, f"revert w.a {second + 5} -n", 1), "w.a keeps its present type")
    _says(_run(node, f"revert w {second + 5} -n --skip-lost", 1), "keep their present types")
    for line in f"{second} --undo", first:
        _says(_run(node, f"revert w.a {line} -n"), "~ w.%types")
    _run(node, f"revert w.a {first}")
    _holds(node, "w", {"a": 1, "busy": True})


def test_the_log_of_a_key_shows_a_change_of_its_type(workspace: Workspace) -> None:
    node = _keeping(workspace)
    _apply(node, "v", "{port: 1}")
    index = _apply(node, "v", "{port: '1'}", "-m", "quote")
    for text in "{other: 1}", "{port: 2}", "{port: '2'}":
        _apply(node, "v", text)
    quoted = "~ v.port\t1\t1\t(number -> text)"
    check_equal(
        [line for line in _run(node, "log v.port").lines if "v.port" in line],
        ["~ v.port\t2\t2\t(number -> text)", "~ v.port\t1\t2", quoted, "+ v.port\t1"],
    )
    check_equal(_run(node, f"log v.port {index} -n 1").lines[1:], ["    quote", quoted])
    record = _run(node, "log v.port -n 1 -o json").record()
    check_equal([record["before_type"], record["after_type"]], ["number", "text"])
    check_equal(
        [line for line in _run(node, "log v").lines if "v.port" in line],
        [
            "~ v.port\t2\t2\t(number -> text)",
            "~ v.port\t1\t2\t(text -> number)",
            quoted,
            "+ v.port\t1",
        ],
    )
    check_equal(_run(node, f"log v {index} -n 1").lines[-1], quoted)


def test_types_in_several_parts_are_merged(workspace: Workspace) -> None:
    node = _keeping(workspace)
    _apply(node, "v", "{k: a}")
    many = {f"{number:x>200}": number for number in range(1500)}
    index = _apply(node, "v", json.dumps(many))
    extra = _apply(node, "v", "{a: 1}")
    _apply(node, "v", "{b: true}")
    _run(node, f"revert v {extra} --undo")
    _holds(node, "v", {"k": "a", "b": True, **many})
    _run(node, f"revert v {index} --undo")
    check_equal(_run(node, "ls v").lines, ["%types", "b", "k"])


def test_revert_leaves_no_gap_in_a_list(workspace: Workspace) -> None:
    node = _keeping(workspace)
    one, two, three = (_apply(node, "v", f"l: [{text}]") for text in ("a", "a, 2", "a, 2, 3"))
    for line in f"v {two} --undo", f"v.l.1 {one}":
        _says(_run(node, f"revert {line}", 4), "v.l.1 cannot go back alone")
    for index, rest in (three, ["a", 2]), (two, ["a"]):
        _run(node, f"revert v {index} --undo")
        _holds(node, "v", {"l": rest})
    _says(_run(node, f"revert v.l.2 {three}", 4), "gap")


def test_a_partial_revert_keeps_the_kind_of_each_directory(workspace: Workspace) -> None:
    node = _keeping(workspace)
    # The three states of `l`, the path to take back to the first, and the result or the refusal.
    cases: list[tuple[str, str, str, str, object]] = [
        ("[a, b, c]", "[a, b]", "", "l.2", "gap"),
        ("[1]", "[]", "", "l.0", [1]),
        ("[[{k: 1}]]", "[[{}]]", "", "l.0.0.k", [[{"k": 1}]]),
        ("[a, {k: 1}]", "[a, {}]", "", "l.1.k", "gap"),
        ("[a, {k: 1}]", "[a, {}]", "[b]", "l.1.k", ["b", {"k": 1}]),
        ("{p: 1, q: 2}", "{p: 1}", "[x]", "l.q", "was a map then"),
        ("{m: {k: 1}}", "{m: {}}", "[x]", "l.m.k", "was a map then"),
        ("[a, b]", "[a]", "{p: 1}", "l.1", "was a list then"),
    ]
    for first, second, third, path, expected in cases:
        before = _apply(node, "v", f"{{z: 1, l: {first}}}", "--prune")
        index = _apply(node, "v", f"{{z: 1, l: {second}}}", "--prune")
        for line in f"v {index} --undo", f"v.{path} {before}", f"v.{path} {before} -m why":
            _apply(node, "v", f"{{z: 1, l: {third}}}" if third else "z: 1", "--prune")
            if isinstance(expected, str):
                _says(_run(node, f"revert {line}", 4), expected)
            else:
                _run(node, f"revert {line}")
                _holds(node, "v", {"z": 1, "l": expected})


def test_a_directory_becomes_a_key_again_with_a_message(workspace: Workspace) -> None:
    node = _keeping(workspace)
    before = _apply(node, "v", "{z: 1, b: x}")
    for undoes in False, True:
        index = _apply(node, "v", "{z: 1, b: {c: 1}}", "--prune")
        _run(node, f"revert v.b {index} --undo -m why" if undoes else f"revert v.b {before} -m why")
        _holds(node, "v", {"z": 1, "b": "x"})
        _says(_run(node, "log v -n 1"), "why")


def test_a_revert_from_the_history_lists_only_differences(workspace: Workspace) -> None:
    node = workspace.node()
    _run(node, "versions v --count 2")
    index, *_ = (_put(node, f"v.k {number}") for number in range(5))
    check_equal(_run(node, f"revert v {index}").lines[0], "~ v.k")
    for flags in "-n", "", "-m why":
        check_equal(_run(node, f"revert v {index} {flags}").lines, [])


def test_a_part_of_a_moved_directory_moves_back_with_its_type(workspace: Workspace) -> None:
    node = _keeping(workspace)
    _put(node, "v.stays 1")
    document = b"{p: 1, q: true, l: [2], m: [3, 4]}"
    for name in "remembered", "forgotten":
        node.ctl("apply", "-", "--format", "yaml", "--to", f"o.{name}", stdin=document)
        index = _run(node, f"mv o.{name} v.{name} -o json").record()["index"]
        if name == "forgotten":
            _run(node, f"forget {_put(node, 'other 1')}")
        for path in "l.0", "p", "q":
            _run(node, f"revert v.{name}.{path} {index} --undo")
        _says(_run(node, f"revert v.{name}.m.1 {index} --undo", 4), "gap")
        _holds(node, f"o.{name}", {"p": 1, "q": True, "l": [2]})
        _holds(node, f"v.{name}", {"l": [], "m": [3, 4]})


def test_a_mistyped_path_is_noticed(workspace: Workspace) -> None:
    node = _keeping(workspace)
    index = _put(node, "v.secret 1")
    _run(node, "rm v.secret")
    for flags in "", "--undo", "-m why":
        _says(_run(node, f"revert v.typo {index} {flags}", 3), "v.typo")
    for path in "v.secret", "typo":
        _says(_run(node, f"revert {path} {index - 1}"), f"{path} does not exist")
    _says(_run(node, "log v.typo"), "no changes are kept")
    _says(_run(node, "forget --versions v.typo", 3), "nothing was erased")
    _run(node, f"get v.secret --at {index}")
    for erased in 1, 0:
        check_equal(
            _run(node, "forget --versions v.secret --yes -o json").record()["erased"], erased
        )


if __name__ == "__main__":
    lib.main(globals())
