"""A producer or a worker for test_partitions.py: `partition_user.py ENDPOINTS produce | work JOBS`."""

import itertools
import json
import os
import signal
import sys
from contextlib import suppress

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../dtkv/client/python"))

import dongting  # noqa: E402
from dongting import do  # noqa: E402

with dongting.connect(sys.argv[1], timeout=60, connect_timeout=60) as store:
    events = store.partitioned("events")
    if sys.argv[2] == "produce":
        producer = events.producer("python")
        lines = itertools.islice(sys.stdin, producer.sequence, None)
        while batch := [
            dongting.Message(**json.loads(line)) for line in itertools.islice(lines, 10)
        ]:
            producer.publish(batch)
    else:
        limit = int(sys.argv[3])
        for number, job in enumerate(events.work("q", batch=2, drain=not limit), 1):
            if number == limit:
                print("holding", file=sys.stderr, flush=True)
                signal.pause()
            log, name = (job.value or b"").split()
            with suppress(dongting.NotHeld, dongting.OutcomeUnknown):
                store.transaction([], [do.ack(job), do.publish(log, name + b"/python")])
