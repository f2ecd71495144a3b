"""scripts/deps shows its progress, and apt's own output only after a failure. Both apt and dpkg are stand-ins."""

import os
import pathlib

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


if __name__ == "__main__":
    lib.main(globals())
