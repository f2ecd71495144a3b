"""Whatever the released version had for scripts, clients and monitoring is still there: surface-VERSION.txt lists it."""

import gateway
import surface
from lib import ROOT, Workspace, check, leave_out, main

# Lines that have changed on purpose, with an upgrade step in the changelog.
CORRECTED: set[str] = set()

# Defaults that have changed in the same way. The old values can still be set.
OLD_DEFAULTS: dict[str, str] = {}
CORRECTED |= {f'setting {name} = "{value}" by default' for name, value in OLD_DEFAULTS.items()}


def test_each_line_of_the_released_surface_holds(workspace: Workspace) -> None:
    with open(surface.PATH, encoding="utf-8") as file:
        released = set(file.read().splitlines())
    if not gateway.is_built(workspace.build):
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
