"""A secret stays masked, whichever client renames, replaces or removes it, in any group."""

import json
import time
from contextlib import closing

import lib
from dongting_client import PARENTS, Client
from lib import check, check_equal
from test_access import Guarded
from test_dtctl_publishing import run
from test_http_documents import Documents
from test_topics_http import PORT
from test_types import PAGE, apply, check_masked, index_of

MOVE = 87


def script(node, lines):
    return [run(node, line) for line in lines.split(";")][-1]


def test_the_node_carries_an_inherited_mark_between_groups(workspace):
    node = workspace.node(console=PORT)
    script(node, "group add 2; group add 3; mount -p s.vault.far 2; mount -p s.two 2")
    script(node, "mount -p s.three 3; mkdir s.two.vault; secret s.vault; secret s.two.vault")
    with closing(Client(node.endpoint)) as client:
        for number, source in enumerate(("s.vault", "s.vault.far", "s.two.vault")):
            for target in "s", "s.three":
                script(node, f"put {source}.pw hunter; put -p --type number {source}.d.pin 4711")
                for name in "pw", "d":
                    body = [f"{source}.{name}", f"{target}.out{number}.{name}", PARENTS]
                    check_equal(client.call(MOVE, body).code, 0, body)
                shown = Documents(node)(200, "GET keys/s/?values&recursive", **PAGE)
                check_masked(shown, f"from {source} to {target}")
                types = json.loads(run(node, f"get {target}.out{number}.d.%types").out)
                check_equal(types, {"number": ["pin"], "secret": ["."]})


def test_a_replaced_directory_leaves_its_secrets_masked(workspace):
    node = workspace.node(console=PORT)
    run(node, "versions kept --count 9")
    for top in "kept", "plain":
        script(node, f"put -p {top}.new.db.pw other")
        index = index_of(run(node, f"put -p {top}.v.db.pw hunter"))
        run(node, f"secret {top}.v")
        node.ctl("txn", f"then rm -r {top}.v", f"mv {top}.new {top}.v")
        for path in top, f"{top}.v.db", f"{top}.v.db.pw":
            check_masked(run(node, f"diff {path} {index}"), path)
        check_masked(Documents(node).back("revert", index, at=top, dry_run=True), "a revert")
        check_masked(Documents(node)(200, f"GET history/{top}/v/db/pw"), "the history")
    check_masked(run(node, "log kept.v.db.pw"), "the log")


def test_marks_are_found_outside_the_view_and_its_versions(workspace):
    node = workspace.node()
    run(node, "versions s --count 9")
    apply(node, {f"{number:0200}": 1 for number in range(1400)})
    script(node, "put --secret s.pw hunter; rm s.pw")
    check_masked(run(node, "log s.pw"), "a mark in the second part")
    script(node, "put -p --secret t.pw hunter; put t.open shown")
    for key in "t.pw", "t.open":
        script(node, f"versions {key} --count 9; rm {key}")
    check_masked(run(node, "log t.pw"), "versions of the key alone")
    check("shown" in run(node, "log t.open").text, "the history knows that it had no mark")
    run(node, f"forget {index_of(run(node, 'put k 1'))}")
    check_masked(run(node, "log t.pw"), "without the history")


def test_the_secrets_of_a_removed_mount_are_masked(workspace):
    node = workspace.node()
    script(node, "group add 2; mount -p s.db 2; put s.db.open shown; put --secret s.db.a hunter")
    script(node, "put s.db.b hunter; put s.db.c hunter")
    time.sleep(0.1)  # An index of another group is placed by the clock.
    index = index_of(run(node, "put s.k 1"))
    time.sleep(0.1)
    script(node, "secret s.db.b; secret s.db.c; rm s.db.c; rm -r -y s.db")
    for path in "s", "s.db":
        shown = run(node, f"diff {path} {index}")
        check_masked(shown, path)
        check("shown" in shown.text, shown)
    run(node, "put -p s.db.a new")
    check_masked(run(node, f"diff s {index}"), "a key that has come again")


def test_a_client_that_may_not_read_the_marks_gets_masks(workspace):
    guarded = Guarded(workspace, 1)
    guarded.admin("versions", "app", "--count", "9")
    guarded.admin("put", "-p", "--secret", "app.pw", "hunter")
    alice = guarded.add("alice", "all app.pw")
    check_masked(guarded.ask(alice, "log", "app.pw"), "a grant on the key alone")


def test_parse_errors_quote_no_value(workspace):
    node = workspace.node(console=PORT)
    for line, text in (
        ("apply - --to s --format json", '{"pw": hunter}'),
        ("apply - --to s --format env --expand", "PW=a$hunter"),
        ("txn -", '{"then": [{"value": hunter}]}'),
    ):
        said = run(node, line, 2, text.encode()).err
        check(said and "hunter" not in said, said)
    body = b'{"then": "hunter\\x"}'
    answer = Documents(node).http.ask(
        "POST", "/v1/transaction", body, headers={"Content-Type": "application/json"}
    )
    check(b"JSON syntax" in answer.body and b"hunter" not in answer.body, answer.body)


if __name__ == "__main__":
    lib.main(globals())
