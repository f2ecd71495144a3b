"""The Python client, written from docs/internals/PROTOCOL.md alone, against a real node."""

import os
import re
import sys

import lib


DEMO = os.path.join(lib.ROOT, "demos/python/demo.py")


def encrypted_node(workspace):
    """A node with a key, and the file of a client who may connect."""
    files = [os.path.join(workspace.path, name) for name in ("cluster.key", "alice.key")]
    lib.run([workspace.program("dtctl"), "key", "new-cluster", files[0]])
    lib.run([workspace.program("dtctl"), "key", "new", files[1], "--cluster", files[0]])
    return workspace.node(cluster_key=files[0], insecure="yes"), files[1]


def test_the_demo_checks_itself(workspace):
    node = workspace.node()
    lib.run([sys.executable, DEMO, "--endpoint", node.endpoint])


def test_the_demo_works_encrypted(workspace):
    node, key = encrypted_node(workspace)
    lib.run([sys.executable, DEMO, "--endpoint", node.endpoint, "--key", key])


def test_the_demo_needs_rights_to_one_directory_only(workspace):
    node, key = encrypted_node(workspace)
    admin, cluster = (os.path.join(workspace.path, name) for name in ("admin.key", "cluster.key"))
    for command in (["access", "init", admin, "--cluster", cluster], ["mkdir", "app"],
                    ["access", "add", "alice", key], ["access", "grant", "alice", "all", "app"]):
        lib.run([workspace.program("dtctl"), "-e", f"ipc://{node.data_dir}/admin.sock", *command])
    arguments = ["--endpoint", node.endpoint, "--key", key]
    lib.check("may not write" in lib.run([sys.executable, DEMO, *arguments], code=1).text, "not at the root")
    lib.run([sys.executable, DEMO, *arguments, "--below", "app"])


def read_page(name):
    with open(os.path.join(lib.ROOT, "docs", name), encoding="utf-8") as page:
        return page.read()


def protocol_examples():
    return re.findall(r"```python\n(.*?)```", read_page("reference/NATIVE_PROTOCOL.md"), re.S)


def test_the_short_table_of_operations_is_part_of_the_full_one(_workspace):
    """test_protocol_document compares the full table with the code."""
    head = "| number | operation | body | reply body |\n|---|---|---|---|\n"
    short = read_page("reference/NATIVE_PROTOCOL.md").split(head)[1].split("\n\n")[0]
    full = read_page("reference/OPERATIONS.md")
    lib.check_equal([row for row in short.splitlines() if f"\n{row}" not in full], [])


def test_the_first_example_of_the_protocol_prints_what_it_says(workspace):
    example, _ = protocol_examples()
    lib.check("tcp://127.0.0.1:9332" in example, "the address is not in the example")
    example = example.replace("tcp://127.0.0.1:9332", workspace.node().endpoint)
    printed = lib.run([sys.executable, "-c", example], wait_s=20).text
    lib.check_equal(printed.splitlines(), re.findall(r"# (?:put|get): (.*)", example))


def test_the_example_of_the_protocol_connects_with_a_key(workspace):
    node, key = encrypted_node(workspace)
    _, example = protocol_examples()
    for told, here in (("tcp://127.0.0.1:9332", node.endpoint), ("alice.key", key)):
        lib.check(told in example, f"{told} is not in the example")
        example = example.replace(told, here)
    lib.check_equal(lib.run([sys.executable, "-c", example], wait_s=20).text, "[1, 0, 0, None]\n")


if __name__ == "__main__":
    lib.main(globals())
