"""Large `%types` keys and secret marks at level 11, in a group that 0.4.0 has created."""

import json
from contextlib import closing

import release
from contents import check_replayed_alike
from dongting_client import REMOVE, Client
from lib import check, check_equal
from operation_names import Op

NAMES = [f"{number:036}" for number in range(3000)]


def _upgraded(workspace, **settings):
    node = release.node(workspace, **settings)
    node.ctl("put", "other", "1")
    node.stop()
    node.build = workspace.build
    node.start()
    return node


def _fill(node):
    flags = json.dumps(dict.fromkeys(NAMES, True)).encode()
    node.ctl("apply", "-", "--format", "json", "--to", "s.flags", stdin=flags)
    node.ctl("versions", "s", "--count", "10")
    return node.ctl("put", "s.mark", "1").text.split()[-1]


def _remove(node, names):
    """All at once. Returns how many were removed."""
    with closing(Client(node.endpoint)) as client:
        sent = [client.send(REMOVE, [f"s.flags.{name}"]) for name in names]
        return sum(client.wait(number).code == 0 for number in sent)


def test_both_versions_replay_level_11_alike(workspace):
    node = _upgraded(workspace)
    _fill(node)
    node.ctl("secret", "s.flags")
    node.ctl("put", "--secret", "s.pw", "1")
    node.ctl("txn", "then rm s.pw", "put s.pw 2")
    _remove(node, NAMES[:40])
    with closing(Client(node.endpoint)) as client:
        client.call(Op.MOVE, [f"s.flags.{NAMES[-1]}", "s.out"])
    node.kill()
    check_replayed_alike(workspace, node.data_dir, ["1"])


def test_removals_at_level_11_stop_at_the_quota_and_at_memory_max(workspace):
    node = _upgraded(workspace, memory_max="24MiB")
    _fill(node)
    node.ctl("quota", "set", "s", "--bytes", "2MiB")
    check(_remove(node, NAMES[:1000]) < 100, "each takes 114 KiB, and 64 may be under way")
    check("over its quota" in node.ctl("rm", f"s.flags.{NAMES[-1]}", code=8).err, "the reason")
    node.ctl("quota", "rm", "s")
    check(50 < _remove(node, NAMES[1000:2000]) < 300, "they continue until the memory is full")
    check("memory-max" in node.ctl("rm", f"s.flags.{NAMES[-1]}", code=8).err, "the reason")
    node.ctl("rm", "other")
    node.ctl("forget", "--versions", "s")
    node.ctl("rm", f"s.flags.{NAMES[-1]}")


def test_a_log_masks_what_level_11_does_not_mark(workspace):
    node = _upgraded(workspace)
    node.ctl("versions", "s", "--count", "10")
    node.ctl("put", "-p", "s.vault.pw", "hunter1")
    node.ctl("secret", "s.vault")
    node.ctl("put", "--secret", "s.pw", "hunter2")
    node.ctl("txn", "then rm s.pw", "put s.pw hunter3")
    with closing(Client(node.endpoint)) as client:
        check_equal(client.call(Op.MOVE, ["s.vault.pw", "s.out"]).code, 0)
    node.ctl("get", "s.%types", code=3)
    for path in "s", "s.pw", "s.out":
        log = node.ctl("log", path).text
        check("(secret)" in log and "hunter" not in log, log)


def test_splices_move_only_to_level_12(workspace):
    node = _upgraded(workspace)
    node.ctl("group", "add", "5")
    node.ctl("--group", "5", "put", "k", "1")
    with closing(Client(node.endpoint)) as client:  # dtctl would raise all groups.
        check_equal(client.call(Op.CONFIG_SET, [["raise-level", 1]]).code, 0)
    index = _fill(node)
    _remove(node, NAMES[:40])
    refused = node.ctl("move-subtree", "s.flags", "--to", "5", code=None)
    check(refused.code != 0 and "level 12" in refused.err, refused)
    node.ctl("level", "raise")
    node.ctl("move-subtree", "s.flags", "--to", "5")
    node.ctl("revert", "s", index)
    check_equal(json.loads(node.ctl("get", "s.flags.%types").out), {"boolean": NAMES})


if __name__ == "__main__":
    release.main(globals(), first="0.4.0")
