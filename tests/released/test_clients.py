"""The released Python and JavaScript packages work with today's node, and programs written for them with today's packages."""

import glob
import os
import re
import shutil
import sys

import release
import upgrade_steps
from lib import ROOT, Workspace, check, check_equal, run
from packages import JS, PYTHON, js_source, released_source


# Of the released client cases, those that do not depend on the machine's speed.
CASES = (
    "basics",
    "directories",
    "bytes",
    "wrong_names",
    "numbers",
    "conditions",
    "batches",
    "transactions",
    "comparisons",
    "nested",
    "absent_ok",
    "ranges",
    "locks",
    "attached",
    "inside",
    "outside",
    "watches",
    "watches_with_state",
)
# These need more permissions than the suite grants under access rules.
UNGUARDED_CASES = (
    "topic_settings",
    "topic_messages",
    "topic_consumers",
    "topic_publisher",
    "queue_transactions",
    "producers",
    "feeds",
    "partition_publish",
)

# Prints what the package exports, with the methods of its classes and the members of its objects.
JS_NAMES = """
const exported = await import(process.argv[1]);
for (const [name, value] of Object.entries(exported)) {
  console.log(name);
  for (const member of Object.getOwnPropertyNames(value.prototype ?? value)) console.log(`${name}.${member}`);
}
"""


def _run_cases(workspace: Workspace, source: str, *runner: str) -> None:
    """The released client cases, against today's nodes: encrypted ones with rules, where the cases allow that."""
    suite = [sys.executable, "-B", os.path.join(source, "tests/clients/suite.py")]
    for flags in (
        ["--guarded", *(f"--case={name}" for name in CASES)],
        [f"--case={name}" for name in UNGUARDED_CASES],
    ):
        ran = run([*suite, "--build", workspace.build, *flags, *runner], code=None, wait_s=250)
        check_equal(ran.code, 0, f"exit code, after\n{ran.text}{ran.err}")
        print(f"  {ran.lines[-1]}")


def _python_runner(source: str, shell: str) -> list[str]:
    return [sys.executable, "-B", os.path.join(source, "tests/python_client/runner.py"), shell]


def test_a_c_program_built_for_the_released_library_works_with_todays(workspace: Workspace) -> None:
    runner, source = os.path.join(workspace.path, "runner"), released_source(workspace)
    upgrade_steps.take(source, "libraries")
    run(
        [
            "gcc",
            "-D_GNU_SOURCE",
            f"-I{source}",
            f"-I{release.SOURCE}",
            f"-I{release.INSTALL}/include/dongting",
            *glob.glob(os.path.join(source, "tests/clients/runner*.c")),
            f"-L{release.INSTALL}/lib",
            f"-Wl,-rpath,{workspace.build}/dtkv/client",
            "-ldongting-client",
            "-ljansson",
            f"-o{runner}",
        ]
    )
    _run_cases(workspace, source, runner)


def test_the_released_python_package_works_with_todays_node(workspace: Workspace) -> None:
    source = released_source(workspace)
    _run_cases(workspace, source, *_python_runner(source, "sync"))


def test_released_python_programs_work_with_todays_package(workspace: Workspace) -> None:
    source = released_source(workspace)
    upgrade_steps.take(source, "libraries")
    package = os.path.join(source, PYTHON, "dongting")
    shutil.rmtree(package)
    os.symlink(os.path.join(ROOT, PYTHON, "dongting"), package)
    _run_cases(workspace, source, *_python_runner(source, "asyncio"))
    run(
        [
            sys.executable,
            "-B",
            os.path.join(source, "tests/python_client/test_readme.py"),
            workspace.build,
        ]
    )


def test_todays_python_package_has_the_released_names_and_parameters(_workspace: Workspace) -> None:
    released, today = (
        set(
            run(
                [
                    sys.executable,
                    "-B",
                    os.path.join(release.HERE, "python_api.py"),
                    os.path.join(root, PYTHON),
                ]
            ).lines
        )
        for root in (release.SOURCE, ROOT)
    )
    check("keyword Store.put value" in released, "the interface was read")
    check_equal(
        sorted(line for line in released - today if not line.startswith("required ")),
        [],
        "missing today",
    )
    check_equal(
        sorted(
            line
            for line in today - released
            if line.startswith("required ") and f"name {line.split()[1]}" in released
        ),
        [],
        "parameters that released programs do not pass",
    )


def test_the_released_javascript_package_works_with_todays_node(workspace: Workspace) -> None:
    source = js_source(workspace)
    _run_cases(workspace, source, "node", os.path.join(source, JS, "test/runner.js"))


def test_released_javascript_programs_work_with_todays_package(workspace: Workspace) -> None:
    source = js_source(workspace)
    upgrade_steps.take(source, "libraries")
    workspace.file(f"source/{JS}/src/index.js", f"export * from '{ROOT}/{JS}/src/index.js';\n")
    _run_cases(workspace, source, "node", os.path.join(source, JS, "test/runner.js"))


def test_todays_javascript_package_has_the_released_names_and_types(workspace: Workspace) -> None:
    source = js_source(workspace)
    released, today = (
        set(
            run(
                [
                    "node",
                    "--input-type=module",
                    "-e",
                    JS_NAMES,
                    os.path.join(root, JS, "src/index.js"),
                ]
            ).lines
        )
        for root in (source, ROOT)
    )
    with open(os.path.join(source, JS, "index.d.ts"), encoding="utf-8") as file:
        declared = set(
            re.findall(r"\w+", re.sub(r"/\*.*?\*/|//[^\n]*", "", file.read(), flags=re.S))
        )
    released = {
        name for name in released if name.split(".")[-1] in declared
    }  # the rest is internal
    check("op.put" in released, "the exports were read")
    check_equal(sorted(released - today), [], "missing today")
    # The released TypeScript program, compiled with today's declarations.
    shutil.copy(os.path.join(ROOT, JS, "index.d.ts"), os.path.join(source, JS))
    workspace.file(
        f"source/{JS}/program.json", '{"extends": "./tsconfig.json", "include": ["test/types.ts"]}'
    )
    run(["node_modules/.bin/tsc", "--project", "program.json"], cwd=os.path.join(source, JS))


def test_calls_that_the_released_types_allow_are_still_accepted(workspace: Workspace) -> None:
    released = os.path.join(js_source(workspace), JS)
    program = os.path.join(release.HERE, "typed_calls.js")
    arguments = [released, os.path.join(ROOT, JS), workspace.node().endpoint]
    print(f"  {run(['node', '--no-warnings', program, *arguments], wait_s=250).lines[-1]}")


if __name__ == "__main__":
    release.main(globals())
