"""What dtctl prints: to programs, to people on a terminal, and to readers that have had enough."""

import os
import subprocess
import time

import lib
from lib import Node, Workspace, check, check_equal
from terminal import Terminal


def kind(value: object) -> str:
    """What a JSON reader in a typed language takes a value for."""
    return (
        "number"
        if isinstance(value, (int, float)) and not isinstance(value, bool)
        else type(value).__name__
    )


def kinds(record: dict[str, object]) -> dict[str, str]:
    return {name: kind(value) for name, value in record.items() if value is not None}


def test_a_json_field_keeps_its_type_whatever_its_value(workspace: Workspace) -> None:
    small = workspace.node("small", cluster_id=7)
    other = workspace.node("other")  # whose cluster's id is drawn at random
    for command in (["info"], ["status"], ["cluster"], ["members"]):
        check_equal(
            kinds(small.ctl("-o", "json", *command).records()[0]),
            kinds(other.ctl("-o", "json", *command).records()[0]),
            str(command),
        )
    other.ctl("incr", "n")
    root = other.ctl("get", "-o", "json", ".").record()
    check_equal(
        (kind(root["writer"]), kind(other.ctl("get", "-o", "json", "n").record()["writer"])),
        ("str", "str"),
    )
    other.ctl("put", "binary", "-", stdin=b"\xff\x00")
    check_equal(other.ctl("get", "-o", "json", "binary").record()["value"], {"base64": "/wA="})


def test_numbers_beyond_2_to_the_53_are_strings_in_json(workspace: Workspace) -> None:
    node = workspace.node()
    for number, printed in (
        (2**53, 2**53),
        (2**53 + 1, str(2**53 + 1)),
        (-(2**53), -(2**53)),
        (-(2**53) - 1, str(-(2**53) - 1)),
    ):
        check_equal(
            node.ctl("incr", "-o", "json", "--", f"a{number}", str(number)).record()["number"],
            printed,
            "incr",
        )
        records = node.ctl(
            "txn", "-o", "json", "-", stdin=f"then incr b{number} {number}\n".encode()
        ).records()
        check_equal([record["sum"] for record in records if "sum" in record], [printed], "txn")
    check_equal(
        kind(node.ctl("status", "-o", "json").record()["compared_digest"]),
        "str",
        "a digest, whatever its value",
    )


def test_a_status_has_the_names_that_the_protocol_promises(workspace: Workspace) -> None:
    with open(os.path.join(lib.ROOT, "docs/internals/PROTOCOL.md"), encoding="utf-8") as document:
        table = document.read().split("- **status**", 1)[1].split("A node leaves out", 1)[0]
    rows = [line.split("|")[1] for line in table.splitlines() if line.startswith("| ")][1:]
    promised = {name.strip() for row in rows for name in row.split(",")}
    check(len(promised) > 10, f"the table is read: {promised}")
    key = os.path.join(workspace.path, "cluster.key")
    lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
    # It also counts plain connections.
    node = workspace.node(
        cluster_key=key, insecure="yes", allow_plain="all", zmq_api="tcp://127.0.0.1:*"
    )
    told = node.ctl("status", "-o", "json").record()
    node.ctl("mkdir", "app")
    node.ctl("--timeout", "30s", "move-subtree", "app", "--to", "new")  # for index_offset
    told.update(node.ctl("--group", "2", "status", "-o", "json").record())
    check_equal(promised - told.keys(), set(), "names that no node tells")


def read_one(node: Node, *arguments: str) -> tuple[subprocess.Popen[bytes], bytes]:
    """Start dtctl, read its first line and close the pipe, as `head -1` does."""
    process = node.ctl_start(*arguments)
    assert process.stdout
    line = process.stdout.readline()
    process.stdout.close()
    return process, line


def ended(process: subprocess.Popen[bytes], what: str) -> None:
    check_equal(process.wait(lib.WAIT_S), 0, f"exit code of {what}")
    assert process.stderr
    check_equal(process.stderr.read(), b"", f"messages of {what}")


def test_a_reader_that_has_enough_ends_the_writer(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl(
        "batch", "-", stdin=b"".join(b"put k%05d %s\n" % (key, b"v" * 100) for key in range(3000))
    )
    started = time.monotonic()
    for arguments in (
        ["watch", "-i", "."],
        ["ls", "-v"],
        ["ping", "-c", "1000"],
        ["elect", "--observe", "k"],
    ):
        process, line = read_one(node, *arguments)
        check(line, f"{arguments} begins")
        ended(process, str(arguments))  # though nothing happens any more
    check(time.monotonic() - started < 10, "they end soon")
    script = 'set -o pipefail; "$0" -e "$1" watch -i . | grep -m1 k00001'
    check(
        "k00001"
        in lib.run(["bash", "-c", script, workspace.program("dtctl"), str(node.endpoint)]).text,
        "grep -m1",
    )


def test_what_fails_still_fails_when_nobody_reads(workspace: Workspace) -> None:
    node = workspace.node()
    script = '"$0" -e "$1" batch - 2> /dev/null | true; exit ${PIPESTATUS[0]}'
    lines = b"put a 1\nput none.b 1\nput c 1\n"
    lib.run(
        ["bash", "-c", script, workspace.program("dtctl"), str(node.endpoint)], stdin=lines, code=3
    )
    check_equal(node.ctl("get", "c").out, b"1", "the batch went on")


def test_sigterm_ends_it_as_systemd_expects(workspace: Workspace) -> None:
    node = workspace.node()
    for arguments, code in (
        (["watch", "-i", "."], -15),
        (["ping", "-c", "100"], -15),
        (["elect", "e", "--value", "x"], 0),
        (["lock", "l", "--", "sh", "-c", "echo begun; exec sleep 60"], -15),
    ):
        process = node.ctl_start(*arguments)
        assert process.stdout
        check(process.stdout.readline(), f"{arguments} begins")
        process.terminate()
        check_equal(process.wait(lib.WAIT_S), code, f"exit code of {arguments}")


def test_control_characters_reach_no_terminal(workspace: Workspace) -> None:
    node = workspace.node()
    evil = "\033[31mred\u009b2J\a"
    node.ctl("put", evil, evil)
    check_equal(node.ctl("get", evil).out, evil.encode(), "a pipe gets every byte")
    dtctl = [workspace.program("dtctl"), "-e", str(node.endpoint)]
    for arguments in (
        ["get", evil],
        ["ls", "-lv"],
        ["get", "-o", "json", evil],
        ["ls", "-o", "table"],
        ["tree"],
        ["watch", "-i", "-n", "0", "."],
        ["get", evil + "x"],
        ["put", "a..b" + evil, "v"],
        [evil],
        ["--" + evil],
        ["ls", "--limit", evil],
        ["-t", evil, "ls"],
        ["put", "k", "--file", evil],
        ["batch", evil],
        ["-e", evil, "-t", "10ms", "ls"],
        ["lock", "--lease", evil, "k"],
    ):
        terminal = Terminal(
            workspace,
            ["sh", "-c", '"$@"; echo "the end"', "sh", *dtctl, *arguments],
            {**os.environ, "NO_COLOR": "1"},
        )
        seen = terminal.wait("the end")
        check(seen, f"{arguments} says something")
        check(not any(character in seen for character in "\033\a\u009b"), f"{arguments}: {seen!r}")


if __name__ == "__main__":
    lib.main(globals())
