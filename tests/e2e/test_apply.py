"""dtctl apply, diff --file and export --format."""

import json
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from terminal import Terminal
from helpers.commands import field, run, says, with_group


def apply(
    node: Node | Cluster, document: Any, flags: str = "", code: Any = 0, to: str = "s"
) -> Any:
    line = f"apply - --format json -t 60s --to {to} {flags}"
    target = node.nodes[1] if isinstance(node, Cluster) else node
    return run(target, line, code, json.dumps(document).encode())


def diff(node: Node | Cluster, document: Any, flags: str = "", code: int = 0) -> Any:
    return run(node, f"diff s -f - --format json {flags}", code, json.dumps(document).encode())


def holds(node: Node | Cluster, document: Any) -> None:
    found = json.loads(run(node, "export s --format json").out)
    check_equal(json.dumps(found, sort_keys=True), json.dumps(document, sort_keys=True))


def test_a_type_moves_and_goes_with_its_key(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "versions s --count 9")
    apply(node, {"db": {"pool": 2}, "gone": 1, "on": True, "port": 5432})
    run(node, "mv s.port s.db.port")
    run(node, "txn -", 0, b"then\nmv s.on s.off\nrm s.gone\nput s.gone 1\n")
    moved = {"db": {"pool": 2, "port": 5432}, "gone": "1", "off": True}
    holds(node, moved)
    check_equal(diff(node, moved).out, b"")
    index = field(node, "mv s.db.pool s.pool", "index")[0]
    check_equal(run(node, "log s -n 1").lines[1:], ["- s.db.pool\t2", "+ s.pool\t2"])
    check("s.%types" in field(node, "log s -n 1", "path"), "the records have all keys")
    undo = f"revert s {index} --undo"
    arguments = [workspace.program("dtctl"), "-e", node.endpoint, *undo.split(), "-n"]
    Terminal(workspace, arguments, {}).wait("- s.pool\r\n+ s.db.pool\r\n")
    check("~ s.db.%types" in run(node, undo).lines, "a script gets the released lines")
    holds(node, moved)
    apply(node, {"0": "a"}, to="s.l")
    apply(node, ["a"], "--prune", to="s.l")
    check_equal(run(node, "log s -n 1").lines[1:], ["~ s.l.%types"])


def test_the_keys_that_stay_keep_their_types(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"a": 1, "b": 2, "d": {"t": 4}, "t": 3})
    check_equal(run(node, "rm s --to b -n").lines, ["would remove 1"])
    check_equal(field(node, "rm s --to b -y", "nodes"), [1])
    check_equal(run(node, "rm s --prefix %types -n").lines, ["would remove 1"])
    holds(node, {"b": 2, "t": 3, "d": {"t": 4}})
    run(node, "put --convert --ttl 1h s.t 3")
    run(node, "put --convert --ttl 1h s.d.t 4")
    for flags in "", "--prune":
        apply(node, {"b": True}, flags)
        check_equal(run(node, "get s.%types").lines, ['{"number":["t"],"boolean":["b"]}'])
        check_equal(run(node, "get s.d.%types").lines, ['{"number":["t"]}'])
    diff(node, {"b": True})


def test_a_restore_in_several_transactions_removes_typed_keys(workspace: Workspace) -> None:
    node = workspace.node()
    before = {"a": {"t": "x"}, "b": {"n": 1}}
    apply(node, before)
    backup = os.path.join(workspace.path, "backup.snapshot")
    run(node, f"snapshot save {backup}")
    apply(node, dict.fromkeys(before, {f"k{number}": number for number in range(3000)}))
    run(node, f"snapshot restore {backup} s -y")
    holds(node, before)


def test_a_change_is_reviewed_applied_and_audited(workspace: Workspace) -> None:
    audit = os.path.join(workspace.path, "audit")
    node = workspace.node(audit_file=audit)
    apply(node, {"db": {"port": 5432, "pool": 20}, "old": {"k": "v"}, "text": "a\nb\nc\n"})
    file = workspace.file("s.yaml", b'db: {port: 5432, pool: "20", a.b: x}\ntext: "a\\nB\\nc\\n"\n')
    line = f"apply {file} --to s --prune"
    shown = [
        "+ s.db.a%2Eb\tx",
        "~ s.db.pool\t20\t20\t(number -> text)",
        "- s.old.",
        "- s.old.k\tv",
        "~ s.text",
        "    - b",
        "    + B",
    ]
    check_equal(run(node, f"diff s --file {file}", 4).lines, shown)
    check("\tx" not in run(node, f"{line} -nk").text, "--keys-only hides values")
    dry = run(node, f"{line} -n")
    check_equal(dry.lines[:-1], shown)
    token = dry.text.split()[-1]
    apply(node, {"another": "file"}, f"--prune --expect {token}", 4)
    run(node, "put s.old.k w")
    says(run(node, f"{line} --expect {token}", 4), "since the dry run")
    token = run(node, f"{line} -n -ojson").records()[-1]["token"]
    run(node, f"{line} --guard lock=1", 4)
    check(
        run(node, f'{line} --expect {token} -m why"\x1b').text.startswith(
            "1 created, 2 changed, 2 removed"
        ),
        "summary",
    )
    check_equal(field(node, "get -l s.db.port", "version"), [1])
    check_equal(run(node, f"diff s --file {file}").out, b"")
    check_equal(run(node, line).text, "nothing to change\n")
    wanted = 'remove\ts.old\tSUCCESS\twhy"\\x1b'
    until(lambda: wanted in node.ctl("audit", "s", audit, code=None).text, "the audit line")


def random_value(chance: random.Random, depth: int) -> Any:
    kind = chance.randrange(4) if depth < 3 else 3
    if kind < 2 or depth == 0:
        names = chance.sample(["a", "a.b", "a-", "", "%types"], chance.randrange(4))
        return {name: random_value(chance, depth + 1) for name in names}
    if kind == 2:
        return [random_value(chance, depth + 1) for _ in range(chance.randrange(3))]
    return chance.choice([20, "20", True, None, "", 1.5])


def merged(old: Any, new: Any) -> Any:
    if isinstance(old, (dict, list)) and old and type(old) is not type(new):
        raise TypeError
    if isinstance(old, dict) and isinstance(new, dict):
        return old | {name: merged(old.get(name), value) for name, value in new.items()}
    return new


def test_random_documents_agree_with_a_model(workspace: Workspace) -> None:
    node = workspace.node()
    chance = random.Random(1)
    state: Any = {}
    for step in range(45):
        document = random_value(chance, 0)
        try:
            state, code = merged(state if step % 3 else {}, document), 0
        except TypeError:
            code = 4
        apply(node, document, "" if step % 3 else "--prune --allow-empty", code)
        holds(node, state)


def test_keys_outside_the_file_are_not_rewritten(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"list": [1, 2, 3], "n": 1})
    run(node, "rm s.list.1")
    run(node, "put s.100% old")
    apply(node, {"100%": True})
    check_equal(
        [run(node, f"get s.{name}").text.strip() for name in ("list.2", "100%")], ["3", "true"]
    )
    holds(node, {"list": [1, 3], "n": 1, "100%": True})
    diff(node, {"n": 1}, "--ignore-extra")
    run(node, "put s.%types broken")
    says(apply(node, {"n": 2}, code=4), "%types")
    says(run(node, "export s --format json", 4), "%types")
    apply(node, {"n": 2}, "--prune")
    holds(node, {"n": 2})


def test_temporary_keys_and_topics_stay(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"web": {"k": "v"}})
    for line in (
        "mkdir --ttl 1h s.web.up",
        "put s.web.up.k v",
        "topic add s.t",
        "topic add feed --source s.web",
    ):
        run(node, line)
    says(apply(node, {"web": {"up": 1}}, code=4), "web.up")
    apply(node, {"web": 1}, "--prune", 4)
    apply(node, {"a": 1}, "--prune")
    run(node, "get s.web.up.k")
    diff(node, {"a": 1})
    holds(node, {"a": 1, "web": {}})
    says(run(node, "export s --format yaml"), "not exported")
    check("s.web.k" in run(node, "read feed -ojson").text, "the change feed has the removal")


def test_an_empty_map_keeps_a_directory_for_registrations(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"a": 1})
    run(node, "put -p --ttl 1h s.web.one up")
    diff(node, {"a": 1, "web": {}})
    run(node, "rm s.web.one")
    diff(node, {"a": 1, "web": {}})
    check_equal(diff(node, {"a": 1}, code=4).lines, ["- s.web."])


def test_a_flag_is_not_taken_for_a_missing_value(workspace: Workspace) -> None:
    node = workspace.node()
    line = "apply " + workspace.file("a.yaml", b"a: 1")
    for refused in (
        *(f"{line} --to s -m {flag}" for flag in ("--dry-run", "-nk", "--expect=1", "-g 1", "--")),
        f"{line} --to --dry-run",
        "revert s 1 -m --dry-run",
        "diff s --file --ignore-extra",
        "exec --env --once -- true",
        "lock held --value --shared -- true",
    ):
        says(run(node, refused, 2), "needs a value")
    check_equal(run(node, "ls").out, b"")
    for message in (["--message=--dry-run"], ["-m", "--other"], ["-m", "-the old pool"]):
        node.ctl(*line.split(), "--to", "s", *message)
    holds(node, {"a": 1})
    run(node, "exec --env s --prefix X_ --cache none -- true --env --once")


def test_a_refusal_changes_nothing(workspace: Workspace) -> None:
    node = workspace.node()
    state = {"a": "", "z": "x" * 500}
    apply(node, state)
    schema = workspace.file("schema.json", b'{"required": ["z"]}')
    apply(node, {"a": ""}, f"--schema {schema}")
    apply(node, {"a": ""}, f"--schema {schema} --prune", 2)
    for empty in (
        workspace.file("e.yaml", b"{}"),
        workspace.file("e.env"),
        workspace.directory("e"),
    ):
        says(run(node, f"apply {empty} --to s --prune", 2), "--allow-empty")
    twice = workspace.file("twice.yaml", b"a: 1\na: 2\n")
    says(run(node, f"apply {twice} --to s", 2), "twice.yaml:2")
    for line in (
        "apply - --to s",
        f"apply {schema}",
        f"apply {schema} --to=",
        f"apply {schema} --to s --format xml",
        f"apply {schema} --to s --expect=",
        f"apply {schema} --to s -m {'m' * 1025}",
        f"apply {schema} --to @access",
        f"diff s 1 -f {schema}",
        "diff s 1 --ignore-extra",
        "export s",
        "export s out --format json",
        "export s --format json -ojson",
    ):
        run(node, line, 2)
    run(node, "export none --format json", 3)
    apply(node, "text", "--prune", 2)
    apply(node, {"@quota": {}}, code=2, to=".")
    apply(node, {"k": 1}, code=4, to="s.a")
    says(apply(node, {"big": "x" * 1_100_000}, "-n", 8), "s.big")
    says(apply(node, {i: "x" * 1_000_000 for i in range(9)}, code=8), "in parts")
    run(node, "quota set s --bytes 600")
    says(apply(node, {"a": "1", "b": "x" * 500}, code=8), "s.b")
    holds(node, state)
    apply(node, {"s": {"a": "x" * 500, "z": ""}}, "--prune", to=".")
    shown = run(node, "quota show s").text
    check(shown.startswith("s\t"), f"the quota has survived the pruning: {shown}")


def test_a_directory_is_stored_as_import_stores_it(workspace: Workspace) -> None:
    node = workspace.node()
    folder = workspace.directory("conf")
    workspace.file("conf/d/nginx.conf", b"\xff\0")
    os.symlink("d/nginx.conf", f"{folder}/link")
    run(node, f"import {folder} --to imported")
    workspace.file("conf/.git/HEAD")
    run(node, f"apply {folder} --to s")
    check_equal(
        run(node, "ls -Rv s").text.replace("s.", ""),
        run(node, "ls -Rv imported").text.replace("imported.", ""),
    )
    os.mkfifo(f"{folder}/pipe")
    says(run(node, f"apply {folder} --to s --prune", 1), "pipe")


def test_each_format_makes_a_round_trip(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"A": "x y", "B": "20"})
    for name in "json", "yaml", "toml", "env", "properties", "ini", "consul.json", "etcd.json":
        text = run(node, f"export s --format {name.split('.')[0]}").out
        run(node, f"diff s --file {workspace.file('s.' + name, text)}")
    apply(node, {"B": 20})
    says(run(node, "export s --format env", 4), "--no-types")
    run(node, "export s --format env --no-types")


def test_a_terminal_gets_colours_but_no_stored_controls(workspace: Workspace) -> None:
    node = workspace.node()
    file = workspace.file("s.json", b'{"k": "\\u001b[2J"}')
    arguments = [workspace.program("dtctl"), "-e", node.endpoint, "apply", "-n", file, "--to", "s"]
    Terminal(workspace, arguments, {"TERM": "xterm"}).wait("\x1b[32m+ s.k\t\\x1b[2J\x1b[0m")


def test_a_document_covers_mount_points(workspace: Workspace) -> None:
    cluster = with_group(workspace)
    apply(cluster, {"z": 1})
    run(cluster, "mount s.m 5")
    apply(cluster, [True], to="s.m")
    holds(cluster, {"m": [True], "z": 1})
    diff(cluster, {"m": [True], "z": 1})
    diff(cluster, {"m": [], "z": 1}, code=4)
    for document in ({"m": [2, None], "z": 2}, {"m": {}, "z": 3}, {"m": {"n": 1.5}}):
        apply(cluster, document, "--prune")
        holds(cluster, document)
        check_equal(run(cluster, "mounts").lines, ["s.m\t5"])
    apply(cluster, {"m": True}, "--prune")
    holds(cluster, {"m": True})
    check_equal(run(cluster, "mounts").lines, [])


def test_concurrent_applies_never_mix(workspace: Workspace) -> None:
    node = workspace.node()

    def write(name: str) -> None:
        for i in range(8):
            check(apply(node, {f"{name}{i}": ""}, "--prune", None).code in (0, 4), "exit code")
            check_equal(len(run(node, "ls s").lines), 1)

    with ThreadPoolExecutor() as pool:
        list(pool.map(write, "abc"))


def test_an_export_of_several_pages_shows_one_state(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"a": "", "m": {i: "x" * 600_000 for i in range(3)}})
    stop = threading.Event()

    def rename() -> None:
        while not stop.is_set():
            run(node, "shell", stdin=b"mv s.a s.z\nmv s.z s.a\n" * 10)

    with ThreadPoolExecutor() as pool:
        renaming = pool.submit(rename)
        try:
            exports = [node.ctl("export", "s", "--format", "json", code=None) for _ in range(12)]
        finally:
            stop.set()
        renaming.result()
    for ran in [*exports, run(node, "export s --format json")]:
        check("kept changing" in ran.err if ran.code else len(json.loads(ran.out)) == 2, ran.err)


def test_a_large_file_is_one_write_when_the_leader_dies(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 3).start()
    document = {f"k{i}": i for i in range(50_000)}
    file = workspace.file("s.json", json.dumps(document).encode())
    leader = cluster.leader()
    with ThreadPoolExecutor() as pool:
        applying = pool.submit(cluster.ctl, "apply", file, "--to", "s", "-ojson", timeout="100s")
        until(lambda: applying.done() or cluster.status(leader).get("sessions"), "apply has begun")
        cluster.nodes[leader].kill()
        index = applying.result().record()["index"]
    cluster.leader(but=leader)
    for name in "k0", "k9999":
        check_equal(field(cluster, f"get -l s.{name}", "modify_index"), [index])
    holds(cluster, document)


if __name__ == "__main__":
    lib.main(globals())
