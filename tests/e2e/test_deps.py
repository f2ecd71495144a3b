"""scripts/deps shows its progress, and apt's own output only after a failure. Both apt and dpkg are stand-ins."""

import os
import pathlib
import re
import shutil

import lib
from lib import check, check_equal

APT_GET = """
case "$*" in *Status-Fd=[012]*) exit 100 ;; esac
for n in $(seq 0 100); do echo "Get:$n a package"; echo "dlstatus:$n:$n.0000:Retrieving file $n" >&3; done
for n in $(seq 0 99); do echo "Unpacking $n"; echo "pmstatus:libjq1:amd64:$n.5000:Unpacking libjq1:amd64" >&3; done
[ -z "$APT_ERROR" ] || { echo "$APT_ERROR" >&2; exit 100; }
"""
TOOLS = {"apt-get": APT_GET, "apt-cache": "echo known", "dpkg-query": "", "id": "echo 0"}


def deps(workspace, error=""):
    for name, script in TOOLS.items():
        os.chmod(workspace.file(f"bin/{name}", f"#!/bin/sh\n{script}\n"), 0o755)
    path = f"{workspace.path}/bin:{os.environ['PATH']}"
    env = {"PATH": path, "TMPDIR": workspace.directory("tmp"), "APT_ERROR": error}
    return lib.run([f"{lib.ROOT}/scripts/deps"], env=env, code=1 if error else 0)


def test_an_installation_takes_a_few_lines(workspace):
    names, *progress = deps(workspace).lines
    check("libczmq-dev" in names, names)
    expected = [f"deps: downloading, {percent} %" for percent in (20, 40, 60, 80, 100)]
    expected += [f"deps: installing, {percent} %" for percent in (20, 40, 60, 80)]
    check_equal(progress, expected)
    check_equal(os.listdir(workspace.directory("tmp")), [], "files that are left")


def test_a_failure_shows_its_cause_and_names_the_log(workspace):
    said = deps(workspace, "E: No space left on device").err
    check("E: No space left on device" in said and "pmstatus" not in said, said)
    check("Unpacking 1\n" in pathlib.Path(said.split()[-1]).read_text(), "the log has everything")


def test_an_old_compiler_or_cmake_is_named_before_anything_is_installed(workspace):
    gcc, cmake = "cc (conda-forge gcc 16.2.0-7) 16.2.0", "cmake version 4.4.0"
    for versions, old in (
        ((gcc, "Debian clang version 22.1.8 (1~deb12u1)", "cmake version 5.0.1"), []),
        (("cc (Debian 14.2.0-19) 14.2.0", gcc, cmake), ["cc"]),
        ((gcc, "Debian clang version 19.1.7 (3)", "cmake version 3.31.6"), ["c++", "cmake"]),
        ((gcc, gcc, "cmake version 4.3.9"), ["cmake"]),
    ):
        tools = {name: f"echo '{said}'" for name, said in zip(("cc", "c++", "cmake"), versions)}
        for name, script in {**TOOLS, **tools}.items():
            os.chmod(workspace.file(f"bin/{name}", f"#!/bin/sh\n{script}\n"), 0o755)
        env = {"PATH": f"{workspace.path}/bin:{os.environ['PATH']}", "CC": "", "CXX": ""}
        ran = lib.run([f"{lib.ROOT}/scripts/deps"], env=env, code=1 if old else 0)
        check_equal(re.findall(r"(\S+) is too old", ran.err), old, ran.err)
        check_equal("scripts/deps-toolchain" in ran.err, bool(old), ran.err)
        check_equal("installing" in ran.text, not old, ran.text)


def test_without_dpkg_or_root_the_libraries_themselves_count(workspace):
    user = {**TOOLS, "id": "echo 1000", "apt-get": "exit 100"}
    systems = {"other": {}, "no-sudo": user, "refused": {**user, "sudo": "exit 1"}}
    for system, tools in systems.items():
        tools = {**tools, **dict.fromkeys(("cc", "c++", "cmake", "ninja", "python3"), "")}
        tools["pkg-config"] = 'case " $LACKS " in *" $2 "*) exit 1 ;; esac'
        for name, script in tools.items():
            os.chmod(workspace.file(f"{system}/{name}", f"#!/bin/sh\n{script}\n"), 0o755)
        path = workspace.directory(system)
        for name in "dirname", "realpath":
            os.symlink(shutil.which(name), f"{path}/{name}")
        command = ["env", "-i", f"PATH={path}", "LACKS=libcurl", f"{lib.ROOT}/scripts/deps"]
        check("only dtetcd" in lib.run(command).err, "a note on what is left out")
        os.remove(f"{path}/ninja")
        command[3] = "LACKS=libczmq liburing"
        said = lib.run(command, code=1).err
        named = [line.split()[1] for line in said.splitlines() if "Debian:" in line]
        check_equal(named, ["ninja", "libczmq", "liburing", "protoc-c"], system)


def test_every_module_that_cmake_needs_is_probed(_workspace):
    root = pathlib.Path(lib.ROOT)
    probed = (root / "scripts/deps-probe.sh").read_text().split()
    for folder in "base", "actors", "storage", "transport", "raft", "dtkv":
        for file in (root / folder).rglob("CMakeLists.txt"):
            for name in re.findall(r"dt_need(?: \(|_plain \(\w+ )\w+ ([^ )]+)", file.read_text()):
                check(name in probed, f"{name} of {file}")


if __name__ == "__main__":
    lib.main(globals())
