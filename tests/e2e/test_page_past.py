"""The past in the console's Changes view, in a browser."""

from __future__ import annotations

import os
import time

import lib
from helpers.console import find_chromium


def test_the_page_reverts_only_what_it_has_shown(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    node = workspace.node(console="tcp://127.0.0.1:*")
    for key, value in ("price", "good"), ("price", "bad"), ("stock", "none"):
        node.ctl("put", "-p", f"shop.{key}", value)
        time.sleep(0.01)
    address = node.wait_log(r"console at (http://\S+/)").group(1)
    script = os.path.join(lib.ROOT, "tests/console/past.js")
    lib.run(["node", script, chromium, address, os.environ.get("DT_SCREENSHOT", "")], wait_s=180)
    lib.check_equal(node.ctl("ls", "-v", "shop").lines, ["price\tgood"])


if __name__ == "__main__":
    lib.main(globals())
