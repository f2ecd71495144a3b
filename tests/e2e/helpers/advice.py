"""Find the commands, flags and settings that the product's messages name, and compare them with the programs' own."""

import re
from pathlib import Path

import lib

ROOT = Path(lib.ROOT)
STRING = r'"(?:[^"\\\n]|\\.)*"'
C_TOKEN = re.compile(
    rf"//[^\n]*|/\*.*?\*/|'(?:[^'\\]|\\.)+'|((?:{STRING}(?:\s|\\\n|PRI\w+)*)+)", re.S
)
FLAG = re.compile(r"(?<![^\s(\[`|])(--[a-z][a-z0-9-]*[a-z0-9]|-[a-zA-Z]{1,3})(?![\w%-])")
# A command reaches to the end of its clause.
COMMAND = re.compile(
    r"(?<![\w/.-])(dtctl|dtd|dtutl) ((?:(?!dtctl|dtd |[.,:] |  | (?:--|\||&&|or|and|with|without) )[^;\n`()])*)"
)
SETTING = re.compile(
    r"\b(?:[Rr]aise|[Ll]ower|[Ss]et|[Ii]ncrease|settings?) (?:(?:the|its|a|group's|node's|nodes'|%\w*|\d+|[A-Z]+) )*`?([a-z]+(?:-[a-z]+)+)"
    r"|(?<![\w-])([a-z][a-z-]*-max)\b"
)
# Words that follow a program's or a command's name in a sentence.
PROSE = set(
    """and are as asked cannot checks connects contacted contacts could either exits extends finds
    for has ignores in is itself keeps may on prints process queried renews reports says shows
    stopped stops to transferred was writes""".split()
)
PROTOCOL_FIELDS = {"items-max", "bytes-max", "messages-max"}


def c_strings(source):
    for token in C_TOKEN.finditer(source):
        if token[1]:
            text = "".join(part[1:-1] for part in re.findall(STRING, token[1]))
            yield text.replace("\\n", "\n").replace('\\"', '"')


def messages():
    """(file, text) for every string of the product."""
    for folder in ("base", "actors", "transport", "storage", "raft", "dtkv", "monitoring"):
        for file in sorted((ROOT / folder).rglob("*")):
            if {"node_modules", "test"} & set(file.relative_to(ROOT).parts):
                continue
            if file.suffix in (".c", ".h", ".cpp"):
                yield from ((file, text) for text in c_strings(file.read_text()))
            elif file.suffix in (".py", ".js", ".html", ".yml"):
                parts = re.split(r"[\"'`<>\n]", file.read_text())
                yield from ((file, text) for text in parts if COMMAND.search(text))


def flags_in(text):
    for flag in FLAG.findall(text):
        yield from [flag] if flag[1] == "-" else (f"-{letter}" for letter in flag[1:])


def flag_table(text):
    """{flag: whether it takes a value}, from a help, which is printed from the parser's table."""
    rows = re.findall(r"^  (?:(-\w),|   ) (--[\w-]+)( \S)?", text.split("lags\n")[-1], re.M)
    return {flag: bool(value) for *flags, value in rows for flag in flags if flag}


class Programs:
    def __init__(self, workspace):
        self.workspace = workspace
        self.dtctl = workspace.program("dtctl")
        overview = lib.run([self.dtctl, "help"]).text
        self.globals = flag_table(overview)
        self.flags, self.subcommands = {}, {}
        for name in re.findall(r"^  ([a-z-]+) ", overview.split("Global flags")[0], re.M):
            text = lib.run([self.dtctl, "help", name]).text
            self.flags[name] = self.globals | flag_table(text)
            form = re.search(rf"usage: dtctl {name}(.*)", text)[1].replace("[flags]", "")
            self.subcommands[name] = re.findall(r"(?<![\w-])[a-z][a-z-]*", form)
        self.others = {
            Path(name).name: set(flags_in(lib.run([workspace.program(name), "--help"]).text))
            for name in ("dtd", "storage/dtutl")
        }
        # The page is generated from the tables of nodes, groups and the gateway.
        names = (ROOT / "docs/reference/SETTINGS.md").read_text()
        self.settings = set(re.findall(r"^\| `-*([a-z-]+)`", names, re.M))
        for name in ("limit", "catalog"):
            self.settings |= set(
                re.findall(r"^ *([a-z-]+)[ :] ", lib.run([self.dtctl, "help", name]).text, re.M)
            )

    def faults(self, text):
        """What is wrong with the commands and settings in a message."""
        for program, line in COMMAND.findall(text):
            line = re.sub(r"'[^']*'", "TEXT", line)
            if program == "dtctl":
                yield from self._dtctl_faults(line)
            else:
                yield from (
                    f"{program} {flag}"
                    for flag in flags_in(line)
                    if flag not in self.others[program]
                )
        for names in SETTING.findall(text) if " " in text else ():
            if (name := "".join(names)) not in self.settings | PROTOCOL_FIELDS:
                yield f"setting {name}"

    def _dtctl_faults(self, line):
        words = [word.rstrip(".,:") for word in line.split()]
        while words and words[0] in self.globals:
            del words[: 1 + self.globals[words[0]]]
        name, second, *_ = *words, "", ""
        if name not in self.flags:
            if re.fullmatch(r"[a-z][a-z-]*", name) and name not in PROSE:
                yield f"dtctl {name}"
            return
        flags = list(flags_in(line))
        unknown = [flag for flag in flags if flag not in self.flags[name]]
        yield from (f"dtctl {name} {flag}" for flag in unknown)
        if second in self.subcommands[name]:
            if not unknown and (own := [flag for flag in flags if flag not in self.globals]):
                yield from self._subcommand_faults(name, second, own)
        elif (
            self.subcommands[name]
            and re.fullmatch(r"[a-z-]+", second)
            and second[0] != "-"
            and second not in PROSE
        ):
            yield f"dtctl {name} {second}"

    def _subcommand_faults(self, name, subcommand, flags):
        """Only the program knows which flags a subcommand takes, and checks that before it connects."""
        place = self.workspace.path
        words = [word for flag in flags for word in [flag, "1"][: 1 + self.flags[name][flag]]]
        nowhere = ["-e", f"ipc://{place}/nobody", "-t", "1ms"]
        said = lib.run(
            [self.dtctl, *nowhere, name, subcommand, "1", *words],
            code=None,
            cwd=place,
            env={"HOME": place},
        ).err
        if re.search(r"(not take|takes no|has no) -|only for|belongs? to|not apply", said):
            yield said


def commands_by_string():
    """{(file, text): the commands of dtctl whose code can reach that string}"""
    parts = {}
    files = [*(ROOT / "dtkv/cli").rglob("*.c"), *(ROOT / "dtkv/service").rglob("*.c")]
    # dtbench is a program of its own. What config/ says depends on whether it reads or writes a file.
    for file in (file for file in files if file.parent.name not in ("bench", "config")):
        for part in re.split(r"\n\n(?=\S)", file.read_text()):
            code = C_TOKEN.sub("", part)
            if head := re.search(r"^\w[^(=;{]*?(\w+)(?:\[\w*\])* [(=]", code, re.M):
                key = (file if head[1].startswith("s_") else None, head[1])
                parts.setdefault(key, []).append(
                    (file, set(re.findall(r"\w+_\w+", code)), list(c_strings(part)))
                )
    reached = {}
    for root in parts:
        if root[1].startswith("dtctl_command_") and root[1] not in (
            "dtctl_command_find",
            "dtctl_command_shell",
            "dtctl_command_complete",
        ):
            seen, waiting = {root}, [root]
            while waiting:
                for file, names, texts in parts[waiting.pop()]:
                    for text in texts:
                        reached.setdefault((file, text), set()).add(root[1][14:].replace("_", "-"))
                    new = {
                        key
                        for name in names
                        for key in ((file, name), (None, name))
                        if key in parts
                    } - seen
                    seen |= new
                    waiting += new
    return reached
