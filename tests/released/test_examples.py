"""The examples in a release's own manual, and its demos, work with today's libraries and nodes.

The examples of the Python package's README are in test_clients.py, and the demos in C in test_programs.py."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

import release
from lib import ROOT, Node, Workspace, check, check_equal, free_ports, run, until
from own_tests import copy_source
from packages import JS, PYTHON, headers_in, install_libraries, js_source, released_source

ADDRESS = "127.0.0.1:9332"  # of the node in all examples
TOUR = "docs/start/TOUR.md"
PROTOCOL = "docs/reference/NATIVE_PROTOCOL.md"

# The manual's pieces of C, each as a function. The first argument selects one.
PIECES = """
#include <stdlib.h>
{includes}
static const dt_message_t messages[3] = {{{{.value = {{"m", 1}}}}}};
static const size_t count = 3;
{functions}
int main (int argc, char **argv)
{{
    int (*const pieces[]) (dt_client_t *) = {{{names}}};
    dt_client_options_t options;
    dt_client_t *client;
    dt_client_options_init (&options);
    options.endpoints = argv[argc - 1];
    return dt_client_open (&client, &options, NULL, 0) || pieces[atoi (argv[1])] (client);
}}
"""

JS_CONNECT = f"const store = await connect('{ADDRESS}', {{ encoding: 'utf8' }});"
JS_ALL = """
for (const name of process.argv.slice(2)) await import(`./${name}`);
process.exit(0); // Examples leave their stores open.
"""


def _examples(page: str, language: str, node: Node | None = None) -> list[str]:
    text = pathlib.Path(release.SOURCE, page).read_text("utf-8")
    found = re.findall(rf"```{language}\n(.*?)```", text, re.S)
    check(found, f"{page} has examples in {language}")
    address = node.endpoint.removeprefix("tcp://") if node else ADDRESS
    return [example.replace(ADDRESS, address) for example in found]


def _compile(workspace: Workspace, install: str, name: str, text: str) -> str:
    program = os.path.join(workspace.path, name)
    flags = ["-std=gnu11", "-Wall", "-Werror", f"-I{headers_in(install)}", f"-o{program}"]
    libraries = [f"-L{install}/lib", f"-Wl,-rpath,{install}/lib", "-ldongting-client"]
    run(["gcc", *flags, workspace.file(f"{name}.c", text), *libraries])
    return program


def _encrypted_node(workspace: Workspace, folder: str) -> Node:
    """A node whose client key is alice.key in a folder. That file names the node's endpoint."""
    cluster_key, address = (
        os.path.join(workspace.path, "cluster.key"),
        f"127.0.0.1:{free_ports(1)[0]}",
    )
    new_key = [workspace.program("dtctl"), "key"]
    run([*new_key, "new-cluster", cluster_key])
    run([*new_key, "new", f"{folder}/alice.key", "--cluster", cluster_key, "--endpoint", address])
    node = workspace.node("encrypted", start=False, cluster_key=cluster_key, insecure="yes")
    node.endpoint = f"tcp://{address}"
    return node.start()


def _run_pieces(workspace: Workspace, install: str, node: Node) -> None:
    pieces = _examples("dtkv/client/MANUAL.md", "c")
    text = PIECES.format(
        includes="".join(
            f"#include <{name}>\n" for name in sorted(os.listdir(headers_in(release.INSTALL)))
        ),
        functions="".join(
            f"static int piece{number} (dt_client_t *client)\n"
            f"{{\n{piece}return {'code' if re.search('^int code', piece, re.M) else 1};\n}}\n"
            for number, piece in enumerate(pieces)
        ),
        names=", ".join(f"piece{number}" for number in range(len(pieces))),
    )
    program = _compile(workspace, install, "pieces", text)
    reader, worker, timer, producer = (
        [program, str(number), node.endpoint] for number in range(len(pieces))
    )
    for topic in ("shop.orders", "jobs.mail"):
        node.ctl("topic", "add", topic)
    node.ctl("publish", "shop.orders", stdin=b"1\n2\n")
    node.ctl("position", "set", "shop.orders", "counter", "0")
    node.ctl("queue", "add", "shop.orders", "counters")
    for command, count in ((reader, "2"), (worker, "4")):  # These two never end.
        workspace.processes.append(subprocess.Popen(command))
        until(
            lambda wanted=count: node.ctl("get", "shop.count", code=None).text == wanted,
            f"{count} orders are counted",
            period_s=0.05,
        )
    run(timer)
    node.ctl("timer", "show", "jobs.mail", "order-17")
    for _ in range(2):
        run(producer)
    check_equal(node.ctl("topic", "show", "jobs.mail", "-o", "json").record()["end"], 3)


def test_the_examples_in_c_compile_and_run(workspace: Workspace) -> None:
    install, node = install_libraries(workspace), workspace.node()
    (first,) = _examples(TOUR, "c", node)
    check_equal(run([_compile(workspace, install, "first", first)]).text, "hello\n")
    example = pathlib.Path(release.SOURCE, "dtkv/client/example.c").read_text("utf-8")
    example = example.replace('#include "dtkv/client/', '#include "')  # As they are installed.
    run([_compile(workspace, install, "example", example), node.endpoint])
    example = pathlib.Path(ROOT, "dtkv/client/example.c").read_text("utf-8")
    run([_compile(workspace, install, "todays_example", example), node.endpoint])
    _run_pieces(workspace, install, node)


def test_the_python_demo_and_the_example_of_the_protocol_run(workspace: Workspace) -> None:
    source = released_source(workspace)
    shutil.rmtree(os.path.join(source, PYTHON))
    os.symlink(os.path.join(ROOT, PYTHON), os.path.join(source, PYTHON))
    demo = os.path.join(source, "demos/python/demo.py")
    run([sys.executable, "-B", demo, "--endpoint", workspace.node().endpoint])
    example = _examples(PROTOCOL, "python", _encrypted_node(workspace, source))[-1]
    check_equal(run([sys.executable, "-c", example], cwd=source).text, "[1, 0, 0, None]\n")


def test_the_examples_and_the_demo_in_javascript_run(workspace: Workspace) -> None:
    """A comment after console.log says what it prints."""
    source, node = js_source(workspace), workspace.node()
    workspace.file(f"source/{JS}/src/index.js", f"export * from '{ROOT}/{JS}/src/index.js';\n")
    os.symlink(os.path.join(ROOT, JS), f"{workspace.directory('source/node_modules')}/dongting")
    _encrypted_node(workspace, source)
    names, expected = [], []
    for number, example in enumerate(_examples(f"{JS}/README.md", "js")):
        expected += re.findall(r"console\.log\(.*\); // (.*)$", example, re.M)
        if JS_CONNECT not in example:
            example = f"import {{ connect }} from 'dongting';\n{JS_CONNECT}\n{example}"
        names.append(f"{number}.mjs")
        address = node.endpoint.removeprefix("tcp://")
        workspace.file(f"source/{names[-1]}", example.replace(ADDRESS, address))
    ran = run(["node", workspace.file("source/all.mjs", JS_ALL), *names], cwd=source)
    check(len(expected) > 10, "the examples print something")
    check_equal(ran.lines, expected, "what the examples print")
    check("DONGTING_" not in ran.err, f"no example is doubtful: {ran.err}")

    demo = workspace.directory("source/demos/javascript") + "/web.mjs"
    shutil.copy(os.path.join(release.SOURCE, "demos/javascript/web.js"), demo)
    check("bob ends" in run(["node", demo, node.endpoint]).text, "the demo runs to its end")


def test_the_guides_to_zeromq_and_to_the_engine_work(workspace: Workspace) -> None:
    """The release's own tests take the programs from its pages."""
    source = copy_source(workspace)
    for file, test in (
        ("zmq_demos", "the_guide_works_with_curve_and_a_token"),
        ("embed", "the_counter_builds_from_the_installed_engine_and_outlives_its_leader"),
    ):
        path = f"{source}/tests/e2e/test_{file}.py"
        run([sys.executable, "-B", path, workspace.build, f"test_{test}"])


if __name__ == "__main__":
    release.main(globals())
