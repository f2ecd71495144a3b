"""A node that rejoins with too little memory stops no writes, and takes over once it has enough."""

import re
import shutil
import sys
from pathlib import Path

import lib
from lib import check, until

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "dtkv/client/python"))

import dongting  # noqa: E402


def rejoin_small(workspace, groups, reason):
    """Names and values are only a small part of the memory that these keys take."""
    cluster = lib.Cluster(workspace, 3, rejoin="yes", groups=",".join(groups)).start()
    one, _, three = cluster.nodes.values()
    for group in groups:
        with dongting.connect(one.endpoint, group=int(group), timeout=lib.WAIT_S) as store:
            for batch in range(60):
                store.put_many({f"k{batch}-{number}": "v" for number in range(500)})
    until(
        lambda: re.search(r"voters +1\D+2\D+3", one.ctl("catalog", "show", code=None).text),
        "the catalog has three voters",
    )
    used = one.ctl("status", "-o", "json").record()["memory_bytes"]
    three.kill()
    shutil.rmtree(three.data_dir)
    three.start(wait=False, memory_max=used * len(groups) - used // 2)
    three.wait_log(f"is rejoining.*{reason}", three.log_start)
    shown = one.ctl("cluster", code=None)
    check(reason in shown.err, shown.err)
    check(reason in one.ctl("plan", "show", "1", code=None).text, "plan show has the reason")
    for group in groups:
        one.ctl("--group", group, "put", "more", "x" * 10000)
    three.restart()
    until(lambda: one.ctl("cluster", code=None).code == 0, "the cluster is whole", period_s=0.3)
    return shown.text


def test_a_node_that_is_too_small_stays_an_observer(workspace):
    shown = rejoin_small(workspace, ["1"], "has too little memory")
    check(re.search("1000003.*observer", shown), shown)


def test_a_node_takes_only_the_groups_that_fit(workspace):
    rejoin_small(workspace, ["1", "2"], "raise its memory-max")


if __name__ == "__main__":
    lib.main(globals())
