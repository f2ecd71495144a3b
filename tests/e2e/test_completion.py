"""Bash, zsh and fish complete lines of dtctl, typed on a terminal. The completed line is run, so that what a shell
made of it counts."""

import os
import shutil
from collections.abc import Callable

import lib
from lib import Node, Skipped, Workspace, check_equal
from terminal import Terminal

KEYS = {
    "app.db.host": "<host>",
    "my key": "<blank>",
    "it's": "<quote>",
    "a:b:c": "<colon>",
    "x=y": "<equal>",
    'say "hi"': "<double>",
    "cost$5*": "<special>",
}

# What is typed behind `dtctl`, and the value of the key that this finds. DOT: fish writes that one itself.
LINES = {
    "get ap\tDOTd\tDOTh\t": "<host>",
    "get my\t": "<blank>",
    "get my\\ k\t": "<blank>",
    "get it\t": "<quote>",
    "get a:b\t": "<colon>",
    "get x\t": "<equal>",
    "get x=\t": "<equal>",
    "get say\t": "<double>",
    "get cos\t": "<special>",
    "get 'my k\t": "<blank>",
    'get "my k\t': "<blank>",
    "ge\t my\t": "<blank>",
    "get --output=si\t my\t": "<blank>",
}


def prepare(workspace: Workspace) -> tuple[Node, dict[str, str]]:
    """A node with keys, and an environment in which dtctl is found and asks no node unless told."""
    node = workspace.node()
    for key, value in KEYS.items():
        node.ctl("put", "-p", key, value)
    folder = os.path.dirname(workspace.program("dtctl"))
    env = {
        **os.environ,
        "PATH": f"{folder}:{os.environ['PATH']}",
        "HOME": workspace.directory("home"),
        "TERM": "xterm",
        "XDG_CONFIG_HOME": workspace.directory("home/config"),
        "XDG_DATA_HOME": workspace.directory("home/data"),
    }
    return node, env


def complete(
    workspace: Workspace, shell: str, start: Callable[[Terminal], None], arguments: list[str]
) -> None:
    """Type each line in a shell, and see that the key it leads to is read."""
    if not shutil.which(shell):
        raise Skipped(f"{shell} is not installed")
    node, env = prepare(workspace)
    endpoint = str(node.endpoint).removeprefix("tcp://")
    terminal = Terminal(workspace, [shell, *arguments], env)
    start(terminal)
    for line, value in LINES.items():
        terminal.type(f"dtctl -e {endpoint} {line.replace('DOT', '' if shell == 'fish' else '.')}")
        terminal.type("\n")
        terminal.wait(value)
        terminal.wait("ready> ")  # a shell that is not ready loses what is typed


def test_bash(workspace: Workspace) -> None:
    def start(terminal: Terminal) -> None:
        terminal.type("source <(dtctl completion bash); PS1='rea''dy> '\n")
        terminal.wait("ready> ")

    complete(workspace, "bash", start, ["--norc", "--noprofile", "-i"])


def test_bash_completes_words_that_a_script_names(workspace: Workspace) -> None:
    node, env = prepare(workspace)
    endpoint = str(node.endpoint).removeprefix("tcp://")
    probe = f"""source <(dtctl completion bash)
        COMP_WORDS=(dtctl -e {endpoint} get ap) COMP_CWORD=4; _dtctl; printf '%s|' "${{COMPREPLY[@]}}"
        COMP_LINE='dtctl -e {endpoint} get "my k' COMP_POINT=999; _dtctl; printf '%s|' "${{COMPREPLY[@]}}"
        """
    check_equal(lib.run(["bash", "--norc"], stdin=probe.encode(), env=env).text, 'app|my key"|')


def test_zsh(workspace: Workspace) -> None:
    def start(terminal: Terminal) -> None:
        terminal.type(
            "autoload -U compinit; compinit -u; source <(dtctl completion zsh); PS1='rea''dy> '\n"
        )
        terminal.wait("ready> ")

    complete(workspace, "zsh", start, ["-f", "-i"])


def test_fish(workspace: Workspace) -> None:
    def start(terminal: Terminal) -> None:
        terminal.type(
            "function fish_prompt; echo 'rea''dy> '; end; dtctl completion fish | source\n"
        )
        terminal.wait("ready> ")

    complete(workspace, "fish", start, ["--no-config", "-i"])


if __name__ == "__main__":
    lib.main(globals())
