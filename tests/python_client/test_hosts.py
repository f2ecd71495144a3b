#!/usr/bin/python3
"""Which address of a host the Python client tries, and when it looks the name up. Real connections: tests/clients."""

import unittest
from typing import List, Optional

import world  # noqa: F401  sets the path

from dongting.endpoints import to_address
from dongting.hosts import Host


def turns(host: Host, count: int) -> List[Optional[str]]:
    targets = []
    for _ in range(count):
        targets.append(host.target())
        host.failed()
    return targets


class Hosts(unittest.TestCase):
    def test_addresses_are_not_looked_up(self) -> None:
        for given, target in (
            ("10.0.0.1", "tcp://10.0.0.1:9332"),
            ("::1", "tcp://[::1]:9332"),
            ("[::1]:7", "tcp://[::1]:7"),
            ("fe80::1%eth0", "tcp://[fe80::1%eth0]:9332"),
            ("ipc://a:1", "ipc://a:1"),
        ):
            host = Host(to_address(given))
            self.assertEqual((host.needs_lookup(0), host.target()), (False, target))

    def test_every_address_gets_its_turn_however_the_name_server_orders_them(self) -> None:
        host = Host("tcp://db:1")
        host.end_lookup(["a", "b", "c", "a"], 0)
        self.assertEqual(turns(host, 1), ["tcp://a:1"])
        host.end_lookup(["a", "c", "b"], 0)
        self.assertEqual(turns(host, 3), ["tcp://b:1", "tcp://c:1", "tcp://a:1"])

    def test_a_name_server_that_is_down_cuts_nobody_off(self) -> None:
        host = Host("tcp://db:1")
        host.end_lookup(["a"], 0)
        host.end_lookup([], 1)
        self.assertEqual(host.target(), "tcp://a:1")

    def test_one_lookup_runs_at_a_time_and_later_ones_ask_for_ipv6(self) -> None:
        host = Host("tcp://db:1")
        self.assertFalse(host.begin_lookup())
        self.assertFalse(host.needs_lookup(100))
        host.end_lookup(["a"], 100)
        self.assertEqual([host.needs_lookup(now) for now in (100.1, 101)], [False, True])
        self.assertTrue(host.begin_lookup())

    def test_a_silent_address_is_left_soon_only_if_there_are_others(self) -> None:
        host = Host("tcp://db:1")
        host.end_lookup(["a"], 0)
        self.assertEqual(host.patience(), 5)
        host.end_lookup(["a", "b"], 0)
        self.assertEqual(host.patience(), 0.5)
        turns(host, 5000)
        self.assertEqual(host.patience(), 5)


if __name__ == "__main__":
    unittest.main()
