#!/usr/bin/python3
"""Measure a modest team's longest wait, alone and beside a greedy team. The goal is 50 ms."""

import argparse
import contextlib
import os
import sys
import time

sys.dont_write_bytecode = True
ROOT = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..")
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))

import lib  # noqa: E402
from greedy.stage import Stage  # noqa: E402

GOAL_MS = 50


def print_row(stage, phase):
    report = stage.modest_report()
    waits = report["waits_ms"]
    slowest = max(waits, key=waits.get)
    verdict = "met" if waits[slowest] <= GOAL_MS else "missed"
    print(
        f"| {phase} | {report['requests']} | {waits[slowest]:.0f} ms | {slowest} | {verdict} "
        f"| {stage.peak_mib()} MiB |",
        flush=True,
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=os.path.join(ROOT, "build/release"))
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--floods", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=10, help="without the greedy team")
    options = parser.parse_args()
    workspace = lib.Workspace(os.path.abspath(options.build))
    try:
        stage = Stage(workspace, options.seed)
        print(f"the node announces {stage.announced_mib} MiB\n")
        print(f"| greedy team | requests | longest wait | of | {GOAL_MS} ms | peak memory |")
        print("|---|---|---|---|---|---|")
        stage.modest_report()
        time.sleep(options.seconds)
        print_row(stage, "none")
        with contextlib.closing(stage):
            for phase in stage.play(options.floods):
                print_row(stage, phase)
    finally:
        workspace.close(sys.exc_info()[0] is not None)


if __name__ == "__main__":
    main()
