"""A team within its grants and its quota cannot harm another team.

The greedy team is derived from the table of operations and the OpenAPI description (greedy/). For a
longer run with other seeds, which also sends every HTTP action in every shape:

    GREEDY_SEED=7 GREEDY_FLOODS=10 /usr/bin/python3 tests/e2e/test_greedy.py build/test
"""

from __future__ import annotations

import contextlib
import os
import re

import lib
from greedy import port, web
from greedy.scene import COUNT, SHAPES
from greedy.stage import CAP_MIB, Stage
from greedy.table import OPERATIONS
from greedy.team import GreedyTeam, Outcomes
from lib import check, check_equal

# What must end each kind of hoarding. Names in capitals are from the column `charge`.
REFUSALS = {
    "DATA": "OVER_QUOTA the quota of",
    "FEED": "share of feeds",
    "INSIDE": "share of the space for unacknowledged replies",
    "JOB": "workers can wait at a queue",
    "MESSAGES": "bytes for messages are used",
    "QUEUE": "memory for topics, queues and jobs",
    "SESSION": "share of sessions",
    "TOPIC": "memory for topics, queues and jobs",
    "TRACK": "share of tracked-paths",
    "VERSIONED": "share of versioned-subtrees",
    "WAIT": "share of waits",
    "WATCH": "share of memory-max",
    "http-answer-bytes": "share of http-answer-bytes",
    "http-waits": "share of http-waits",
    "keys": "OVER_QUOTA the quota of",
    "leases": "share of leases",
}
TOO_LARGE = "(KEY|VALUE)_TOO_LONG|BATCH_TOO_LARGE|CLIENT_REQ_ERROR .*(at most|1 to) [0-9]+"


def _check_all(outcomes: Outcomes, expected: dict[str, str], what: str) -> None:
    wrong = [
        f"{name} with {shape}: {said[:300]}"
        for (name, shape), said in sorted(outcomes.items())
        if not re.match(expected[name], said)
    ]
    check(not wrong, "\n  ".join([f"unexpected answers {what}:", *wrong]))


def _check_operations(greedy: GreedyTeam) -> None:
    expected = {n: "SUCCESS" if port.is_allowed(o) else "DENIED" for n, o in OPERATIONS.items()}
    expected |= dict.fromkeys(("command", "query"), "UNKNOWN_OPERATION")  # The group has a tree.
    check_equal(len(greedy.at_limit), len(OPERATIONS) * len(SHAPES), "requests")
    _check_all(greedy.at_limit, expected, "at the limits")
    _check_all(greedy.over_limit, dict.fromkeys(OPERATIONS, TOO_LARGE), "just over the limits")
    check_equal({shape for _, shape in greedy.over_limit}, set(SHAPES), "limits that were reached")
    for name, codes in greedy.contained.items():
        is_refused = set(codes) <= {"DENIED", "CLIENT_REQ_ERROR"}
        is_taken = not set(codes) & {"DENIED", "CLIENT_REQ_ERROR", "MALFORMED"}
        check(is_taken if expected[name] == "SUCCESS" else is_refused, f"{name} inside: {codes}")


def _check_routes(greedy: GreedyTeam) -> None:
    expected = {title: "403" if web.FORBIDDEN.fullmatch(title) else "2" for title in web.titles()}
    called = {(title.split()[0], shape) for title, shape in greedy.over_http}
    check_equal(len(called), len(web.DESCRIPTION.operations) * len(SHAPES), "routes and shapes")
    documents = {title: "409 .*`work-ms`" for title in expected if "applyDocument" in title}
    for shape in SHAPES:  # The parsers take more keys than a team may change at once.
        outcomes = {call: said for call, said in greedy.over_http.items() if call[1] == shape}
        _check_all(outcomes, expected | (documents if shape == COUNT else {}), "over HTTP")


def _check_hoarding(greedy: GreedyTeam) -> None:
    charges = {each.charge for each in OPERATIONS.values() if port.is_allowed(each)} - {"PORT"}
    check_equal(charges - greedy.refusals.keys(), set(), "charges that the team does not hoard")
    for what in REFUSALS.keys() | greedy.refusals.keys():
        said = greedy.refusals.get(what, "no refusal")
        check(REFUSALS[what] in said, f"hoarding {what} ended with: {said}")


def _await_full_pools(greedy: GreedyTeam) -> None:
    for pool in "connections", "reply-bytes":

        def is_half_used(pool: str = pool) -> bool:
            used, share = greedy.usage().get(pool, (0, 1))
            return 2 * used > share

        lib.until(is_half_used, f"the flood takes half of its share of {pool}", period_s=0.1)


def test_a_greedy_team_does_not_harm_a_modest_one(workspace: lib.Workspace) -> None:
    seed = int(os.environ.get("GREEDY_SEED", "1"))
    stage = Stage(workspace, seed)
    print(f"  seed {seed}; the node announces {stage.announced_mib} MiB")
    check(stage.announced_mib <= CAP_MIB, "the node fits under the cap")
    phases = stage.play(int(os.environ.get("GREEDY_FLOODS", "1")))
    with contextlib.closing(stage), contextlib.closing(phases):
        for phase in phases:
            if phase == "flood":
                _await_full_pools(stage.greedy)
                stage.back_up()
            served, peak = stage.modest_report()["requests"], stage.peak_mib()
            print(f"  {phase}: {served} modest requests, at most {peak} MiB", flush=True)
            check(peak <= stage.announced_mib, "the node stays within what it announced")
        stage.modest_report()
    _check_operations(stage.greedy)
    _check_routes(stage.greedy)
    _check_hoarding(stage.greedy)
    kept = stage.greedy.kept_bytes_per_request
    check(0 < kept < 4096, f"each small request has made the node keep {kept} bytes")


if __name__ == "__main__":
    lib.main(globals())
