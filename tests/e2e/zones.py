"""Three distant zones, as network namespaces whose packets a switch in user space delays.

Unlike proxy.py, it needs no other addresses, and TCP itself sees the distance. The caller must have
a network of its own, with the hosts 10.0.0.1 to 10.0.0.9. That network becomes the first zone.
"""

from __future__ import annotations

import contextlib
import fcntl
import heapq
import itertools
import os
import select
import struct
import subprocess
import sys
import time
from collections.abc import Iterator

import lib
from wire import Wire

ROUND_TRIPS_S = {(1, 2): 0.03, (1, 3): 0.06, (2, 3): 0.08}
RATE = 100e6 / 8
HOSTS = {1: (1, 4, 7, 9), 2: (2, 5, 8), 3: (3, 6)}  # By zone: the last byte of each address.
QUEUE_S = 0.1  # A link drops the packets that would wait for longer.
MTU = 9000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def round_trip_s(one: int, other: int) -> float:
    return ROUND_TRIPS_S[min(one, other), max(one, other)]


def _switch(devices: dict[int, int]) -> None:
    """Pass packets between the zones' devices, for ever."""
    zone_of = {bytes([10, 0, 0, host]): zone for zone in HOSTS for host in HOSTS[zone]}
    wires = {
        (devices[source], target): Wire(round_trip_s(source, target) / 2, RATE)
        for source, target in itertools.permutations(HOSTS, 2)
    }
    flight: list[tuple[float, int, int, bytes]] = []
    order = itertools.count()
    while True:
        while flight and flight[0][0] <= time.monotonic():
            os.write(*heapq.heappop(flight)[2:])
        wait_s = max(flight[0][0] - time.monotonic(), 0) if flight else None
        for device in select.select(devices.values(), [], [], wait_s)[0]:
            packet = os.read(device, MTU)
            target = zone_of.get(packet[16:20], 0)
            wire = wires.get((device, target))
            if wire and wire.free < time.monotonic() + QUEUE_S:
                arrival = wire.send(len(packet))
                heapq.heappush(flight, (arrival, next(order), devices[target], packet))


@contextlib.contextmanager
def _running(*command: str, pass_fds: tuple[int, ...] = ()) -> Iterator[int]:
    with subprocess.Popen(command, pass_fds=pass_fds) as process:
        try:
            yield process.pid
        finally:
            process.kill()


def _new_network(stack: contextlib.ExitStack) -> int:
    """Returns a process in it."""
    pid = stack.enter_context(_running("unshare", "--net", "sleep", "infinity"))
    lib.until(
        lambda: not os.path.samefile(f"/proc/{pid}/ns/net", "/proc/self/ns/net"), "a new network"
    )
    return pid


@contextlib.contextmanager
def zones() -> Iterator[dict[int, str]]:
    """Gives, for each host, the start of a command that runs there."""
    if not os.access("/dev/net/tun", os.W_OK):
        raise lib.Skipped("distant zones need /dev/net/tun")
    with contextlib.ExitStack() as stack:
        devices, entries = [], {}
        for zone, hosts in HOSTS.items():
            name = f"zone{zone}"
            devices.append(os.open("/dev/net/tun", os.O_RDWR))
            stack.callback(os.close, devices[-1])
            request = struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI)
            fcntl.ioctl(devices[-1], TUNSETIFF, request)
            pid = os.getpid() if zone == 1 else _new_network(stack)
            leave = [f"address del 10.0.0.{host}/32 dev lo" for host in hosts]
            leave.append(f"link set {name} netns {pid}")
            lib.run(["ip", "-batch", "-"], stdin="\n".join(leave).encode())
            enter = f"nsenter --net --target {pid}"
            join = [f"address add 10.0.0.{host}/24 dev {name}" for host in hosts]
            join += ["link set lo up", f"link set {name} mtu {MTU} up"]
            lib.run([*enter.split(), "ip", "-batch", "-"], stdin="\n".join(join).encode())
            entries.update(dict.fromkeys(hosts, enter))
        switch = sys.executable, "-B", __file__, *map(str, devices)
        stack.enter_context(_running(*switch, pass_fds=tuple(devices)))
        yield entries


if __name__ == "__main__":
    _switch(dict(zip(HOSTS, map(int, sys.argv[1:]))))
