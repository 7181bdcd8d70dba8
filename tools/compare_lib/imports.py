"""tools/compare --import: one file, imported by each build's own kvctl into new nodes of that build."""

import json
import os
import shutil
import subprocess
import time

import figures
import servers
from servers import CompareError

IMPORT_SECONDS_MAX = 3600
# For the leaders of new keyspaces.
SETTLE_SECONDS = 2


def _once(programs: str, file: str, folder: str) -> dict[str, float]:
    """The whole command is timed, its check of the file too."""
    nodes = servers.Quorate(folder, programs)
    try:
        nodes.start()
        time.sleep(SETTLE_SECONDS)
        used, began = nodes.processor_seconds(), time.monotonic()
        told = subprocess.run([os.path.join(programs, "kvctl"), "--endpoints", ",".join(nodes.endpoints), "--output",
                               "json", "import", "spread", file],
                              capture_output=True, text=True, timeout=IMPORT_SECONDS_MAX, check=False)
        seconds, used = time.monotonic() - began, nodes.processor_seconds() - used
    finally:
        nodes.stop()
    records = json.loads(told.stdout)["records"] if told.returncode == 0 else 0
    if records == 0:
        raise CompareError(f"the kvctl in {programs} did not import {file}: {told.stderr.strip()}")
    shutil.rmtree(folder)
    return {"records a second": records / seconds, "µs of the servers a record": used / records * 1e6}


def compare(now: str, before: str, file: str, rounds: int, folder: str) -> str:
    """A table of medians and ranges; `now` and `before` are folders with programs."""
    pairs = [[_once(programs, file, os.path.join(folder, "import")) for programs in (now, before)]
             for _ in range(rounds)]
    lines = ["| | now | before | now ÷ before |", "|---|---:|---:|---:|"]
    for name in pairs[0][0]:
        lines.append(figures.row(name, *zip(*((new[name], old[name], new[name] / old[name]) for new, old in pairs))))
    return "\n".join(lines)
