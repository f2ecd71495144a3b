"""What people type at dtctl: spellings, flags and paths as they know them from elsewhere."""

import lib
from lib import Node, Workspace, check, check_equal


def host(node: Node) -> str:
    """Where a node is, as HOST:PORT."""
    return str(node.endpoint).removeprefix("tcp://")


def test_a_directory_is_taken_as_ls_prints_it(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "app.db.host", "h")
    check_equal(node.ctl("ls").text, "app.\n")
    for spelling in ("app.", ".app", ".app."):
        check_equal(node.ctl("ls", spelling).text, "db.\n", spelling)
    for arguments in (
        ["mkdir", "new."],
        ["mv", "new.", "newer."],
        ["get", "-l", "newer."],
        ["watch", "-w", "1ms", "newer."],
        ["diff", "newer.", "1"],
        ["rm", "newer."],
        ["export", "app.", workspace.directory("out")],
        ["import", workspace.path + "/out", "--to", "copy."],
    ):
        node.ctl(*arguments)
    check_equal(
        node.ctl("ls", "-R").lines,
        ["app.", "app.db.", "app.db.host", "copy.", "copy.db.", "copy.db.host"],
    )
    check(
        "beginning of a name" in node.ctl("put", "-s", "app.", "v", code=2).err,
        "a number alone is no name",
    )
    for wrong in ("app..", "..app", "a..b", ".."):
        node.ctl("ls", wrong, code=2)


def test_an_unset_variable_widens_no_removal_and_drops_no_condition(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "apps.shop.k", "1")
    document, snapshot = workspace.path + "/a.json", workspace.path + "/a.snapshot"
    with open(document, "w", encoding="utf-8") as file:
        file.write('{"k": "2"}')
    node.ctl("snapshot", "save", snapshot)
    for path in ("apps.", ".apps"):
        for arguments in (
            ["rm", "-ry", path],
            ["rm", "-y", path, "--all"],
            ["revert", path, "1"],
            ["apply", document, "--to", path, "--prune"],
            ["snapshot", "restore", snapshot, "apps.shop", "--to", path],
        ):
            check("a name is missing" in node.ctl(*arguments, code=2).err, f"{arguments}")
    for condition, cause in (("if ", "has no condition"), ("", "is empty")):
        check(cause in node.ctl("txn", condition, "then rm apps.shop.k", code=2).err, cause)
    node.ctl("txn", "-", stdin=b"if\n\nthen\nrm apps.shop.k\n", code=2)
    check_equal(node.ctl("ls", "-R").lines, ["apps.", "apps.shop.", "apps.shop.k"])


def test_slashes_are_explained_and_never_rewritten(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "app.db", "v")
    check_equal(node.ctl("ls", "/").text, "app.\n", "the root")
    for arguments in (
        ["get", "/app/db"],
        ["ls", "app/db/"],
        ["rm", "/app/db"],
        ["get", "-o", "json", "app/db"],
    ):
        ran = node.ctl(*arguments, code=3)
        check_equal(ran.out, b"")
        check(ran.err.rstrip().endswith(" app.db"), ran.err)
    check(" app.new\n" in node.ctl("put", "/app/new", "1").err, "a name made with slashes")
    check_equal(node.ctl("put", "/app/new", "2").err, "", "one that is known")
    check_equal(node.ctl("get", "/app/new").out, b"2")
    check(" app.d\n" in node.ctl("mkdir", "/app/d").err, "mkdir")
    check(" app.db\n" in node.ctl("watch", "-w", "1ms", "/app/db").err, "watch")
    check_equal(node.ctl("watch", "-w", "1ms", "/app/new").err, "")
    # A key that is called so is meant, whatever `/` means elsewhere.
    node.ctl("put", "/", "slash")
    check_equal(node.ctl("get", "/").out, b"slash")
    node.ctl("ls", "/", code=4)
    node.ctl("rm", "/")
    check("root is ." in node.ctl("rm", "/", code=3).err, "rm of the root")


def test_no_other_spelling_is_suggested_for_a_path_with_dots(workspace: Workspace) -> None:
    node = workspace.node()
    for path in ("etcd./a/b.c", "/a/b.c"):
        said = node.ctl("get", path, code=3).err
        check(path in said and "a.b.c" not in said, said)


def test_flags_of_etcdctl_are_answered_with_the_command_to_run(workspace: Workspace) -> None:
    node = workspace.node()
    for arguments, advice in (
        (["get", "--prefix", "app"], "below a directory, run dtctl ls -Rv PATH"),
        (["get", "--keys-only", "app"], "run dtctl ls -R PATH"),
        (["get", "--print-value-only", "app"], "prints only the value by default"),
        (["snapshot", "restore", "x.db", "--data-dir", "y"], "run dtd --restore FILE"),
    ):
        said = node.ctl(*arguments, code=2).err
        check(advice in said, said)


def test_a_lost_quorum_is_named_as_a_possible_cause(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace).start()
    leader = cluster.leader()
    survivor, follower = (number for number in cluster.nodes if number != leader)
    for number in (follower, leader):  # In the other order, the survivor could be elected.
        cluster.nodes[number].kill()
    for arguments in (["put", "k", "v"], ["get", "k"]):

        def names_the_quorum(arguments: list[str] = arguments) -> bool:
            ran = cluster.nodes[survivor].ctl("--timeout", "1s", *arguments, code=6)
            return "lost its quorum" in ran.err

        lib.until(names_the_quorum, f"{arguments[0]} names the quorum")


def test_version_and_help_are_found_wherever_they_are_looked_for(workspace: Workspace) -> None:
    dtctl = workspace.program("dtctl")
    version = lib.run([dtctl, "--version"])
    check(version.text.startswith("dtctl ") and version.err == "", version)
    for arguments in (["-v"], ["-V"], ["-e", "127.0.0.1:1", "--version"], ["--version", "get"]):
        check_equal(lib.run([dtctl, *arguments]).out, version.out, str(arguments))
    check_equal(lib.run([dtctl, "--version", "-o", "json"]).record()["protocol"], 1)
    check_equal(lib.run([dtctl, "-h"]).out, lib.run([dtctl, "help"]).out)
    for arguments in (
        ["member", "-h"],
        ["--help", "member"],
        ["help", "member", "add"],
        ["member", "add", "4", "--help"],
    ):
        check_equal(
            lib.run([dtctl, *arguments]).out,
            lib.run([dtctl, "member", "--help"]).out,
            str(arguments),
        )
    check(
        "did you mean put?" in lib.run([dtctl, "help", "putt"], code=2).err,
        "help of a mistyped command",
    )


def test_endpoints_and_durations_are_taken_in_every_usual_form(workspace: Workspace) -> None:
    node = workspace.node()
    dtctl = workspace.program("dtctl")
    node.ctl("put", "k", "v")
    place = host(node)
    port = place.split(":")[1]
    for endpoint in (
        place,
        f"tcp://{place}",
        f"http://{place}/",
        f"127.0.0.1:1, {place},",
        f"127.0.0.1:1 {place}",
        f":{port}",
        f"localhost:{port}",
    ):
        check_equal(lib.run([dtctl, "-e", endpoint, "get", "k"]).out, b"v", endpoint)
        check_equal(lib.run([dtctl, "get", "k", f"--endpoints={endpoint}"]).out, b"v", endpoint)
        for variable in ("DTCTL_ENDPOINT", "DTCTL_ENDPOINTS"):
            check_equal(lib.run([dtctl, "get", "k"], env={variable: endpoint}).out, b"v", endpoint)
    check_equal(
        lib.run([dtctl, "-e", place, "get", "k"], env={"DTCTL_ENDPOINT": "127.0.0.1:1"}).out,
        b"v",
        "the flag wins",
    )
    kept = {
        "DTCTL_ENDPOINT": f'"{place}"\r',
        "DTCTL_TIMEOUT": "'5s'",
        "DTCTL_HEX": '"0"',
    }  # by docker run --env-file
    check_equal(
        lib.run([dtctl, "get", "k"], env=kept).out, b"v", "quotes of a file for the environment"
    )
    for duration in ("4500ms", "5", "5s", "1m", "1m30s", "4.5"):
        check_equal(node.ctl("-t", duration, "get", "k").out, b"v", duration)
    node.ctl("put", "--ttl", "90", "t", "v")
    check_equal(node.ctl("get", "-o", "json", "t").record()["ttl_ms"], 90000)
    node.ctl("put", "--ttl", "1m1m", "t", "v", code=2)


def test_what_a_line_shows_may_be_typed(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "k", "old")
    version, index = node.ctl("get", "-l", "k").text.split()[2:4]
    check_equal((version, index[0]), ("v1", "@"))
    node.ctl("cas", "--version", version, "k", "new")
    check_equal(node.ctl("get", "--at", index, "k").out, b"old")
    check_equal(node.ctl("get", "--rev", index[1:], "k").out, b"old", "as etcdctl has it")
    check("new" in node.ctl("diff", ".", index).text, "diff")
    node.ctl("put", "two\nlines", "v")
    shown = node.ctl("ls").lines[1]
    err = node.ctl("get", shown, code=3).err
    quoted = err[err.index("$'") :].strip()
    endpoint = str(node.endpoint)
    check_equal(
        lib.run(["bash", "-c", f'"$0" -e {endpoint} get {quoted}', workspace.program("dtctl")]).out,
        b"v",
        quoted,
    )


def test_letters_mean_what_they_mean_elsewhere(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "d.k", "v")
    check_equal(node.ctl("get", "d.k", "-w", "json").record()["bytes"], 1)
    node.ctl("rm", "-rf", "d")
    check_equal(node.ctl("ls").text, "")
    check("get" in node.ctl("cat", "d.k", code=2).err, "cat")


if __name__ == "__main__":
    lib.main(globals())
