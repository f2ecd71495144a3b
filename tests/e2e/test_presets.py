"""The tests can take the product's objects from the build of scripts/start (docs/design/build.md)."""

import json
import pathlib
import re

import lib


def _commands(workspace, preset, *options):
    build = workspace.directory(preset)
    lib.run(["cmake", "--preset", preset, "-B", build, *options], cwd=lib.ROOT)
    entries = json.loads(pathlib.Path(build, "compile_commands.json").read_text(encoding="utf-8"))
    return {entry["command"].replace(build, "BUILD") for entry in entries}


def test_the_presets_release_and_test_compile_the_product_alike(workspace):
    release = _commands(workspace, "release", "-DDT_TESTS=OFF", "-DDT_QUICK_BUILD=ON")
    shared = {command for command in release if " -flto " not in command}
    lib.check(len(shared) > 0.9 * len(release), "few files are optimised at link time")
    for configuration in ("first", "second"):
        different = sorted(shared - _commands(workspace, "test"))
        lib.check_equal(different[:1], [], f"what the {configuration} configuration lacks")


def test_only_a_quick_build_has_less_optimised_files_and_they_are_those_of_dtctl(workspace):
    def less_optimised(*options):
        commands = _commands(workspace, "release", "-DDT_TESTS=OFF", *options)
        lesser = [
            command for command in commands if re.findall(r" -O(\w)", command)[-1] not in "23"
        ]
        return {re.search(r"(\w+)\.dir/", command)[1] for command in lesser}

    lib.check_equal(less_optimised("-DDT_QUICK_BUILD=ON"), {"dtctl", "dt_ctl", "dt_template"})
    lib.check_equal(less_optimised(), set(), "in the same directory, configured for packages")


if __name__ == "__main__":
    lib.main(globals())
