"""The manual's site in a real browser."""

import subprocess

import lib
from helpers.console import find_chromium


def test_the_site_is_browsed_and_searched_offline(workspace):
    chromium = find_chromium()
    subprocess.run(["scripts/make-site"], cwd=lib.ROOT, check=True)
    subprocess.run(
        ["node", "tests/console/site.js", chromium, "build/site"], cwd=lib.ROOT, check=True
    )


if __name__ == "__main__":
    lib.main(globals())
