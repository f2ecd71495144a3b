"""A name has the same spelling in dtctl, in imported files and over HTTP."""

from __future__ import annotations

import os
import urllib.request

import lib
from lib import check, check_equal


def test_an_imported_file_is_found_by_its_name(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    address = node.wait_log(r"console at (http://\S+/)").group(1)
    http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    names = ["nginx.conf", "100%", "%-", "%types", "%2E", "-a b\\c?#", "\u00e9.\t"]
    source = workspace.directory("source")
    for name in names:
        workspace.file(f"source/{name}", name.encode())
    node.ctl("import", source, "--to", "etc")
    for name in names:
        path = node.ctl("path", "join", "--", "etc", name).text[:-1]
        check_equal(node.ctl("get", path).text, name)
        check_equal(node.ctl("path", "split", path).text, f"etc\n{name}\n")
        with http.open(address + "v1/keys/" + node.ctl("path", "url", path).text[:-1]) as answer:
            check_equal(answer.read().decode(), name)


def test_the_empty_name_and_types_survive_export_and_import(workspace: lib.Workspace) -> None:
    node = workspace.node()
    for key in ("%-", "%25-", "%types", "%types2", "%25types", "d.%-.%-", "d.%-.%types"):
        node.ctl("put", "-p", f"one.{key}", key)
    files = os.path.join(workspace.path, "files")
    node.ctl("export", "one", files)
    for name, key in (("%25types.dtkey", "%types"), ("%types", "%25types")):
        with open(os.path.join(files, name)) as file:
            check_equal(file.read(), key)
    node.ctl("import", files, "--to", "two")
    check_equal(node.ctl("ls", "-Rv", "two").text, node.ctl("ls", "-Rv", "one").text)


def test_path_needs_no_node_and_never_prints_ambiguous_lines(workspace: lib.Workspace) -> None:
    nowhere = f"ipc://{workspace.path}/none"

    def path(*arguments: str, code: int = 0) -> lib.Ran:
        return lib.run(
            [workspace.program("dtctl"), "--endpoint", nowhere, "path", *arguments], code=code
        )

    check_equal(path("join", "a.b", "", "%").text, "a%2Eb.%-.%25\n")
    check_equal(path("split", "/").text, "/\n")
    check_equal(path("split", ".").text, "")
    check_equal(path("split", "--null", "a\nb.%-.").out, b"a\nb\0\0")
    check_equal(path("split", "-o", "json", "a\n%2E").record()["name"]["text"], "a\n.")
    check("--null" in path("split", "a\nb", code=2).err, "the flag that helps")
    for wrong in (["split", "a..b"], ["split", "a", "b"], ["jion", "a"], ["join"], ["join", "\n"]):
        check_equal(path(*wrong, code=2).text, "")


if __name__ == "__main__":
    lib.main(globals())
