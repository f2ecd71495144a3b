#!/usr/bin/python3
"""Runs all clients against real nodes, with faults and moves, and judges what they have seen."""

import argparse
import contextlib
import itertools
import os
import random
import shutil
import signal
import sys
import time
import traceback
from collections import Counter
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / name) for name in ("e2e", "clients")]

import lib  # noqa: E402
from cluster import ProxiedCluster  # noqa: E402
from faults import ROUND, Faults  # noqa: E402
from judge import Judge  # noqa: E402
from load import GROUPS, Load  # noqa: E402
from slow_faults import SlowFaults  # noqa: E402
from volume import Volume, volumes  # noqa: E402

PLACEMENTS = [{"placement": "compact"}, {"placement": "spread", "io_threads": 1}, {"placement": 2}]
DISKS = ["disk1", "disk2", "disk3"]
FAULTS_SHOWN = 3  # Of each kind.


def start(cluster: ProxiedCluster, seed: int) -> None:
    for node in cluster.nodes.values():
        for setting, port in zip(("console", "zmq_api"), lib.free_ports(2)):
            node.settings[setting] = f"tcp://127.0.0.1:{port}"
        if seed % 5 == 0:
            node.settings["snapshot_after"] = "64KiB"
    cluster.start()
    for group in GROUPS[1:]:
        voters = "3" if group == GROUPS[-1] and seed % 2 == 0 else "1,2,3"
        cluster.ctl("group", "add", group, "--voters", voters, timeout="60s")


def report(load: Load, faults: Faults) -> None:
    totals: Counter[str] = Counter()
    for (_, activity), count in load.successes.items():
        totals[activity] += count
    print("  faults:", ", ".join(faults.done))
    print("  done:", ", ".join(f"{name} {count}" for name, count in totals.items()))
    for burst in load.history.bursts:
        print(f"  {burst}"[:200])
    missed = sum("missed changes" in failure for failure in load.excused)
    print(f"  refused or unknown: {len(load.excused)}, with {missed} watches that missed changes")


def every_client_is_right_in_a_storm(
    workspace: lib.Workspace, seed: int, seconds: float, disks: list[Volume]
) -> None:
    """With disks, the storm is a slow one."""
    placement = PLACEMENTS[seed % len(PLACEMENTS)]
    print(f"seed {seed}, placement {placement['placement']}", flush=True)
    cluster = ProxiedCluster(workspace, seed=seed, heartbeat="150ms", **placement)
    with contextlib.closing(cluster):
        for node, disk in zip(cluster.nodes.values(), disks):
            node.data_dir = disk.place
        start(cluster, seed)
        load = Load(cluster, seed)
        faults = SlowFaults(cluster, load, seed, disks) if disks else Faults(cluster, load, seed)
        try:
            load.start()
            end = time.monotonic() + seconds
            while len(faults.done) < ROUND or time.monotonic() < end:
                faults.strike()
                lib.check(all(node.alive() for node in workspace.nodes), "a node has ended")
            load.await_work()
            load.finish()
            lib.check(all(node.alive() for node in workspace.nodes), "a node has ended")
        except Exception:
            print(*load.history.errors[:FAULTS_SHOWN], sep="\n")
            raise
        finally:
            load.stopping.set()
            report(load, faults)
            workspace.file("excused", "\n".join(load.excused))
            workspace.file("history", repr(load.history))
    verdict = Judge(load.history, workspace.program("tests/lin/lin_serial_check")).verdict()
    for kind, found in verdict.items():
        print(f"FAILED: {kind} ({len(found)}):", *found[:FAULTS_SHOWN], sep="\n  ")
    lib.check(not verdict, f"seed {seed} has wrong answers")


def passes(options: argparse.Namespace, seed: int) -> bool:
    workspace = lib.Workspace(os.path.abspath(options.build))
    has_failed = False
    try:
        with volumes(workspace, *(DISKS if options.slow else [])) as disks:
            every_client_is_right_in_a_storm(workspace, seed, options.seconds, disks)
    except lib.Skipped as reason:
        lib.leave_out("the storm", reason)
        sys.exit(lib.SKIPPED)
    except Exception:
        has_failed = True
        traceback.print_exc(file=sys.stdout)
        flags = f"--seed {seed} --seconds {options.seconds:g}" + options.slow * " --slow"
        print(f"again: {sys.argv[0]} {options.build} {flags}")
        if options.keep:
            data = shutil.ignore_patterns("node?", "disk*")
            shutil.copytree(
                workspace.path, options.keep / str(seed), ignore=data, dirs_exist_ok=True
            )
    finally:
        workspace.close(has_failed and not options.keep)
    return not has_failed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("build", help="the build directory")
    add(
        "--seed", type=int, default=random.randrange(10**9), help="the first (default: a new one)"
    )
    add("--seconds", type=float, default=0, help=f"of faults per seed (default: {ROUND} faults)")
    add("--minutes", type=float, default=0, help="continue with the next seeds for so long")
    add("--slow", action="store_true", help="slow links and disks, and bursts; this needs root")
    add("--keep", type=Path, help="a directory for the logs and records of seeds that fail")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    end = time.monotonic() + 60 * options.minutes
    outcomes = []
    for seed in itertools.count(options.seed):
        outcomes.append(passes(options, seed))
        if time.monotonic() > end:
            break
    print(f"{outcomes.count(True)} passed, {outcomes.count(False)} failed")
    sys.exit(0 if all(outcomes) else 1)


if __name__ == "__main__":
    main()
