"""Projects outside this checkout build the libraries, and the counter of docs/use/EMBED.md."""

import os
import re
import secrets
import shutil
import subprocess
import sys
from pathlib import Path

import dongting_client as dongting
import lib
from lib import check, check_equal
from operation_names import Op

PAGE = Path(lib.ROOT, "docs/use/EMBED.md").read_text("utf-8")
FIBERS = Path(lib.ROOT, "docs/reference/FIBERS.md").read_text("utf-8")
BYTES_MAX = 1_000_000
COMMON = ["libzmq", "libisal", "libxxhash"]
NEEDS = {
    "client": [*COMMON, "libsodium"],
    "engine": [*COMMON, "libczmq", "liburing"],
    "node": [*COMMON, "libczmq", "liburing", "libsodium", "jansson", "zlib"],
}


def block(text):
    """The block of the page that contains this text."""
    (found,) = [body for body in re.findall(r"(?ms)^```\w+\n(.*?)^```", PAGE) if text in body]
    return found


def configure_with_only(workspace, library, *arguments):
    """Run CMake as on a machine with no C++ compiler, and only what this library needs."""
    known = "|".join(["--version", "msgpack*", *NEEDS[library]])
    script = f'#!/bin/bash\ncase "${{@: -1}}" in {known}) exec pkg-config "$@";; esac\nexit 1\n'
    pkg_config = workspace.file(f"pkg-config-{library}", script)
    os.chmod(pkg_config, 0o755)
    # These have no file for pkg-config. CMake does not search for an entry that is empty.
    hidden = [f"-DDT_{name}_LIBRARY=" for name in ("HTTP_PARSER", "JQ")]
    environment = {"PKG_CONFIG": pkg_config, "CXX": "false", "LDFLAGS": "-Wl,--no-undefined"}
    lib.run(["cmake", "-GNinja", *hidden, *arguments], env=environment)


def configure_user_of(workspace, library):
    """A project that has this one as a subdirectory. Returns its build directory."""
    workspace.file(f"{library}/app.c", "int main (void) { return 0; }\n")
    workspace.file(
        f"{library}/CMakeLists.txt",
        f"""cmake_minimum_required (VERSION 4.4)
        project (app C)
        add_subdirectory ("{lib.ROOT}" dongting)
        add_executable (app app.c)
        target_link_libraries (app PRIVATE dongting::{library})""",
    )
    source = workspace.directory(library)
    configure_with_only(
        workspace, library, "-S", source, "-B", source + "/build", "-DCMAKE_BUILD_TYPE=None"
    )
    return source + "/build"


def build(directory):
    lib.run(["cmake", "--build", directory, "--parallel", str(os.cpu_count())], wait_s=900)


def build_from_installed(workspace, build_directory, source=None):
    """Install the engine, and build the counter in both ways. Returns the library's file."""
    prefix = workspace.directory("usr")
    lib.run(
        [
            "cmake",
            "--install",
            build_directory,
            "--prefix",
            prefix,
            "--component",
            "engine",
            "--strip",
        ]
    )
    (library,) = Path(prefix).rglob("libdongting-engine.so")
    check(list(Path(prefix).rglob("LICENSE")), "the library comes with its licence")
    workspace.file("counter.c", source or block("int main"))
    workspace.file("CMakeLists.txt", block("find_package"))
    environment = {"PKG_CONFIG_PATH": f"{library.parent}/pkgconfig", "CMAKE_PREFIX_PATH": prefix}
    script = block("cc counter.c") + "rm counter; cmake . && cmake --build ."
    check_equal(lib.run(["sh", "-ec", script], cwd=workspace.path, env=environment).err, "")
    return library


def kill_the_leader(workspace):
    host = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
    workspace.file("start", block("exec ./counter").replace("127.0.0.1", host))
    outputs = {number: Path(workspace.path, f"out{number}") for number in (1, 2, 3)}
    log = Path(workspace.path, "log")

    def start(number, *more):
        with outputs[number].open("a") as out, log.open("a") as err:
            process = subprocess.Popen(
                ["sh", "start", str(number), *more], cwd=workspace.path, stdout=out, stderr=err
            )
        workspace.processes.append(process)
        return process

    def values(label, numbers):
        texts = "".join(outputs[number].read_text() for number in numbers)
        return [int(value) for value in re.findall(label + r" (\d+)\n", texts)]

    def leader_among(numbers):
        for number in numbers:
            if re.findall("leading|following", outputs[number].read_text())[-1:] == ["leading"]:
                return number
        return 0

    nodes = {number: start(number, "create") for number in outputs}
    lib.until(lambda: all(values("counted", [number]) for number in nodes), "each node counts")
    leader = lib.until(lambda: leader_among(nodes), "a node leads")
    lib.until(lambda: "leader" in log.read_text(), "the program shows its node's log")
    nodes[leader].kill()
    nodes.pop(leader).wait()
    lib.until(lambda: leader_among(nodes), "another node leads")
    before = max(values("counted", outputs))
    lib.until(
        lambda: all(values("counted", [number])[-1] > before for number in nodes), "both count on"
    )
    reached = max(values("counted", nodes))
    reads = len(values("read", [leader]))
    start(leader)
    first = lib.until(lambda: values("read", [leader])[reads:], "the restarted node reads")[0]
    check(first >= reached, f"it read {first} after {reached} was counted")
    counted = values("counted", outputs)
    check_equal(sorted(counted), sorted(set(counted)), "the counted numbers")


def test_the_counter_builds_from_the_installed_engine_and_outlives_its_leader(workspace):
    library = build_from_installed(workspace, workspace.build)
    needed = set(re.findall(r"NEEDED +(lib[^.]+)", lib.run(["objdump", "-p", library]).text))
    check_equal(needed - {"libc", "libm", *NEEDS["engine"]}, set(), "further libraries")
    kill_the_leader(workspace)


def test_the_handler_of_the_reference_answers_a_plain_socket(workspace):
    functions = "".join(re.findall(r"(?s)```c\n(.*?)```", FIBERS.split("## Answer calls")[1]))
    (register,) = re.findall(r"`(dt_rpc_register .*?)`", FIBERS)
    source = block("int main").replace("int main", functions + "int main")
    steps = "dt_server_wait_ready (node, -1); count_at (replica, 1); fflush (stdout); pause ();"
    source = source.replace("setlinebuf", register + steps + "setlinebuf")
    build_from_installed(workspace, workspace.build, source)
    endpoint = f"ipc://@{secrets.token_hex(8)}"
    command = ["./counter", "data-dir", "data", "service", endpoint]
    process = subprocess.Popen(command, cwd=workspace.path, stdout=subprocess.PIPE)
    workspace.processes.append(process)
    check_equal(process.stdout.readline(), b"the handler returned 0 and 8 bytes\n")
    client = dongting.Client(endpoint)

    def call(body):
        return client.wait(client.send(Op.RPC, body))

    wrong = [None, [7], [7, 7], [-1, b""], [65536 + 7, b""]]
    check_equal([call(body).code for body in wrong], [64] * len(wrong), "malformed bodies")
    check_equal(call([7, b""]).body, [0, (2).to_bytes(8, "little")], "the second answer")
    client.close()


def test_the_patterns_for_fibers_print_what_the_reference_says(workspace):
    patterns = re.findall(r"(?s)This prints (.*?)```c\n(.*?)```", FIBERS)
    check_equal(len(patterns), 5, "patterns")
    source, calls, expected = "#include <dt_fiber.h>\n#include <stdio.h>\n", "", []
    for text, code in patterns:
        source += code
        last = re.findall(r"static void (\w+)", code)[-1]
        calls += f"dt_fiber_group_run ({last}, NULL);"
        expected += re.findall("`(.*?)`", text)
    file = workspace.file("patterns.c", f"{source}int main (void) {{ {calls} }}")
    folder = os.path.abspath(f"{workspace.build}/dtkv/node")
    flags = [
        f"-I{lib.ROOT}/raft/engine",
        f"-L{folder}",
        f"-Wl,-rpath,{folder}",
        "-ldongting-engine",
    ]
    lib.run(["cc", "-Wall", "-Werror", file, *flags], cwd=workspace.path)
    check_equal(lib.run([f"{workspace.path}/a.out"]).lines, expected)


def test_a_thread_that_has_run_fibers_ends_after_dlclose(workspace):
    program = """if True:
        import _ctypes, ctypes, os, sys, threading
        def use():
            engine = ctypes.CDLL(sys.argv[1])
            print(engine.dt_fiber_group_run(ctypes.CDLL(None).getpid, None))
            _ctypes.dlclose(engine._handle)
        threading.Thread(target=use).start()
        while len(os.listdir("/proc/self/task")) > 1:
            os.sched_yield()
    """
    library = f"{workspace.build}/dtkv/node/libdongting-engine.so"
    check_equal(lib.run([sys.executable, "-c", program, library]).lines, ["0"])


def test_each_library_configures_without_the_libraries_of_the_others(workspace):
    for library in NEEDS:
        directory = configure_user_of(workspace, library)
        commands = lib.run(["ninja", "-C", directory, "-t", "commands", "app"]).text
        # CMake takes the name of a target that was left out for a library of the system.
        check_equal(re.findall(r" -ldt_\w+", commands), [], f"what {library} lacks")


# The remaining tests compile a library from its sources.


def test_the_engine_preset_makes_less_than_a_megabyte_with_a_c_compiler_alone(workspace):
    directory, source = workspace.directory("engine"), workspace.directory("without-dtkv")
    for name in set(os.listdir(lib.ROOT)) - {"dtkv", "build"}:
        os.symlink(os.path.join(lib.ROOT, name), os.path.join(source, name))
    configure_with_only(workspace, "engine", "-S", source, "--preset", "engine", "-B", directory)
    build(directory)
    size = build_from_installed(workspace, directory).stat().st_size
    print(f"the stripped engine has {size} bytes")
    check(size < BYTES_MAX, f"{size} bytes")
    kill_the_leader(workspace)


def test_the_counter_builds_with_fetch_content_and_outlives_its_leader(workspace):
    copy = os.path.join(workspace.path, "dongting")
    shutil.copytree(
        lib.ROOT,
        copy,
        symlinks=True,
        ignore=shutil.ignore_patterns("build", ".git", "node_modules"),
    )
    author = "-c user.name=test -c user.email=test@localhost"
    lib.run(["sh", "-ec", f"git init -b main; git add -A; git {author} commit -m test"], cwd=copy)
    fetch = re.sub(r"https://\S+", "file://" + copy, block("FetchContent"))
    workspace.file("counter.c", block("int main"))
    workspace.file("CMakeLists.txt", re.sub("find_package.*", fetch, block("find_package")))
    configure_with_only(workspace, "engine", "-S", workspace.path, "-B", workspace.path)
    build(workspace.path)
    kill_the_leader(workspace)


def test_the_node_library_links_without_the_libraries_of_the_programs(workspace):
    build(configure_user_of(workspace, "node"))


if __name__ == "__main__":
    lib.main(globals())
