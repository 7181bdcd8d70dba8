"""Clients that write one small key all the time, and what their writes say of a fault."""

import itertools
import json
import os
import subprocess
import time

import children
import measure
from cluster import BIN, PATIENCE_S

# Longer than any series; they are ended before.
SECONDS = 7 * 24 * 3600
# Four writes a second each (paced_load.cc): so many, out of step, and something is written every 50 ms.
COUNT = 5
APART_S = 0.25 / COUNT


def served_after(calls, begun, complete):
    """Seconds from `begun`, when a fault or its mending began, to the first acknowledgement of a write that was sent
    when it was complete: an earlier write may have been served by what the fault took. None: there is none yet."""
    # A long series has many calls, which are there in the order of their ends.
    since = itertools.takewhile(lambda call: call["end"] >= complete, reversed(calls))
    ends = [call["end"] for call in since if call["outcome"] == "done" and call["begin"] >= complete]
    return min(ends) - begun if ends else None


def longest_wait(calls, begin, end):
    """The longest time between two acknowledgements, or between one and an end of this window."""
    done = sorted(call["end"] for call in calls if call["outcome"] == "done" and begin <= call["end"] <= end)
    return measure.longest_gap(done, begin, end)["seconds"]


def whole_lines(file):
    """Those that have come since; a last one whose end is still to come is left for later."""
    for line in iter(file.readline, b""):
        if not line.endswith(b"\n"):
            file.seek(-len(line), os.SEEK_CUR)
            return
        yield line


class Writer:
    """One process, with its own view of the cluster."""

    def __init__(self, name, endpoints, keyspace, path, inside=lambda *command: [*command]):
        self.name = name
        self.calls = []  # writes only, as they ended
        # Each line at once, into a file that holds it when the process is killed.
        command = inside("stdbuf", "-oL", os.path.join(BIN, "paced_load"),
                         ",".join(node.address for node in endpoints), keyspace, str(SECONDS))
        with open(path, "wb") as saw:
            self.process = children.start(command, stdin=subprocess.DEVNULL, stdout=saw)
        self.saw = open(path, "rb")

    def look(self):
        """Takes in what has come since."""
        if self.process.poll() is not None:
            raise AssertionError(f"the client {self.name} ended with {self.process.returncode}")
        for line in whole_lines(self.saw):
            call = json.loads(line)
            if call["f"] == "write":
                self.calls.append(call)
        return self.calls

    def close(self):
        self.process.kill()
        self.process.wait()
        self.saw.close()


def await_begun(writers):
    now = time.monotonic()
    await_served(writers, now, now)


def await_served(writers, begun, complete):
    """[seconds] of `served_after`, one for each."""
    asked = time.monotonic()
    while True:
        served = [served_after(writer.look(), begun, complete) for writer in writers]
        if None not in served:
            return served
        if time.monotonic() - asked > PATIENCE_S:
            missing = [writer.name for writer, seconds in zip(writers, served) if seconds is None]
            raise AssertionError(f"not served within {PATIENCE_S} s: {', '.join(missing)}")
        time.sleep(0.05)
