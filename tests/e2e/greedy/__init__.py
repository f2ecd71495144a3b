"""A greedy team and a modest one on one node, for test_greedy.py and tests/bench/greedy_bench.py."""
