"""Programs built with the released headers and libraries run with today's, and can still be compiled."""

import glob
import os
import re

import release
from lib import Workspace, check, check_equal, run
from packages import LIBRARIES, headers_in, install_libraries

STRUCT = r"(?:typedef )?struct\s*(\w*)\s*\{([^}]*)\}\s*(\w*);"


def _include_released() -> str:
    return "".join(
        f'#include "{name}"\n' for name in sorted(os.listdir(headers_in(release.INSTALL)))
    )


def _preprocess(*flags: str, install: str = release.INSTALL) -> str:
    """What the compiler makes of all headers that the release has."""
    return run(
        ["gcc", "-E", *flags, "-I", headers_in(install), "-"], stdin=_include_released().encode()
    ).text


def _declarations(install: str) -> str:
    """The same, without system headers and inline functions."""
    text, own = "", False
    for line in _preprocess(install=install).splitlines():
        marker = re.match(r'# \d+ "(.*?)"', line)
        if marker:
            own = marker.group(1).startswith(install)
        elif own:
            text += line + "\n"
    return re.sub(r"^static inline .*?^}", "", text, flags=re.M | re.S)


def _fields(body: str) -> list[str]:
    return ["".join(field) for field in re.findall(r"\(\*(\w+)\) ?\(|(\w+)(?:\[[^]]*\])?;", body)]


def _check_macros() -> list[str]:
    """Each is there; one that is a number is the same."""
    lines = []
    for name, arguments, value in re.findall(
        r"^#define (DT_\w+)(\(.*?\))? ?(.*)$", _preprocess("-dM"), re.M
    ):
        lines.append(f"#ifndef {name}\n#error {name} is gone\n#endif")
        if value and not arguments and not re.search("__attribute__|{", value):
            lines.append(f'_Static_assert (({value}) == ({name}), "{name}");')
    return lines


def _check_declarations() -> list[str]:
    """The released ones beside today's: functions once more, constants and structures under another name."""
    text = _declarations(release.INSTALL)
    lines: list[str] = []

    def constants(found: re.Match[str]) -> str:
        lines.extend(
            f'_Static_assert (was_{name} == {name}, "{name}");'
            for name in re.findall(r"\bDT_\w+", found.group(1))
        )
        renamed = re.sub(r"\bDT_", "was_DT_", found.group(1))
        return f"enum {{{renamed}}};"

    def structure(found: re.Match[str]) -> str:
        tag, body, name = found.groups()
        today = name or f"struct {tag}"
        lines.append(f'_Static_assert (sizeof (was_{name}{tag}) == sizeof ({today}), "{today}");')
        for member in _fields(body):
            lines.append(
                f'_Static_assert (offsetof (was_{name}{tag}, {member}) == offsetof ({today}, {member}), "{today}");'
            )
            types = ", ".join(
                f"__typeof__ ((({each} *) 0)->{member})" for each in (f"was_{name}{tag}", today)
            )
            lines.append(
                f'_Static_assert (__builtin_types_compatible_p ({types}), "{today}.{member}");'
            )
        return f"typedef struct {{{body}}} was_{name}{tag};"

    text = re.sub(r"(?:typedef )?enum\s*\{([^}]*)\}\s*\w*;", constants, text)
    text = re.sub(STRUCT, structure, text)
    functions = [
        f'_Static_assert (sizeof (&{name}), "{name}");'
        for name in re.findall(r"\b(dt_\w+) \(", text)
    ]
    return [*functions, text, *lines]


def test_the_shared_libraries_have_the_same_functions_and_types(workspace: Workspace) -> None:
    """A struct that gets a field in the padding at its end needs an entry in abi-VERSION.suppr."""
    install = install_libraries(workspace)
    path = os.path.join(release.HERE, f"abi-{release.VERSION}.suppr")
    suppressions = ["--suppressions", path] if os.path.exists(path) else []
    for name in LIBRARIES:
        library = f"lib/libdongting-{name}.so"
        run(
            [
                "abidiff",
                *suppressions,
                "--no-added-syms",
                "--drop-private-types",
                "--fail-no-debug-info",
                "--headers-dir1",
                headers_in(release.INSTALL),
                "--headers-dir2",
                headers_in(install),
                os.path.join(release.INSTALL, library),
                os.path.join(install, library),
            ]
        )


def test_the_headers_declare_the_same(workspace: Workspace) -> None:
    checks = [_include_released(), "#include <stddef.h>", *_check_macros(), *_check_declarations()]
    check(len(checks) > 500, f"checks: {len(checks)}")
    compile_ = [
        "gcc",
        "-std=c11",
        "-fsyntax-only",
        "-x",
        "c",
        "-I",
        headers_in(install_libraries(workspace)),
        "-",
    ]
    run(compile_, stdin="\n".join(checks).encode())


def test_structs_have_new_fields_only_at_their_end(workspace: Workspace) -> None:
    released, today = (
        {
            name or tag: _fields(body)
            for tag, body, name in re.findall(STRUCT, _declarations(install))
        }
        for install in (release.INSTALL, install_libraries(workspace))
    )
    check("timeout_ms" in released["dt_call_options_t"], "the structs were read")
    changed = sorted(
        name for name, fields in released.items() if today[name][: len(fields)] != fields
    )
    check_equal(
        changed,
        [],
        "structs that do not begin with their released fields",
    )


def test_projects_that_ask_for_the_released_version_find_todays(workspace: Workspace) -> None:
    install = install_libraries(workspace)
    wanted = release.VERSION.rsplit(".", 1)[0]
    names = [f"dongting-{name}" for name in LIBRARIES]
    project = workspace.file(
        "project/CMakeLists.txt",
        "cmake_minimum_required (VERSION 3.25)\nproject (application C)\n"
        + "".join(
            f"find_package ({name} {wanted} REQUIRED PATHS {install} NO_DEFAULT_PATH)\n"
            for name in names
        ),
    )
    run(
        [
            "cmake",
            "-S",
            os.path.dirname(project),
            "-B",
            workspace.directory("project/build"),
            f"-DCMAKE_PREFIX_PATH={install}",
        ]
    )
    run(
        ["pkg-config", "--print-errors", "--exists", *(f"{name} >= {wanted}" for name in names)],
        env={"PKG_CONFIG_PATH": os.path.join(install, "lib/pkgconfig")},
    )


def test_programs_can_still_be_compiled(workspace: Workspace) -> None:
    sources = glob.glob(os.path.join(release.SOURCE, "demos/*/*.c"))
    run(
        [
            "gcc",
            "-std=gnu11",
            "-Wall",
            "-Wextra",
            "-Wno-unused-parameter",  # as demos/sqlite is built
            "-Werror",
            "-fsyntax-only",
            "-I",
            headers_in(install_libraries(workspace)),
            *sources,
        ]
    )


if __name__ == "__main__":
    release.main(globals())
