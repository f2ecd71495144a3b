"""Whatever the released version had for scripts, clients and monitoring is still there: surface-VERSION.txt lists it."""

import gateway
import release
import surface
from lib import ROOT, Workspace, check, leave_out, main

# Lines where the released version was wrong.
CORRECTED: set[str] = {
    "0.1.0": {
        "json info: cluster_id int",  # a string when it was large, and so always
    },
    "0.2.0": {
        "json status: compared_digest int",  # 64 random bits, which readers of JSON round
        # The note claimed that the voters had no quorum, although all nodes were running.
        'http POST /v1/cluster/members {"group":1,"do":"demote","node":3,"dry_run":true}: note str',
    },
}.get(release.VERSION, set())

# Limits whose defaults have been raised on purpose, as CHANGELOG.md says. The old values can still be set.
OLD_DEFAULTS = {"0.3.0": {"console-watches-max": "32"}}.get(release.VERSION, {})
CORRECTED |= {f'setting {name} = "{value}" by default' for name, value in OLD_DEFAULTS.items()}


def test_each_line_of_the_released_surface_holds(workspace: Workspace) -> None:
    with open(surface.PATH, encoding="utf-8") as file:
        released = set(file.read().splitlines())
    if release.since("0.2.0") and not gateway.is_built(workspace.build):
        leave_out(
            "settings and metrics of the gateway", "dtetcd was not built: its libraries are missing"
        )
        released = {line for line in released if not line.startswith("gateway ")}
    today = {
        *surface.of_programs(workspace.build, OLD_DEFAULTS),
        *surface.of_protocol(ROOT),
        *surface.of_openapi(ROOT),
        *surface.of_nodes(workspace, workspace.build),
    }
    gone = sorted(released - today - CORRECTED)
    check(not gone, "not as released:\n  " + "\n  ".join(gone))
    check(
        CORRECTED <= released - today,
        f"corrected, but as released: {CORRECTED - (released - today)}",
    )


if __name__ == "__main__":
    main(globals())
