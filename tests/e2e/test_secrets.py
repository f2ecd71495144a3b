"""A secret stays masked, whichever client renames, replaces or removes it, in any group."""

import json
import os
import time
from contextlib import closing

import lib
from dongting_client import PARENTS, Client
from lib import check, check_equal
from helpers.access import Guarded
from helpers.commands import run
from helpers.documents import PAGE, apply, check_masked, index_of
from helpers.http_api import PORT, Documents
from operation_names import Op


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
                    check_equal(client.call(Op.MOVE, body).code, 0, body)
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
    alice = guarded.add("alice", "all app.pw --with-past")
    check_masked(guarded.ask(alice, "log", "app.pw"), "a grant on the key alone")


def marks(node, directory):
    return json.loads(run(node, f"get {directory}.%types").out).get("secret")


def test_a_patch_that_knows_no_marks_keeps_them(workspace):
    node = workspace.node()
    script(node, "put -p --secret s.pw hunter; put s.port 1")
    with closing(Client(node.endpoint)) as client:
        for item in [2, "%types"], [0, "%types", '{"number":["port"]}']:
            check_equal(client.call(Op.PATCH, ["s", None, None, [item]]).code, 0)
            check_equal(marks(node, "s"), ["pw"], item)
    run(node, "secret --off s.pw")
    check_equal(marks(node, "s"), None)


def test_a_directory_takes_the_marks_of_the_one_that_it_replaces(workspace):
    node = workspace.node()
    script(node, "group add 2; mount far 2; put -p --secret s.db.in.pw hunter; secret s.db")
    for steps in (
        ("then rm -r s.db", "put -p s.db.in.pw new"),
        ("then mv s.db s.old", "mv s.next s.db"),
        ("then mv s.db far.old", "mv far.next s.db"),
    ):
        script(node, "put -p s.next.in.pw new; put -p far.next.in.pw new; put --secret s.db.gone x")
        node.ctl("txn", *steps)
        check_equal((marks(node, "s.db"), marks(node, "s.db.in")), (["."], ["pw"]), steps)


def test_the_node_carries_the_mark_of_another_item(workspace):
    node = workspace.node()
    apply(node, {"users": [{"pw": "hunter", "name": "a"}]})
    script(node, "secret s.users.0.pw; put -p s.users.1.pw hunter; put s.users.1.name b")
    with closing(Client(node.endpoint)) as client:
        for name in "pw", "name":
            check_equal(client.call(Op.MOVE, [f"s.users.1.{name}", f"t.{name}", PARENTS]).code, 0)
    check_equal(marks(node, "t"), ["pw"])


def test_a_revert_restores_a_mark_that_is_newer_than_its_index(workspace):
    node = workspace.node()
    run(node, "versions kept --count 9")
    for top in "kept", "plain":
        index = index_of(script(node, f"put -p {top}.d.k a; put {top}.pw a; put {top}.open a"))
        script(node, f"secret {top}.pw; secret {top}.d")
        script(node, f"rm {top}.pw; rm {top}.open; rm -ry {top}.d")
        run(node, f"revert {top} {index}")
        check_equal((marks(node, top), marks(node, f"{top}.d")), (["pw"], ["."]))
    index = index_of(run(node, "put kept.old a"))
    script(node, "mv kept.old kept.new; secret kept.new")
    run(node, f"revert kept {index}")
    check_equal(marks(node, "kept"), ["old", "pw"])


def test_a_secret_stays_masked_when_its_rename_is_taken_back(workspace):
    node = workspace.node()
    run(node, "versions kept --count 9")
    for top in "plain", "kept":
        before = index_of(run(node, f"put -p {top}.a.pw hunter2"))
        script(node, f"mv {top}.a.pw {top}.a.oops; mv {top}.a.oops {top}.a.worse")
        script(node, f"revert {top}.a {before}; secret {top}.a.pw")
        check_masked(run(node, f"log {top}.a --since {before}"), top)
        script(node, f"revert {top}.a {before + 1}; put {top}.a.oops hunter5")
        check_masked(run(node, f"log {top}.a --since {before}"), f"{top}, renamed again")
        for marked in "new.pw", "new":
            script(node, f"put -p {top}.db.pw hunter3; mkdir -p {top}.new")
            index = index_of(run(node, f"mv {top}.db.pw {top}.new.pw"))
            script(node, f"secret {top}.{marked}; revert {top}.new {index} --undo")
            index = index_of(run(node, f"put {top}.db.pw hunter4"))
            check_masked(run(node, f"diff {top}.db {index - 1}"), f"{top}.{marked}")
            script(node, f"rm -ry {top}.db; rm -ry {top}.new")


def test_a_preview_masks_the_line_of_a_removed_secret(workspace):
    node = workspace.node()
    script(node, "group add 2; mount -p t.far 2; put --secret t.far.pw hunter; rm t.far.pw")
    index = index_of(script(node, "put -p --secret s.pw hunter; rm s.pw; put s.k 1"))

    def check_preview(top, template):
        files = workspace.file("in", template), workspace.file("out", "pw=hunter\n")
        shown = run(node, f"render -n --cache none --from {top} {files[0]}:{files[1]}").text
        check("hunter" not in shown and f"+{template}" in shown, shown)

    check_preview("s", "pw=none\n")
    check_preview("t", "k=1\n")
    run(node, f"forget {index}")
    check_preview("s", "k=1\n")


def test_a_preview_without_history_masks_only_a_file_that_may_hold_a_secret(workspace):
    node = workspace.node()
    script(node, "group add 2; mount -p open.far 2; put -p open.d.k hunter")
    script(node, "put -p late.d.k hunter; put -p up.in.d.k hunter; secret up")
    template = workspace.file("in", "{{#d.*}}{{.}} {{*}}\n{{/d.*}}")

    def render(top, flags=""):
        return run(node, f"render --cache none --from {top} {template}:{template}.{top} {flags}")

    for top in "open", "late", "up.in":
        render(top)
    run(node, "secret late.d.k")
    os.chmod(f"{template}.late", 0o600)
    render("late")
    script(node, "rm open.d.k; rm late.d.k; rm -ry up; mkdir -p up.in.d")
    run(node, f"forget {index_of(run(node, 'put other 1'))}")
    check("-hunter k" in render("open", "-n").text, "nothing was secret")
    for top in "late", "up.in":
        masked = render(top, "-n")
        check("hunter" not in masked.text and "--reveal" in masked.err, top)
        check("-hunter k" in render(top, "-n --reveal").text, top)


def test_a_preview_masks_a_secret_from_another_subtree_or_file(workspace):
    node = workspace.node()
    script(node, "put -p test.pw none; put -p --secret live.pw hunter")
    template = workspace.file("in", "{{pw}}\n")
    render = f"render --cache none {template}:{workspace.path}/out --from"
    run(node, f"{render} live")
    check("hunter" not in run(node, f"{render} test -n").text, "another subtree")
    run(node, f"{render} test")
    workspace.file("out", "hunter\n")
    run(node, f"forget {index_of(run(node, 'put other 1'))}")
    check("hunter" not in run(node, f"{render} test -n").text, "a file that was overwritten")


def test_a_note_quotes_nothing_that_only_resembles_a_reference(workspace):
    node = workspace.node()
    for text in b"pw: a${hunter}b", b"pw: ${hunter!":
        said = run(node, "apply - --to s --format yaml", 0, text).err
        check("reference" in said and "hunter" not in said, said)


def test_a_reference_in_a_secret_is_not_named(workspace):
    node = workspace.node(console=PORT)
    run(node, "put -p --secret s.PW x")
    run(node, "put s.OPEN y")
    for key in "OPEN", "PW":
        text = key + "=${hunter}"
        for said in (
            run(node, "apply - --to s --format env", 0, text.encode()).err,
            run(node, "apply - --to s --format env --expand", 2, text.encode()).err,
            run(node, "diff s --file - --format env --expand", 2, text.encode()).err,
            str(Documents(node).send("s?format=env", text)["notes"]),
            str(Documents(node).send("s?format=env&expand", text, 400)),
        ):
            check("${" in said and ("hunter" in said) == (key == "OPEN"), said)


def test_an_item_that_leaves_its_list_stays_masked(workspace):
    node = workspace.node()
    apply(node, {"u": [{"db": {"pw": "hunter"}}]})
    script(node, "group add 2; mount far 2; secret s.u.0.db.pw")
    with closing(Client(node.endpoint)) as client:
        for put, target, expected in (
            ("s.u.1.db.pw", "near", ["."]),
            ("s.u.1.db.pw", "far.item", ["."]),
            ("s.u.1.db.host", "open", None),
            ("s.u.1.db.pw", "s.u.2", None),
            ("--secret s.u.1.db.pw", "own", None),
        ):
            script(node, f"put -p {put} hunter; put --type number s.u.1.id 1")
            check_equal(client.call(Op.MOVE, ["s.u.1", target, PARENTS]).code, 0, target)
            check_equal(marks(node, target), expected, target)


def test_a_mounted_directory_without_its_own_mark_is_reported(workspace):
    node = workspace.node()
    script(node, "group add 2; group add 3; put -p s.c.k 1")
    check_equal(script(node, "mount s.a 2; mount s.a.in 3").err, "")
    for line, path in (
        ("secret s", "s.a"),
        ("secret s.a", "s.a.in"),
        ("mount s.b 2", "s.b"),
        ("move-subtree s.c --to 2", "s.c"),
    ):
        said = run(node, line).err
        check(f"run dtctl secret {path}\n" in said, said)
    check_equal(script(node, "secret s.a.in; secret s.b; secret s.c; secret s").err, "")


def test_a_file_that_gets_secrets_from_standard_output_is_closed_to_others(workspace):
    guarded = Guarded(workspace)
    for line in "put -p open.k 1", "put -p --secret a.b.pw hunter2", "put -p d.e.k hunter3":
        guarded.admin(*line.split())
    index = index_of(guarded.admin("put", "-p", "late.pw", "hunter4"))
    for path in "d", "late.pw":
        guarded.admin("secret", path)
    for mode, line in (
        (0o644, "export open --format yaml"),
        (0o640, "export a --format yaml"),
        (0o640, "export d.e --format json"),
        (0o640, f"export late --format toml --at {index}"),
        (0o640, "token new admin --ttl 1h"),
        (0o640, "backup save -"),
        (0o640, "snapshot save -"),
    ):
        file = workspace.file("out")
        os.chmod(file, 0o644)
        redirect = ["sh", "-c", f'"$@" > {file}', "sh", guarded.ctl, *line.split()]
        lib.run(
            redirect,
            env={"HOME": guarded.home, "DTCTL_ENDPOINT": guarded.cluster.nodes[1].endpoint},
        )
        check_equal((os.stat(file).st_mode & 0o777, os.path.getsize(file) > 0), (mode, True), line)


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
