"""What is installed fits together: the unit for systemd, the configuration, and what the manual advises."""

from __future__ import annotations

import os
import re
import shutil
import subprocess

import lib
from lib import check, check_equal


def installed(workspace: lib.Workspace) -> str:
    """Install the programs below a directory and return that."""
    place = str(workspace.directory("root"))
    lib.run(
        [
            "cmake",
            "--install",
            workspace.build,
            "--component",
            "programs",
            "--prefix",
            place + "/usr",
        ]
    )
    return place


def unit_of(place: str) -> dict[str, str]:
    """The settings of the unit; of one that stands there twice the last."""
    with open(place + "/usr/lib/systemd/system/dongting.service", encoding="utf-8") as file:
        return dict(re.findall(r"^(\w+)=(.*)$", file.read(), re.M))


def run_script(workspace: lib.Workspace, place: str, script: str, action: str) -> list[str]:
    """Run a script of the package as dpkg does, without its rights; returns what it had systemctl do."""
    tools = workspace.directory("tools")
    for name in ("id", "chown", "ldconfig"):
        os.symlink("/bin/true", os.path.join(tools, name))
    os.symlink(workspace.program("dtd"), os.path.join(tools, "dtd"))
    workspace.file("tools/systemctl", f"#!/bin/sh\necho $* >> {tools}/asked\n")
    os.chmod(os.path.join(tools, "systemctl"), 0o755)
    os.makedirs(place + "/run/systemd/system", exist_ok=True)
    workspace.file("tools/asked")
    lib.run(
        ["sh", os.path.join(lib.ROOT, "cmake/debian", script), action],
        env={"PATH": f"{tools}:{os.environ['PATH']}", "DPKG_ROOT": place},
    )
    with open(os.path.join(tools, "asked"), encoding="utf-8") as file:
        asked = file.read().splitlines()
    shutil.rmtree(tools)
    return asked


def configure(workspace: lib.Workspace, place: str) -> str:
    """Have the package configured; returns the configuration's path."""
    check_equal(
        run_script(workspace, place, "postinst", "configure"),
        ["daemon-reload", "try-restart dongting"],
        "what systemd hears",
    )
    return place + "/etc/dongting/dtd.zpl"


def data_dir(workspace: lib.Workspace, *arguments: str) -> str:
    printed = lib.run([workspace.program("dtd"), "--print-config", *arguments])
    check_equal(printed.err, "", "remarks")
    found = re.search(r'^data-dir += "(.*)" +#', printed.text, re.M)
    assert found
    return found[1]


def test_a_restore_and_the_service_mean_the_same_directory(workspace: lib.Workspace) -> None:
    place = installed(workspace)
    unit = unit_of(place)
    config = configure(workspace, place)
    start = [each.replace("/etc/", place + "/etc/") for each in unit["ExecStart"].split()]
    check_equal(
        data_dir(workspace, *start[1:]),
        data_dir(workspace, "--config", config),
        "the unit's and the file's",
    )
    check(
        os.path.isdir(place + "/var/lib/dongting"),
        "a backup can be restored before the first start",
    )
    # An older package wrote the default there, which its unit did not follow either.
    lib.run(["sh", "-c", f"{workspace.program('dtd')} --print-config > {config}"])
    check_equal(
        data_dir(workspace, "--config", configure(workspace, place)),
        "/var/lib/dongting/node",
        "after an upgrade",
    )


def test_a_removed_node_does_not_run_on_and_an_upgraded_one_does(workspace: lib.Workspace) -> None:
    place = workspace.directory("root")
    check_equal(run_script(workspace, place, "prerm", "remove"), ["stop dongting"], "removed")
    check_equal(run_script(workspace, place, "prerm", "upgrade"), [], "upgraded")


def test_purged_is_the_configuration_and_nothing_else(workspace: lib.Workspace) -> None:
    place = workspace.directory("root")
    for name in ("etc/dongting/dtd.zpl", "etc/dongting/node.key", "var/lib/dongting/node/identity"):
        workspace.file("root/" + name, "mine")
    check_equal(run_script(workspace, place, "postrm", "purge"), [], "what systemd hears")
    check_equal(os.listdir(place + "/etc/dongting"), ["node.key"])
    check(os.path.exists(place + "/var/lib/dongting/node/identity"), "data")


def test_another_directory_in_the_file_is_told(workspace: lib.Workspace) -> None:
    config = workspace.file("dtd.zpl", "data-dir = /srv/other\n")
    ran = lib.run(
        [workspace.program("dtd"), "--check-config", "--config", config, "--data-dir", "/srv/one"]
    )
    check("/srv/one" in ran.err and "/srv/other" in ran.err, ran.err)


def test_the_service_may_write_where_the_manual_says(workspace: lib.Workspace) -> None:
    unit = unit_of(installed(workspace))
    own = [
        f"/var/lib/{unit['StateDirectory']}",
        f"/var/log/{unit['LogsDirectory']}",
        f"/run/{unit['RuntimeDirectory']}",
        "/var/backups/dongting",  # The installer of dtctl prepare creates it (test_prepare_hosts.py).
        *(["/var/tmp"] if unit["PrivateTmp"] == "yes" else []),
    ]
    named = set(re.findall(r"(?<![\w/])/(?:var|run)/[\w./-]*\w", lib.operations_manual()))
    check(len(named) >= 3, f"places that the manual names: {named}")
    for path in named:
        check(
            any(path == each or path.startswith(each + "/") for each in own),
            f"{path} is none of the service's",
        )
    check_equal(unit["ProtectSystem"], "full", "groups may be moved to other disks")


def test_all_programs_tell_the_version_of_the_package(workspace: lib.Workspace) -> None:
    place = installed(workspace)
    with open(os.path.join(lib.ROOT, "CMakeLists.txt"), encoding="utf-8") as file:
        found = re.search(r"VERSION (\d+\.\d+\.\d+)", file.read())
    assert found
    for program in ("dtd", "dtctl", "dtutl", "dtbench"):
        for flag in ("--version", "-v", "-V"):
            said = lib.run([f"{place}/usr/bin/{program}", flag]).text
            check(said.startswith(f"{program} {found[1]}"), f"{program} {flag}: {said}")


def test_what_fails_is_not_started_for_ever(workspace: lib.Workspace) -> None:
    unit = unit_of(installed(workspace))
    check_equal(unit["Restart"], "on-failure")
    final = unit["RestartPreventExitStatus"].split()
    for arguments in (
        ("--node-id", "0"),
        ("--service", "nowhere"),
        ("--config", "/nonexistent"),
        ("--nonsense", "1"),
    ):
        ran = lib.run([workspace.program("dtd"), *arguments], code=None)
        check(str(ran.code) in final, f"{arguments}: exit code {ran.code}")
    # Whatever else fails at once reaches the limit, or it would not be one.
    check(
        int(unit["RestartSec"]) * int(unit["StartLimitBurst"]) < int(unit["StartLimitIntervalSec"]),
        "limit",
    )


def test_the_unit_is_one(workspace: lib.Workspace) -> None:
    if not shutil.which("systemd-analyze"):
        raise lib.Skipped("there is no systemd-analyze")
    with open(
        installed(workspace) + "/usr/lib/systemd/system/dongting.service", encoding="utf-8"
    ) as file:
        unit = file.read().replace("ExecStart=dtd", "ExecStart=" + workspace.program("dtd"))
    ran = subprocess.run(
        ["systemd-analyze", "verify", "--man=no", workspace.file("dongting.service", unit)],
        capture_output=True,
        text=True,
        check=False,
    )
    check_equal((ran.returncode, ran.stdout + ran.stderr), (0, ""), "what systemd says of the unit")


if __name__ == "__main__":
    lib.main(globals())
