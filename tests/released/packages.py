"""Copies of the released client packages, and an installation of today's libraries."""

import os
import shutil

import release
import upgrade_steps
from lib import ROOT, SKIPPED, Skipped, Workspace, check_equal, run

PYTHON = "dtkv/client/python"
JS = "dtkv/client/js"
LIBRARIES = ("client", "node", "engine")


def released_source(workspace: Workspace) -> str:
    """A copy of the released packages and their tests, which a test may change."""
    source = workspace.directory("source")
    for folder in (
        PYTHON,
        JS,
        "tests/clients",
        "tests/e2e",
        "tests/python_client",
        "demos",
        "docs/use",
    ):
        shutil.copytree(os.path.join(release.SOURCE, folder), os.path.join(source, folder))
    upgrade_steps.take(source, "nodes")
    return str(source)


def js_source(workspace: Workspace) -> str:
    """released_source, with the libraries that the JavaScript package needs."""
    ran = run([os.path.join(ROOT, "scripts/deps-js")], code=None, wait_s=250)
    if ran.code == SKIPPED:
        raise Skipped(ran.err.strip().splitlines()[-1])
    check_equal(ran.code, 0, ran.err)
    source = released_source(workspace)
    os.symlink(
        os.path.join(ROOT, "build/js/node_modules"), os.path.join(source, JS, "node_modules")
    )
    return source


def headers_in(install: str) -> str:
    return os.path.join(install, "include/dongting")


def install_libraries(workspace: Workspace) -> str:
    """Today's headers and libraries where an application finds them."""
    place = workspace.directory("install")
    for component in LIBRARIES:
        run(["cmake", "--install", workspace.build, "--component", component, "--prefix", place])
    return place
