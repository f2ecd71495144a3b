"""Turns a public C header into a page: comments become text, and each declaration gets a heading."""

import re
from collections.abc import Iterator
from textwrap import dedent

BOILERPLATE = re.compile(
    r"^#ifdef __cplusplus\n.*\n#endif.*\n|^#if.*\n#define DT_PUBLIC.*\n(?:#else\n.*\n)?#endif.*\n"
    r"|^#ifndef \w+_H\n#define \w+_H\n|^#endif.*\n\Z|^#include .*\n",
    re.M,
)
SECTION = re.compile(r"// -{3} (.*?) -*\n")
# A comment at the margin, and the code up to the next comment or blank line outside of braces.
ITEM = re.compile(r"((?:^//.*\n)*)((?:^(?!//).+\n|^\n(?= ))*)", re.M)
# In a comment: an underlined title, a list item, an indented example, or a paragraph.
PART = re.compile(
    r"^(.+)\n-{3,}\n|^- (.*\n(?:  .*\n)*)|^( .*\n(?:\n* .*\n)*)|^((?:(?!- )\S.*\n)+)", re.M
)
NAMES = (
    r"^typedef [^(\n]*\(\*?(\w+)\)",
    r"^(?:DT_PUBLIC|static inline)[^(;]*?(\w+) \(",
    r"^(?:\}|typedef .*) (\w+);",
    r"^(?:#define|struct) (\w+)",
)


def text(lines: str) -> str:
    special = r"(`[^`]*`)|[\\*_<>\[\]#|+&]"
    return re.sub(special, lambda found: found[1] or "\\" + found[0], " ".join(lines.split()))


def prose(comment: str) -> Iterator[str]:
    for title, item, example, lines in PART.findall(re.sub(r"^// ?", "", comment, flags=re.M)):
        if example:
            yield f"```text\n{dedent(example)}```"
        else:
            yield f"## {title}" if title else f"- {text(item)}" if item else text(lines)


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
        elif first := re.match(r"enum \{.*?(DT_\w+)", code, re.S):
            blocks.append(f"{level} {first[1]}, ...")
        blocks += prose(comment)
        if code:
            blocks.append(f"```c\n{code}```")
    return "\n\n".join(filter(None, blocks)) + "\n"
