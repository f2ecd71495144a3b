"""Turns a public C header into a page: comments become text, and each declaration gets a heading."""

import re
from collections.abc import Iterator

BOILERPLATE = re.compile(
    r"^#ifdef __cplusplus\n.*\n#endif.*\n|^#ifndef DT_PUBLIC\n.*\n#endif.*\n"
    r"|^#ifndef \w+_H\n#define \w+_H\n|^#endif.*\n\Z|^#include .*\n",
    re.M,
)
SECTION = re.compile(r"// -{3} (.*?) -*\n")
# A comment at the margin, and the code up to the next comment or blank line outside of braces.
ITEM = re.compile(r"((?:^//.*\n)*)((?:^(?!//).+\n|^\n(?= ))*)", re.M)
NAMES = (
    r"^typedef [^(\n]*\(\*?(\w+)\)",
    r"^(?:DT_PUBLIC|static inline)[^(;]*?(\w+) \(",
    r"^(?:\}|typedef .*) (\w+);",
    r"^(?:#define|struct) (\w+)",
)


def prose(comment: str) -> Iterator[str]:
    for paragraph in re.split(r"\n\n+", re.sub(r"^// ?", "", comment, flags=re.M).strip("\n")):
        if re.search(r"^( |- )", paragraph, re.M):  # An example, a list or a table.
            yield f"```text\n{paragraph}\n```"
        else:
            special = r"(`[^`]*`)|[\\*_<>\[\]#|+&]"
            yield re.sub(
                special, lambda found: found[1] or "\\" + found[0], " ".join(paragraph.split())
            )


def page(name: str, source: str) -> str:
    blocks = [f"# {name}"]
    level = "##"
    for comment, code in ITEM.findall(BOILERPLATE.sub("", source)):
        if section := SECTION.match(comment):
            blocks.append(f"## {section[1][0].upper()}{section[1][1:]}")
            comment, level = comment[section.end() :], "###"
        if names := [
            found[found.lastindex or 0] for found in re.finditer("|".join(NAMES), code, re.M)
        ]:
            blocks.append(f"{level} {', '.join(names)}")
        elif code.startswith("enum"):
            blocks.append(f"{level} Constants")
        if code:
            blocks.append(f"```c\n{code}```")
        blocks += prose(comment)
    return "\n\n".join(filter(None, blocks)) + "\n"
