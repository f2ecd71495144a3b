"""Administrative acts and their refusals in the audit file and the log; files that are deleted."""

from __future__ import annotations

import base64
import json
import os
import re
import shlex
import shutil
from typing import Any, Callable

import lib
from lib import check, check_equal, until
from test_metrics import samples, where
from helpers.access import DENIED, REFUSED, Guarded, code, connect
from helpers.audit import Line, content, entries
from helpers.bodies import BODIES, PATH, operations
from helpers.console import Http
from operation_names import Op

import dongting_client as dongting

LINES_MAX = 60  # refusals of one key that get a line in one minute
ONLY_LOOK = {
    "slow",
    "report",
    "usage",
    "group_usage",
    "node_settings",
    "cluster_get",
    "session_list",
    "session_nodes",
    "subtree_status",
    "subtree_check",
    "transaction_list",
    "watch_list",
}
OVERRIDE, CSI = "\u202e", "\u009b"


def audited(workspace: lib.Workspace, **settings: str) -> tuple[Guarded, str]:
    """A guarded cluster of one node with an audit file, and that file."""
    path = os.path.join(workspace.path, "audit.log")
    return Guarded(workspace, 1, audit_file=path, **settings), path


def acts(path: str) -> list[Line]:
    return [line for line in map(json.loads, content(path).splitlines()) if "act" in line]


def shown(guarded: Guarded, path: str, *question: str) -> list[list[str]]:
    """What dtctl audit prints, in columns, without the time."""
    return [line.split("\t")[1:] for line in guarded.run("audit", *question, path).lines]


def administrative_operations() -> set[str]:
    """The names of the operations whose row asks for the right operate or admin."""
    table = content(os.path.join(lib.ROOT, "transport/protocol/protocol_operation.h"))
    return set(re.findall(r"X \(\w+, +\d+, (\w+), +\w+, +(?:OPERATE|ADMIN),", table))


def test_every_administrative_operation_is_recorded_when_refused_and_when_allowed(
    workspace: lib.Workspace,
) -> None:
    guarded, path = audited(workspace, groups="1-2")
    names = administrative_operations()
    check(len(names) >= 20, f"operations found in the table: {names}")
    numbers = {name: number for number, name in operations().items()}
    bodies: dict[str, Any] = {
        **BODIES,
        "slow": [],
        "report": None,
        "usage": None,
        "node_settings": None,
        "node_set": [[[b"log-level", b"info"]]],
    }
    answers = {}
    for who, grant in (("alice", "all app"), ("bob", "admin .")):
        client = connect(guarded, guarded.add(who, grant))
        client.group = 2
        until(
            lambda: code(client, dongting.PUT, b"app", b"1")
            in (dongting.SUCCESS, dongting.OVERWRITTEN),
            "group 2 serves",
        )
        for name in sorted(
            names, key=lambda name: (name == "group_remove", name == "group_restart", name)
        ):
            answers[who, name] = client.wait(
                client.send(numbers[name], bodies.get(name, [PATH]))
            ).code
        client.close()
    guarded.cluster.nodes[1].stop()
    check_equal({answers["alice", name] for name in names}, {REFUSED}, "what alice is answered")
    expected = [
        (who, name, answer)
        for (who, name), answer in answers.items()
        if who == "alice" or name not in ONLY_LOOK
    ]
    found = [
        (line["name"], line["act"], line["code"])
        for line in acts(path)
        if line["name"] in ("alice", "bob")
    ]
    check_equal(sorted(found), sorted(expected), "the acts in the file")
    for who in ("alice", "bob"):
        printed = {columns[1] for columns in shown(guarded, path, ".", "--who", who)} - {"put"}
        check_equal(
            printed,
            names - (ONLY_LOOK if who == "bob" else set()),
            f"what dtctl audit shows of {who}",
        )


def administer(guarded: Guarded) -> list[tuple[str, str, bool, str]]:
    """Do one act of each kind. Returns who did what, and a pattern for its details."""
    alice, bob = guarded.add("alice", "all app"), guarded.add("bob", "operate")
    guarded.admin("access", "grant", "--role", "reader", "read", "app")
    guarded.admin("access", "revoke", "bob", "operate")
    guarded.admin("access", "grant", "bob", "admin", ".")
    guarded.admin("mkdir", "app")
    guarded.ask(alice, "access", "grant", "alice", "admin", ".", code=DENIED)
    guarded.ask(alice, "quota", "set", "app", "--keys", "9", code=DENIED)
    guarded.ask(bob, "quota", "set", "app", "--keys", "5")
    guarded.ask(bob, "node", "set", "log-level", "info")
    guarded.ask(bob, "group", "add", "103")
    guarded.ask(bob, "group", "rm", "103")
    for number in range(4):  # a snapshot of several pieces
        guarded.run(
            "-e", guarded.cluster.endpoints, "put", f"big{number}", "-", stdin=os.urandom(200_000)
        )
    guarded.ask(
        bob, "snapshot", "save", os.path.join(guarded.workspace.path, "backup"), "--group", "1"
    )
    holder, breaker = connect(guarded, alice), connect(guarded, bob)
    session = dongting.Session(holder, 600_000)
    check(dongting.Lock(session, b"app.lock", 600_000).acquire(), "alice holds the lock")
    guarded.ask(bob, "unlock", "--force", "app.lock")
    check_equal(
        code(breaker, dongting.SESSION_CLOSE, session.id),
        dongting.SESSION_UNKNOWN,
        "bob closes alice's session",
    )
    guarded.ask_locally(1, "session", "close", str(session.id))
    holder.close()
    breaker.close()
    guarded.admin("access", "rm", "alice")
    local = "the local administrator"
    return [
        (
            local,
            "compare_and_set",
            True,
            "turned access rules on; added principal admin; granted admin: admin ., key [0-9a-f]{64}",
        ),
        (
            "admin",
            "compare_and_set",
            True,
            "added principal alice; granted alice: key [0-9a-f]{64}",
        ),
        ("admin", "compare_and_set", True, "granted alice: all app"),
        ("admin", "compare_and_set", True, "added role reader; granted role reader: read app"),
        ("admin", "compare_and_set", True, "revoked from bob: operate"),
        (
            "alice",
            "compare_and_set",
            False,
            r"wanted @access.who.alice: key \w+, all app, admin \.",
        ),
        ("alice", r"\w+", False, r"wanted @quota.app: .*9.*"),
        ("bob", r"\w+", True, r"quota @quota.app: .*5.*"),
        ("bob", "node_set", True, r"settings \[\[log-level info\]\].*"),
        ("bob", "group_add", True, r"voters \[1\].*"),
        ("bob", "group_remove", True, ""),
        ("bob", "snapshot_read", True, r"index \d+, offset 0"),
        ("bob", "unlock", True, "forced unlock app.lock"),
        ("bob", "session_close", False, f"session {session.id} of alice"),
        (local, "session_close", True, f"session {session.id} of alice"),
        ("admin", "remove", True, r"removed principal alice; revoked from alice: all app, key \w+"),
    ]


def test_the_audit_file_says_who_did_what_once(workspace: lib.Workspace) -> None:
    guarded, path = audited(workspace)
    expected = administer(guarded)
    guarded.cluster.nodes[1].restart()
    guarded.admin("put", "after", "1")
    guarded.cluster.nodes[1].stop()
    for who, act, done, details in expected:
        found = [
            line
            for line in acts(path)
            if line["name"] == who
            and re.fullmatch(act, line["act"])
            and (line["code"] in (0, 3)) == done
            and re.fullmatch(details, line["details"])
        ]
        check_equal(len(found), 1, f"lines of {who}, {act}, {details} in\n{content(path)}")
    check_equal(
        len([line for line in acts(path) if line["act"] == "snapshot_read"]),
        1,
        "lines of one backup",
    )
    check_equal(
        shown(guarded, path, ".", "--operation", "group_remove"),
        [["bob", "group_remove", "", "SUCCESS", "group 103"]],
    )
    check(
        ["admin", "compare_and_set", "@access.who.bob", "SUCCESS", "revoked from bob: operate"]
        in shown(guarded, path, "@access"),
        str(shown(guarded, path, "@access")),
    )
    check_equal(
        shown(guarded, path, "after"), [["admin", "put", "after", "SUCCESS"]], "an ordinary write"
    )
    record = guarded.run("audit", ".", "--operation", "unlock", "-o", "json", path).record()
    check_equal(record["details"]["text"], "forced unlock app.lock")
    check(
        "audit: bob" not in guarded.cluster.nodes[1].log(), "the log does not repeat the audit file"
    )


def test_without_an_audit_file_the_log_says_it_once(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    expected = administer(guarded)
    guarded.admin("access", "grant", "bob", "read", "last")
    node = guarded.cluster.nodes[1]
    node.restart()
    guarded.admin("put", "after", "1")
    guarded.admin("node", "set", "log-level", "error")
    node.stop()
    check(re.search(r"audit: admin .*log-level error", node.log()), "the log says who silenced it")
    for who, act, done, details in expected:
        pattern = rf"audit: {who}(?: \(key \w{{16}}\))?: {act}(?:, group \d+)?: {'done' if done else 'failed with [A-Z_]+'}(?:: )?{details}$"
        check_equal(
            len(re.findall(pattern, node.log(), re.M)), 1, f"lines like {pattern} in\n{node.log()}"
        )
    check_equal(
        node.log().count("granted bob: read last"), 1, "lines of an entry that was replayed"
    )


def test_all_nodes_have_the_same_lines_of_grants_and_the_console_is_audited(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, 3, console="tcp://127.0.0.1:*")
    paths = {
        number: os.path.join(workspace.path, f"audit{number}") for number in guarded.cluster.nodes
    }
    for number, node in guarded.cluster.nodes.items():
        node.stop()
        node.start(wait=False, audit_file=paths[number])
    guarded.leader()
    keys = {"alice": guarded.add("alice", "read app"), "bob": guarded.add("bob", "operate")}
    node = guarded.cluster.nodes[1]
    console = Http(node)
    console.address = until(
        lambda: re.findall(r"console at http://(\S+)/", node.log())[1:], "the console"
    )[0]
    for who, status in (("alice", 403), ("bob", 200)):
        headers = {
            "Authorization": "Bearer " + base64.b64encode(content(keys[who]).encode()).decode(),
            "Content-Type": "application/json",
        }
        until(
            lambda: console.ask("POST", "/v1/cluster/leader", b'{"node": 2}', headers).status
            == status,
            f"{who} gets {status}",
            period_s=0.5,
        )

    def of_entries(path: str) -> list[Line]:
        return [line for line in acts(path) if line["entry"]]

    def transfers() -> set[tuple[str, int, str]]:
        return {
            (line["name"], line["code"], line["details"])
            for path in paths.values()
            for line in acts(path)
            if line["act"] == "transfer_leader"
        }

    until(
        lambda: transfers() >= {("alice", REFUSED, "to node 2"), ("bob", 0, "to node 2")},
        "both requests are recorded",
    )
    until(
        lambda: all("granted bob: operate" in content(path) for path in paths.values()),
        "all nodes have the last grant",
    )
    check(
        of_entries(paths[1]) == of_entries(paths[2]) == of_entries(paths[3]),
        "the lines are the same",
    )


def test_a_flood_of_refusals_is_counted_and_hides_nobody(workspace: lib.Workspace) -> None:
    guarded, path = audited(workspace, metrics="tcp://127.0.0.1:*")
    guarded.admin("access", "grant", "anyone", "read", "public")
    stranger = os.path.join(workspace.path, "stranger.key")
    guarded.run("key", "new", stranger, "--cluster", guarded.cluster_key)
    alice, flooder = connect(guarded, guarded.add("alice", "all app")), connect(guarded, stranger)
    node = guarded.cluster.nodes[1]

    def denied() -> float:
        return samples(where(node))["dongting_requests_denied_total"]

    check_equal(denied(), 0, "denied requests at first")
    for number in [flooder.send(Op.GROUP_REMOVE, None) for _ in range(1000)]:
        check_equal(flooder.wait(number).code, REFUSED)
    check_equal(alice.wait(alice.send(Op.GROUP_REMOVE, None)).code, REFUSED)
    check_equal(denied(), 1001, "denied administrative requests")
    check_equal(
        (code(alice, dongting.GET, PATH), code(alice, dongting.PUT, PATH, b"1")), (REFUSED, REFUSED)
    )
    stream = alice.call(dongting.WATCH_OPEN, None).body[1]
    check_equal(alice.call(dongting.WATCH_ADD, [stream, [[1, b"app"]]]).body, [[1, 0]])
    check_equal(
        alice.call(dongting.WATCH_ADD, [stream, [[2, b"app"], [3, PATH]]]).body,
        [[2, 0], [3, REFUSED]],
    )
    check_equal(code(alice, dongting.GET, b"app"), dongting.NOT_FOUND)
    check_equal(denied(), 1004, "with a read, a write and a watch")
    alice.close()
    flooder.close()
    node.stop()
    key = re.findall(r"\b[0-9a-f]{64}\b", guarded.run("key", "show", stranger).text)[0][:16]
    flood = [line for line in acts(path) if line["key"] == key]
    check_equal(
        [(line["name"], line["act"]) for line in flood],
        [("anyone", "group_remove")] * LINES_MAX + [("anyone", "refusals_left_out")],
    )
    check(flood[-1]["details"].startswith(f"{1000 - LINES_MAX} more refused"), flood[-1]["details"])
    check_equal(
        shown(guarded, path, ".", "--operation", "group_remove")[-2:],
        [
            ["anyone", "group_remove", "", "DENIED", f"key {key}"],
            ["alice", "group_remove", "", "DENIED"],
        ],
    )


def test_files_that_are_deleted_replaced_or_moved_come_back_without_a_signal(
    workspace: lib.Workspace,
) -> None:
    folder = workspace.directory("logs")
    audit, log = os.path.join(folder, "audit.log"), os.path.join(folder, "dtd.log")
    node = lib.Cluster(workspace, 1, audit_file=audit, log_file=log).nodes[1]
    node.start(wait=False)

    def has(path: str, text: str) -> bool:
        return os.path.exists(path) and text in content(path)

    def replace(path: str) -> None:
        os.rename(workspace.file("other", b"no newline"), path)

    until(lambda: has(log, "dtd: ready"), "the node is ready")
    fates: list[tuple[Callable[[str], None], str]] = [
        (os.remove, "deleted or replaced"),
        (lambda path: os.rename(path, path + ".1"), "moved away"),
        (replace, "deleted or replaced"),
    ]
    for number, (change, fate) in enumerate(fates):
        change(log)
        until(
            lambda: has(log, f"log file {log} was {fate}"),
            "the log comes back while nothing is logged",
        )
        change(audit)
        until(
            lambda: has(log, f"audit file {audit} was {fate}"),
            "the audit file comes back while nothing is written",
        )
        node.ctl("put", f"k{number}", "1")
        until(lambda: has(audit, f'["k{number}"]'), "the next write has its line")
        check_equal(
            has(audit, "audit_file_lost"), fate != "moved away", "the new file tells of a loss"
        )
    check(content(audit).startswith('no newline\n{"audit":1,'), content(audit))

    os.rename(folder, folder + ".gone")  # first, or the node would fill it again
    shutil.rmtree(folder + ".gone")
    node.ctl("put", "meanwhile", "1")
    node.wait_log("log file .* cannot be created again")
    os.mkdir(folder)
    until(lambda: has(audit, '["meanwhile"]'), "a line waits until there is a file for it")
    node.stop()
    node.start(wait=False)
    node.ctl("put", "last", "1")
    node.stop()
    check_equal(
        [line["paths"] for line in entries(content(audit))],
        [["meanwhile"], ["last"]],
        "nothing is written twice",
    )


def test_control_characters_reach_neither_log_nor_file_nor_terminal(
    workspace: lib.Workspace,
) -> None:
    name = f"eve{OVERRIDE}nimda{CSI}31m"
    escaped = r"eve\xe2\x80\xaenimda\xc2\x9b31m"
    guarded = Guarded(workspace)
    node = guarded.cluster.nodes[1]
    guarded.ask(guarded.add(name, "all ."), "snapshot", "take", code=DENIED)
    node.wait_log(re.escape(f"audit: {escaped} (key"))
    path = os.path.join(workspace.path, "audit.log")
    node.restart(audit_file=path)
    guarded.admin("put", name, "1")
    check(
        f"eve{OVERRIDE}nimda" in guarded.admin("ls", "-k").text, "a script gets the name as before"
    )
    primary, secondary = os.openpty()
    for command in ("ls -k", "access show"):
        lib.run(
            [
                "sh",
                "-c",
                f"HOME={guarded.home} {guarded.ctl} -e {guarded.cluster.endpoints} {command} >/proc/self/fd/{secondary}",
            ],
            pass_fds=[secondary],
        )
        seen = b""
        while b"31m" not in seen:
            seen += os.read(primary, 4096)
        check(escaped.encode() in seen, f"{command} on a terminal: {seen!r}")
    os.close(primary)
    os.close(secondary)
    node.stop()
    old = workspace.file(
        "old", content(path).replace(r"\\xe2\\x80\\xae", OVERRIDE).encode()
    )  # as version 0.2.0 wrote it
    for file in (path, old):
        check_equal(shown(guarded, file, name), [["admin", "put", escaped, "SUCCESS"]])
    for text in (
        node.log(),
        content(path),
        guarded.run("audit", ".", "-o", "json", path).text,
        guarded.run("audit", ".", "-o", "table", path).text,
    ):
        check(OVERRIDE not in text and CSI not in text, ascii(text))


def test_access_init_prints_the_commands_that_revoke_older_keys(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    own = os.path.join(guarded.home, ".config/dongting/key")
    guarded.add("alice", "all .")
    check("revoke" not in guarded.init().err, "there is no other administrator key yet")
    guarded.admin("access", "grant", "--role", "boss", "admin", ".")
    keys = [guarded.add("o'brien", "role boss"), os.path.join(workspace.path, "lost.key")]
    os.rename(own, keys[1])
    said = guarded.init().err
    check("older administrator keys stay valid" in said, said)
    commands = [
        shlex.split(command)
        for command in re.findall(r"^dtctl: +dtctl (--endpoint .*)", said, re.M)
    ]
    check_equal(len(commands), 2, said)
    for key in keys:
        guarded.ask(key, "put", "a", "1")
    for command in commands:
        guarded.run(*command)
    for key in keys:
        guarded.ask(key, "put", "a", "1", code=DENIED)
    guarded.admin("put", "a", "1")


def test_a_refused_backup_is_recorded_as_one_and_an_allowed_one_writes_no_other_line(
    workspace: lib.Workspace,
) -> None:
    guarded, path = audited(workspace, groups="1,5")
    backup = os.path.join(workspace.path, "backup")
    for who, grant in (("alice", "all app"), ("bob", "operate"), ("carol", "all .")):
        said = guarded.ask(guarded.add(who, grant), "snapshot", "save", backup, code=DENIED).err
        check("needs admin on ." in said and "operate" not in said, said)
    guarded.admin("--group", "5", "put", "a", "1")
    guarded.ask(guarded.add("nightly", "admin ."), "--group", "5", "snapshot", "save", backup)
    guarded.cluster.nodes[1].stop()
    for who in ("alice", "bob", "carol"):
        refused = [
            columns[1]
            for columns in shown(guarded, path, ".", "--who", who)
            if columns[3] == "DENIED"
        ]
        check_equal(
            refused,
            ["snapshot_take"] * (who == "carol") + ["snapshot_read"],
            f"what {who} was refused",
        )
    check_equal(
        [columns[1] for columns in shown(guarded, path, ".", "--who", "nightly")],
        ["snapshot_take", "snapshot_read"],
    )


def test_dtctl_audit_says_that_a_deleted_or_truncated_file_lost_lines(
    workspace: lib.Workspace,
) -> None:
    losses: list[Callable[[str], None]] = [
        os.remove,
        lambda path: os.truncate(path, 0),
        lambda path: os.truncate(path, 20),
    ]
    for number, lose in enumerate(losses):
        path = os.path.join(workspace.path, f"audit{number}")
        node = workspace.node(f"node{number}", audit_file=path)
        node.ctl("put", "lost", "1")
        until(lambda: '["lost"]' in content(path), "the write has its line")
        earlier = workspace.file(f"earlier{number}", content(path).encode())
        node.ctl("audit", "lost", path)
        lose(path)
        until(
            lambda: os.path.exists(path) and "audit_file_lost" in content(path),
            "the file tells of the loss",
        )
        node.restart()
        node.ctl("put", "kept", "1")
        node.stop()
        check_equal(content(path).count('["kept"]'), 1, "lines after the loss")
        for question in (["lost"], [".", "--who", "7"], ["lost", "--until", "2001"]):
            check(
                "may be missing" in node.ctl("audit", *question, path, code=12).err, str(question)
            )
        node.ctl("audit", "lost", "--since", "2999", path)
        node.ctl("audit", "lost", "--until", "2001", earlier, path)


if __name__ == "__main__":
    lib.main(globals())
