"""The advice in every message of the product names commands, flags and settings that exist where it is printed."""

import re

import lib
from helpers import advice
from lib import check, check_equal

OTHER_PROGRAMS = re.compile(r"\b(ulimit|etcdctl|etcdutl|ssh|setsid)\b|-infinity")
# These have a grammar or a command line of their own, or are checked by a test of their own.
OWN_FLAGS = re.compile(r"dtctl_(statement|guess)\.c|dtkv/cli/bench/|_bench\.c")
# Parts of messages, which are added only for a command that has the flag, or to a command's name.
PARTS = {
    " --observer",
    " --prefix '%.*s'",
    ". Repeat that for each group, with --observer only where it observes",
    "the message's key with -k, or ",
    "the time given by --wait has passed",
    "--prefix cannot be combined with --from or --to",
    "--semaphore must be at least 1",
    "--shared and --semaphore cannot be combined",
}


def loose_flags(programs, text):
    """The flags of a message that are not global, and belong to no command that it names before them."""
    text = advice.COMMAND.sub(lambda found: found[0].split(" -")[0], text)
    flags = set()
    for found in advice.FLAG.finditer(text):
        named = set(re.findall(r"[a-z-]+", text[: found.start()]))
        tables = (
            table for name, table in (programs.flags | programs.others).items() if name in named
        )
        flags |= set(advice.flags_in(found[0])).difference(programs.globals, *tables)
    return flags


def test_wrong_advice_is_noticed(workspace):
    programs = advice.Programs(workspace)
    for text in (
        "run dtctl frob",
        "run dtctl topic frob",
        "run dtctl get -p KEY",
        "run dtctl topic rm -p PATH",
        "run dtd --frob",
        "raise frob-size",
    ):
        check(list(programs.faults(text)), text)
    check_equal(loose_flags(programs, "give -p, or run dtctl rm -r"), {"-p"})


def test_messages_name_only_what_exists_and_what_their_command_takes(workspace):
    programs = advice.Programs(workspace)
    reached = advice.commands_by_string()
    anywhere = {f"--{name}" for name in programs.settings}.union(
        *programs.flags.values(), *programs.others.values()
    )
    faults, commands = [], 0
    for file, text in advice.messages():
        commands += len(advice.COMMAND.findall(text))
        faults += [(file.name, text, fault) for fault in programs.faults(text)]
        is_message = " " in text and "\n" not in text.strip() and text not in PARTS
        if not is_message or OTHER_PROGRAMS.search(text) or OWN_FLAGS.search(str(file)):
            continue
        for flag in loose_flags(programs, text):
            lacking = [
                name for name in reached.get((file, text), ()) if flag not in programs.flags[name]
            ]
            if lacking or flag not in anywhere:
                faults.append((file.name, text, flag, lacking))
    check(commands > 400 and len(reached) > 2000, "the messages were found")
    check(not faults, "\n".join(map(str, faults)))


def test_the_advice_for_each_guess_is_a_command(workspace):
    programs = advice.Programs(workspace)
    source = (advice.ROOT / "dtkv/cli/shell/dtctl_guess.c").read_text()
    guesses = re.findall(r'^    {"(.*?)"', source, re.M)
    check(len(guesses) > 50, guesses)
    for guess in guesses:
        said = lib.run([programs.dtctl, *guess.upper().split(), *"12345"], code=2).err
        ours = re.search("in dtctl: (.*)", said)[1]
        if not ours.startswith(("not needed", "the same")):
            check_equal(list(programs.faults(f"dtctl {ours}")), [], said)


def test_the_advice_for_a_code_fits_each_command(workspace):
    programs = advice.Programs(workspace)
    fitted = (advice.ROOT / "dtkv/cli/dtctl_advice.c").read_text()
    for row in (advice.ROOT / "base/dt_code_table.h").read_text().split("    X (")[1:]:
        if any(loose_flags(programs, text) for text in advice.c_strings(row)):
            check(f"{{DT_{row.split(',')[0]}," in fitted, f"other commands need advice too: {row}")
    node = workspace.node()
    node.ctl("shell", stdin=b"put k 1\nput --ttl 1h t 1\nmkdir --ttl 1h d\n")
    check("give -p" in node.ctl("put", "no.k", "v", code=3).err, "put has the flag")
    for words in (
        ["txn", "then put no.k v"],
        ["ttl", "k", "1h"],
        ["incr", "t"],
        ["mkdir", "d"],
        ["topic", "add", "d.t"],
    ):
        said = node.ctl(*words, code=None).err.split(";", 1)[1]
        check("-" not in advice.COMMAND.sub("", said), f"{words}: {said}")


if __name__ == "__main__":
    lib.main(globals())
