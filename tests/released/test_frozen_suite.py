"""Only a test that is listed as racy runs a second time, and it must then pass."""

import contextlib
import io
from pathlib import Path

import release  # noqa: F401  where lib is
from frozen_suite import Exceptions, unexpected_failures
from lib import check_equal, main

# Each run takes the next line of the file `script`, which names the tests that fail.
PROGRAM = """
read -r failing < script
sed -i 1d script
echo 'sound ok (0 s)'
for name in $failing; do echo "$name FAILED (0 s)"; done
echo '1 passed, 0 failed'
[ -z "$failing" ]
"""
LISTED = "pro* race racy why\nprogram old wrong why\nanother new racy why"


def test_a_racy_test_gets_one_more_run_and_hides_no_other_failure(workspace):
    workspace.file("program", PROGRAM)
    workspace.file("CTestTestfile.cmake", "add_test (program sh program)")
    for runs, expected in (
        ([""], []),
        (["old"], []),
        (["new"], ["new"]),
        (["race new"], ["race", "new"]),
        (["race old", "old"], []),
        (["race", "race"], ["race"]),
        (["race", "new"], ["new"]),
    ):
        script = Path(workspace.file("script", "\n".join([*runs, "unused"])))
        with contextlib.redirect_stdout(io.StringIO()) as report:
            found = unexpected_failures(script.parent, Exceptions(LISTED))
        check_equal(found, [f"program {name}" for name in expected], runs)
        check_equal(script.read_text(), "unused", f"what is left of {runs}")
        check_equal(report.getvalue().count("REPEATED: program"), len(runs) - 1, runs)


if __name__ == "__main__":
    main(globals())
