"""Work across groups on slow links and disks: what fits succeeds, and is sent at most about twice."""

import asyncio
import collections
import contextlib
import itertools
import sys
import time

import lib
from cluster import ProxiedCluster
from lib import check, check_equal
from volume import CLOUD, volumes
from zones import RATE, round_trip_s

sys.path.insert(0, f"{lib.ROOT}/dtkv/client/python")
from dongting import aio, do  # noqa: E402

LINKS = list(itertools.permutations((1, 2, 3), 2))
TIMEOUT_S = 60


class World:
    """Node N leads group N. The groups 2 and 3 have the directories app.b and app.c."""

    def __init__(self, cluster, disks):
        self.cluster, self.disks = cluster, disks
        for node, disk in zip(cluster.nodes.values(), disks):
            node.data_dir = disk.place
        cluster.start()
        for group, path in ("2", "app.b"), ("3", "app.c"):
            self.ctl("mkdir", "-p", path)
            self.ctl("group", "add", group, "--voters", "1,2,3")
            self.ctl("move-subtree", path, "--to", group)
        for group in "123":
            self.ctl("--group", group, "transfer-leader", group)
        self.ctl("topic", "add", "app.c.jobs")
        self.shape_disks()

    def ctl(self, *words, **options):
        return self.cluster.ctl(*words, timeout=f"{TIMEOUT_S}s", **options)

    def shape_disks(self, **changes):
        for disk in self.disks:
            disk.shape(**{**CLOUD, **changes})

    def shape_links(self, rate=RATE, farther=1):
        for link in LINKS:
            self.cluster.proxy.shape(*link, farther * round_trip_s(*link), rate)

    def _counts(self):
        states = [self.ctl("--group", group, "status", "-o", "json").record() for group in "123"]
        carried = sum(sum(self.cluster.proxy.carried(*link)) for link in LINKS)
        return sum(state["applied_index"] for state in states), carried

    def at_once(self, count, operations):
        """Run transactions, which must all succeed. Returns the entries and the bytes for each."""

        async def run():
            async with aio.connect(self.cluster.endpoints, timeout=TIMEOUT_S) as store:
                await store.transaction([], operations(count))  # The routes are known from now on.
                before, began = self._counts(), time.monotonic()
                calls = (store.transaction([], operations(number)) for number in range(count))
                results = await asyncio.gather(*calls, return_exceptions=True)
                failures = [str(each) for each in results if isinstance(each, Exception)]
                took_s = time.monotonic() - began
                entries, sent = ((now - then) / count for now, then in zip(self._counts(), before))
                print(f"  {count} in {took_s:.1f} s; each {entries:.1f} entries, {sent:.0f} bytes")
                check_equal(collections.Counter(failures), {}, "failures")
                return entries, sent

        return asyncio.run(run())


@contextlib.contextmanager
def world_of(workspace):
    with volumes(workspace, "disk1", "disk2", "disk3") as disks:
        with contextlib.closing(ProxiedCluster(workspace, heartbeat="100ms")) as cluster:
            yield World(cluster, disks)


def large_transactions_are_not_repeated(world, count, size):
    def operations(number):
        return [do.put(f"app.b.{number}", bytes(size)), do.put(f"app.c.{number}", "")]

    _, sent = world.at_once(count, operations)
    copies = 5  # To the value's group, and to the followers of that group and of the home.
    check(sent <= 2 * copies * size, "the transactions were sent more than twice")


def test_a_burst_crosses_thin_links(workspace):
    with world_of(workspace) as world:
        world.shape_links(rate=1e6)
        large_transactions_are_not_repeated(world, 50, 100_000)


def test_one_transaction_may_need_seconds_for_each_link(workspace):
    with world_of(workspace) as world:
        world.shape_links(rate=400e3)
        large_transactions_are_not_repeated(world, 1, 1_000_000)


def test_a_burst_reaches_throttled_disks(workspace):
    with world_of(workspace) as world:
        world.shape_disks(rate=2e6)
        large_transactions_are_not_repeated(world, 60, 100_000)


def test_every_write_may_take_most_of_a_second(workspace):
    with world_of(workspace) as world:
        world.shape_disks(latency_s=0.15)  # A write that extends a file needs six operations.
        large_transactions_are_not_repeated(world, 10, 50_000)


def test_transactions_that_publish_take_their_turns(workspace):
    def operations(number):
        return [do.put(f"app.b.{number}", ""), do.publish("app.c.jobs", str(number))]

    with world_of(workspace) as world:
        world.shape_links()
        entries, _ = world.at_once(60, operations)
        check_equal(len(world.ctl("read", "app.c.jobs", "--from", "first").lines), 61, "messages")
        check(entries <= 60, "waiting in line fills the logs")


def test_space_that_far_groups_have_freed_can_be_used_at_once(workspace):
    with world_of(workspace) as world:
        world.ctl("quota", "set", "app", "--bytes", "150000")
        world.shape_links(farther=9)  # As between continents, or behind a full queue.
        for path in "app.b.big", "app.c.big", "app.big":
            world.ctl("put", path, 100_000 * "x")
            other = "app.c.more" if path == "app.b.big" else "app.b.more"

            def is_refused(other=other):
                ran = world.ctl("txn", f"put {other} {100_000 * 'x'}", code=None)
                if ran.code == 0:
                    world.ctl("rm", other)
                return "quota" in ran.err

            lib.until(is_refused, "the quota counts the other groups")
            world.ctl("rm", path)


if __name__ == "__main__":
    lib.main(globals())
