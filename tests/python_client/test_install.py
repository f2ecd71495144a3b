#!/usr/bin/python3
"""The Python client as pip installs it: from a path, from a wheel, from a git URL. Each then does its main job elsewhere.

No network: pyzmq, msgpack and setuptools are the system's.
"""

import glob
import os
import shutil
import sys
import zipfile
from typing import List

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))

import lib  # noqa: E402

PACKAGE = "dtkv/client/python"
PROGRAM = """
import sys, dongting
assert dongting.__file__.startswith(sys.prefix), dongting.__file__
with dongting.connect(sys.argv[1]) as store:
    with store.lock("app.lock") as lock:
        lock.guarded.increment("app.n")
    print(store.get("app.n").decode())
"""


def checkout(workspace: lib.Workspace) -> str:
    """A copy of the package in a repository of its own, as pip builds in the folder it is given."""
    place = workspace.directory("checkout")
    shutil.copytree(
        os.path.join(ROOT, PACKAGE),
        os.path.join(place, PACKAGE),
        ignore=shutil.ignore_patterns("__pycache__", "build", "*.egg-info"),
    )
    for arguments in (
        ["init", "-q"],
        ["add", "."],
        ["-c", "user.name=x", "-c", "user.email=x@x", "commit", "-qm", "x"],
    ):
        lib.run(["git", "-C", place, *arguments])
    return place


def pip(workspace: lib.Workspace, *arguments: str) -> None:
    lib.run(
        [
            os.path.join(workspace.path, "venv/bin/python"),
            "-m",
            "pip",
            "-q",
            "--disable-pip-version-check",
            *arguments,
        ],
        cwd=workspace.path,
        env={"PIP_NO_INDEX": "1", "PIP_CONFIG_FILE": os.devnull},
    )


def test_each_way_to_install_it(workspace: lib.Workspace) -> None:
    place, node = checkout(workspace), workspace.node()
    lib.run(
        [
            "/usr/bin/python3",
            "-m",
            "venv",
            "--system-site-packages",
            "--without-pip",
            os.path.join(workspace.path, "venv"),
        ]
    )
    folder = os.path.join(place, PACKAGE)
    pip(workspace, "wheel", "--no-build-isolation", "--no-deps", "-w", "dist", folder)
    wheels: List[str] = glob.glob(os.path.join(workspace.path, "dist/*.whl"))
    with zipfile.ZipFile(wheels[0]) as wheel:
        names = wheel.namelist()
        licences = [wheel.read(name) for name in names if name.endswith("/LICENSE")]
    with open(os.path.join(ROOT, "LICENSE"), "rb") as licence:
        lib.check_equal(licences, [licence.read()])
    lib.check("dongting/py.typed" in names, f"{names}")
    lib.check(all(name.startswith("dongting") for name in names), f"{names}")
    for number, source in enumerate(
        (folder, wheels[0], f"git+file://{place}#subdirectory={PACKAGE}"), 1
    ):
        pip(workspace, "install", "--no-build-isolation", source)
        ran = lib.run(
            [os.path.join(workspace.path, "venv/bin/python"), "-c", PROGRAM, node.endpoint],
            cwd=workspace.path,
        )
        lib.check_equal(ran.lines, [str(number)], source)
        pip(workspace, "uninstall", "-y", "dongting")


if __name__ == "__main__":
    lib.main(globals())
