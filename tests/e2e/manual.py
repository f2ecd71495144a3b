"""manual - types the commands of a page of the manual, in their order.

A command is an indented line that calls one of our programs, a row of a table of tasks, or a block
of Python. It must succeed and print what the page shows below it. A test says only what the page's
prose says: what must exist first, which commands fail or keep running, and what a placeholder means.

Commands keep their addresses and ports, because they run in a network of their own. Paths below
/etc and /var lie in the workspace.

With DT_ZONES=1, the hosts lie in three distant zones, and the workspace on a slow volume.
"""

import os
import re
import shlex
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

import lib
from volume import CLOUD, volumes
from zones import zones

IN_ZONES = os.environ.get("DT_ZONES") == "1"
ON_HOST = {}  # In zones: the start of a command that runs on a host, by its number.
DOCS = Path(lib.ROOT, "docs")
HOSTS = "127.0.0.1 localhost\n10.0.0.1 db1\n10.0.0.2 db2\n10.0.0.3 db3\n10.0.0.9 old1 old2\n"
COMMAND = re.compile(
    r"^(\$ |export |cp |pki=)|(^|\| |\$\()(dtctl|dtd|dtetcd|dtutl|dtbench|etcdctl|curl) "
)
EXAMPLE = re.compile(
    r"^```(?P<language>\w*)\n(?P<code>(?:.*\n)*?)```"
    r"|^\| task \| command \|\n(?P<rows>(?:\|.*\n)+)"
    r"|(?<=\n\n)(?P<lines>(?:    .*\n|\n(?=    ))+)",
    re.M,
)
CONNECT = 'import dongting\nstore = dongting.connect("127.0.0.1:9332")\n'
# Indexes, cursors, times and tokens.
VARYING = re.compile(r"(?<=index )\d+|@[0-9a-f]+\b|\d{4}-\S+Z|^\d[\d.,]*|\b[0-9a-f]{16}\b", re.M)


def commands_of(text):
    """Each command of a page, with the lines of output that the page shows."""
    commands = []
    for example in EXAMPLE.finditer(text.replace("\\\n", "")):
        if example["language"] == "python":
            commands.append((shlex.join([sys.executable, "-Buc", CONNECT + example["code"]]), []))
        commands += [(cell, []) for cell in re.findall(r"`(.*)`", example["rows"] or "")]
        lines = textwrap.dedent(example["lines"] or "").splitlines()
        for line in lines:
            if COMMAND.search(line):
                commands.append((line.removeprefix("$ "), []))
            elif lines[0].startswith("$ "):
                commands[-1][1].append(line)
    return commands


def _words(output):
    return VARYING.sub("N", output).split()


class Page:
    """A method that takes `part` first runs all commands before the next one that contains it.
    The end of a `with` block runs the rest."""

    def __init__(self, workspace, name):
        self.workspace = workspace
        self.name = name
        self.text = (DOCS / name).read_text(encoding="utf-8")
        self.left = commands_of(self.text)
        self.placeholders = {}
        programs = [os.path.dirname(workspace.program(name)) for name in ("dtctl", "dtd")]
        programs.append(os.path.join(workspace.build, "dtkv/etcd"))
        self.environment = {
            "PATH": ":".join([workspace.path, *programs, os.environ["PATH"]]),
            "HOME": workspace.path,
            "LC_ALL": "C.UTF-8",
            "PYTHONPATH": os.path.join(lib.ROOT, "dtkv/client/python"),
        }

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        while self.left and not failure:
            self.run("")

    def block(self, part):
        """The first example that contains this text, such as a configuration file."""
        blocks = (each["code"] or each["lines"] or "" for each in EXAMPLE.finditer(self.text))
        return self._filled(textwrap.dedent(next(block for block in blocks if part in block)))

    def before(self, part, preparation=None):
        """Stop before a command, and do what the page takes for granted there."""
        lib.check(any(part in line for line, _ in self.left), f"{self.name} has no `{part}` left")
        while part not in self.left[0][0]:
            self.run("")
        if preparation:
            self.shell(preparation)

    def run(self, part, code=0):
        command, shown = self._take(part)
        output = self.shell(command, code)
        if shown:
            lib.check_equal(_words(output), shown, f"{self.name}: the output of `{command}`")
        return output

    def confirm(self, part):
        """Run a command that would ask a reader at a terminal whether to continue."""
        command, _ = self._take(part)
        self.shell(f"{command.split('  #')[0]} --yes")

    def start(self, part, until="true"):
        """Start a command that keeps running. Wait until it has printed what the page shows, and
        until a shell command succeeds, which finds the output in the file `output`."""
        command, shown = self._take(part)
        return self.background(command, until, shown)

    def try_out(self, part, until="true"):
        """Start a command that keeps running, and then stop it."""
        self.stop(self.start(part, until))

    def leave_to(self, test, *parts):
        """Pass over commands that need more than this test has. The named test covers them."""
        lib.check(Path(lib.ROOT, "tests", test).exists(), f"tests/{test} does not exist")
        for part in parts:
            self._take(part)

    def shell(self, command, code=0):
        """Run a command, and return what it has printed. The variables that it sets are kept."""
        process, output = self._spawn(f"trap 'env -0 > .variables' EXIT\n{command}", ".printed")
        ended = process.wait(120)
        printed = output.read_text(errors="replace")
        lib.check(ended == code, f"{self.name}: `{command}` exits with {ended}:\n{printed}")
        variables = Path(self.workspace.path, ".variables").read_text().split("\0")[:-1]
        self.environment = dict(each.split("=", 1) for each in variables)
        return printed.strip()

    def holds(self, condition):
        return self._spawn(condition, ".printed")[0].wait(120) == 0

    def wait(self, condition):
        lib.until(lambda: self.holds(condition), f"{self.name}: {condition}")

    def background(self, command, until, shown=()):
        process, output = self._spawn(f"exec {command}", "output")

        def is_ready():
            lib.check(process.poll() is None, "it has ended")
            printed = _words(output.read_text(errors="replace"))
            return self.holds(until) and " ".join(shown) in " ".join(printed)

        try:
            lib.until(is_ready, f"{until}, and the output {shown}")
        except lib.Failure as failure:
            raise lib.Failure(
                f"{self.name}: `{command}`: {failure}\n{output.read_text()}"
            ) from None
        return process

    @staticmethod
    def stop(*processes):
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait(lib.WAIT_S)

    def _take(self, part):
        self.before(part)
        command, shown = self.left.pop(0)
        return self._filled(command), _words("\n".join(shown))

    def _filled(self, text):
        def fill(word):
            return str(self.placeholders.get(word[0], word[0]))

        text = re.sub(r"\w[\w-]*", fill, text)
        return re.sub(r"(?<![\w.])/(etc|var|srv)/", rf"{self.workspace.path}/\1/", text)

    def _spawn(self, command, output_name):
        output = Path(self.workspace.path, output_name)
        output.unlink(missing_ok=True)
        with output.open("wb") as file:
            process = subprocess.Popen(
                ["bash", "-aec", command],
                cwd=self.workspace.path,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
            )
        self.workspace.processes.append(process)
        return process, output


def _main_in_zones(tests):
    """The nodes share one volume, which has the IOPS and the bandwidth of three."""
    workspace = lib.Workspace("")
    try:
        with zones() as hosts, volumes(workspace, "v", mib=12288) as (volume,):
            ON_HOST.update(hosts)
            volume.shape(CLOUD["latency_s"], 3 * CLOUD["iops"], 3 * CLOUD["rate"])
            tempfile.tempdir = volume.place
            lib.main(tests)
    except lib.Skipped as reason:
        lib.leave_out("the manual in zones", reason)
        sys.exit(lib.SKIPPED)
    finally:
        workspace.close(False)


def main(tests):
    """Run the tests with their own network, host names and processes."""
    if sys.argv[1:2] == ["--inside"]:
        del sys.argv[1]
        return _main_in_zones(tests) if IN_ZONES else lib.main(tests)
    alone = "unshare --map-root-user --net --pid --kill-child --mount-proc".split()
    if IN_ZONES:
        alone.remove("--map-root-user")  # A volume needs the real root.
    if lib.run([*alone, "ip", "link"], code=None).code != 0:
        lib.leave_out("the commands of the manual", "they need namespaces and iproute2")
        sys.exit(lib.SKIPPED)
    prepare = f"""
        ip link set lo up
        for host in 1 2 3 4 5 6 7 8 9; do ip address add 10.0.0.$host/32 dev lo; done
        hosts=$(mktemp)
        printf '{HOSTS}' > "$hosts"
        mount --bind "$hosts" /etc/hosts
        rm "$hosts"
        "$@" || exit
    """
    again = [sys.executable, "-B", sys.argv[0], "--inside", *sys.argv[1:]]
    os.execvp("unshare", [*alone, "bash", "-ec", prepare, "bash", *again])
