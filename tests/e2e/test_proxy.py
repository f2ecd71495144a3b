"""The proxy's faults, and the plans of the nemesis, by themselves: what a fault does is seen at plain sockets."""

import contextlib
import io
import os
import socket
import time

import lib
import nemesis
from lib import check, check_equal, run
from proxy import Proxy


class Wires:
    """A proxy before listening sockets, for this process as the source "me"."""

    def __init__(self, known=True):
        self.proxy = Proxy(lambda: {"me": os.getpid()} if known else {})
        self.listeners = {}
        self.ports = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.proxy.close()
        for listener in self.listeners.values():
            listener.close()

    def destination(self, name):
        listener = socket.create_server(("127.0.0.1", 0))
        listener.settimeout(10)
        self.listeners[name] = listener
        self.ports[name] = self.proxy.listen(name, listener.getsockname()[1])

    def connect(self, name):
        """Both ends of a connection through the proxy."""
        near = socket.create_connection(("127.0.0.1", self.ports[name]))
        far, _ = self.listeners[name].accept()
        for end in (near, far):
            end.settimeout(10)
        return near, far


def wires(*names):
    made = Wires()
    for name in names:
        made.destination(name)
    return made


def silent(end, wait_s=0.2):
    """Nothing comes, and no end."""
    end.settimeout(wait_s)
    try:
        end.recv(1)
        return False
    except socket.timeout:
        return True
    finally:
        end.settimeout(10)


def ended(end):
    """The connection ends, in order or not."""
    try:
        return end.recv(1) == b""
    except ConnectionError:
        return True


def is_turned_away(port):
    """A new connection ends. The reset can arrive before connect returns."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=10) as end:
            return ended(end)
    except ConnectionResetError:
        return True


def test_pass_carries_both_directions(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        near.sendall(b"there")
        check_equal(far.recv(5), b"there")
        far.sendall(b"back")
        check_equal(near.recv(4), b"back")


def test_hold_delivers_after_healing_and_leaves_the_other_direction(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.set("me", "a", "hold")
        near.sendall(b"late")
        check(silent(far), "nothing arrives")
        far.sendall(b"back")
        check_equal(near.recv(4), b"back")
        made.proxy.heal()
        check_equal(far.recv(4), b"late")


def test_cut_resets_old_and_new_connections(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.set("me", "a", "cut")
        check(ended(near) and ended(far), "both ends see it")
        check(is_turned_away(made.ports["a"]), "a new connection too")
        made.proxy.heal()
        near, far = made.connect("a")
        near.sendall(b"x")
        check_equal(far.recv(1), b"x")


def test_half_open_ends_only_the_far_side(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.set("me", "a", "half_open")
        check(ended(far), "the destination sees the end")
        near.sendall(b"into nothing")
        check(silent(near), "the source sees none")
        made.proxy.heal()
        check(ended(near), "healing ends it")


def test_deaf_swallows_answers_only(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.set("me", "a", "deaf")
        near.sendall(b"x")
        check_equal(far.recv(1), b"x")
        far.sendall(b"into nothing")
        check(silent(near), "the source hears no answer")
        made.proxy.heal()
        check(ended(near), "healing ends it")


def test_delay_keeps_order_and_takes_time(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.set("me", "a", "delay", delay_s=0.2)
        begin = time.monotonic()
        near.sendall(b"1")
        near.sendall(b"2")
        check_equal(far.recv(1), b"1")
        check(time.monotonic() - begin >= 0.19, "it came too early")
        check_equal(far.recv(1), b"2")


def test_connections_share_the_bandwidth_of_their_link(_work):
    with wires("a") as made:
        pairs = made.connect("a"), made.connect("a")
        made.proxy.shape("me", "a", rate=200_000)
        made.proxy.heal()
        data, begin = os.urandom(40_000), time.monotonic()
        for near, _ in pairs:
            near.sendall(data)
            near.shutdown(socket.SHUT_WR)
        for _, far in pairs:
            check_equal(far.makefile("rb").read(), data)
        check(time.monotonic() - begin >= 0.35, "it came too early")
        check_equal(made.proxy.carried("me", "a"), (80_000, 0))


def test_latency_delays_both_directions(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.shape("me", "a", round_trip_s=0.2)
        for sender, receiver in (near, far), (far, near):
            begin = time.monotonic()
            sender.sendall(b"x")
            check_equal(receiver.recv(1), b"x")
            check(time.monotonic() - begin >= 0.09, "it came too early")


def test_lossy_link_loses_its_connections(_work):
    with wires("a") as made:
        near, far = made.connect("a")
        made.proxy.set("me", "a", "lossy", chance=1.0)
        near.sendall(b"x")
        check(ended(near) and ended(far), "the connection is lost")


def test_a_fault_concerns_its_link_alone(_work):
    with wires("a", "b") as made:
        made.connect("a")
        near, far = made.connect("b")
        made.proxy.set("me", "a", "cut")
        near.sendall(b"x")
        check_equal(far.recv(1), b"x")


def test_strangers_are_refused(_work):
    with Wires(known=False) as made:
        made.destination("a")
        check(is_turned_away(made.ports["a"]), "nobody knows the process")


def test_a_plan_comes_from_its_seed(_work):
    check_equal(nemesis.plan(7, 60), nemesis.plan(7, 60))
    check(nemesis.plan(7, 60) != nemesis.plan(8, 60), "another seed, another plan")


def test_faults_of_a_plan_follow_each_other_and_end_in_time(_work):
    seen = set()
    for seed in range(200):
        end_s = 0
        for step in nemesis.plan(seed, 30):
            check(step.at_s > end_s, f"seed {seed}: {step} begins before the one before ended")
            end_s = step.at_s + step.last_s
            seen.add(step.fault)
        check(end_s <= 30, f"seed {seed} takes {end_s} s")
    check_equal(seen, set(nemesis.FAULTS), "faults of all plans")


class FakeNode:
    def __init__(self, calls, number):
        self.calls = calls
        self.number = number

    def __getattr__(self, name):
        return lambda **_: self.calls.append((name, self.number))


class FakeCluster:
    """Notes what a nemesis does to it."""

    def __init__(self, refuses=0):
        self.calls = []
        self.refuses = refuses  # exit code of dtctl
        self.nodes = {number: FakeNode(self.calls, number) for number in (1, 2, 3)}
        self.proxy = self

    def leader(self):
        return 2

    def ctl(self, *arguments, code=0):
        self.calls.append(arguments)
        return lib.Ran(self.refuses, b"", "not now", arguments)

    def set(self, source, destination, kind, **_):
        self.calls.append((kind, source, destination))

    def heal(self):
        self.calls.append(("heal",))


def done_by(fault, target):
    cluster = FakeCluster()
    nemesis.Nemesis(cluster, [nemesis.Step(0, fault, target, 0.01)]).run()
    return cluster.calls


def test_each_fault_is_healed(_work):
    check_equal(done_by("kill", "leader"), [("kill", 2), ("start", 2)])
    check_equal(done_by("stop", "leader"), [("stop", 2), ("start", 2)])
    check_equal(done_by("pause", "leader"), [("pause", 2), ("resume", 2)])
    for fault in ("isolate", "one_way_out", "one_way_in", "flap", "delay", "lossy", "half_open"):
        check_equal(done_by(fault, "follower")[-1], ("heal",), fault)


def test_a_fault_that_cannot_happen_counts_as_skipped(_work):
    asked_s, nemesis.ASKED_S = nemesis.ASKED_S, 0
    said = io.StringIO()
    try:
        with contextlib.redirect_stdout(said):
            run = nemesis.Nemesis(FakeCluster(refuses=5), [nemesis.Step(0, "transfer", "leader", 0.01)])
            run.run()
    finally:
        nemesis.ASKED_S = asked_s
    check_equal((run.done, said.getvalue()), ([], "SKIPPED: fault transfer 2: the cluster refuses it: not now\n"))


def test_faults_of_links_take_the_links_they_mean(_work):
    check_equal(done_by("one_way_out", "leader")[:-1], [("hold", 2, 1), ("hold", 2, 3)])
    check_equal(done_by("one_way_in", "leader")[:-1], [("hold", 1, 2), ("hold", 3, 2)])
    check_equal(len(done_by("isolate", "leader")), 5)
    check_equal(len(done_by("delay", "all")), 7)


def test_the_verdict_is_an_exit_code(work):
    """What the harness relies on: 0 good, 1 bad, 2 not known."""
    histories = os.path.join(lib.ROOT, "tests/lin/histories")
    check_program = work.program("tests/lin/lin_check")
    run([check_program, os.path.join(histories, "good_cas_chain.txt")], code=0)
    ran = run([check_program, os.path.join(histories, "good_cas_chain.txt"),
               os.path.join(histories, "bad_stale_read.txt")], code=1)
    check("no order explains" in ran.text, "the operations that show it")
    run([check_program, work.file("broken.txt", "not a history\n")], code=2)


if __name__ == "__main__":
    lib.main(globals())
