"""Reads the environment variables of kvctl."""

import os
import re
from typing import Any

_FILES = {"ca_file": "KVCTL_CACERT", "cert_file": "KVCTL_CERT", "key_file": "KVCTL_KEY",
          "token_file": "KVCTL_TOKEN_FILE"}
_SECONDS_OF_UNIT = {"w|wks?|weeks?": 604_800, "d|days?": 86_400, "h|hrs?|hours?": 3600, "m|mins?|minutes?": 60,
                    "s|secs?|seconds?": 1, "ms|msecs?|milliseconds?": 1e-3, "us|usecs?|microseconds?": 1e-6,
                    "ns|nsecs?|nanoseconds?": 1e-9}
_NUMBER = r"(\d+\.?\d*|\.\d+)"
_TIME = re.compile("".join(f"(?:{_NUMBER} *(?:{unit}) *)?" for unit in _SECONDS_OF_UNIT))


def _timeout_of(text: str) -> float:
    match = _TIME.fullmatch(text + "s" if re.fullmatch(_NUMBER, text) else text)
    seconds = match and sum(float(count) * unit for count, unit in zip(match.groups("0"), _SECONDS_OF_UNIT.values()))
    if not seconds:
        raise ValueError(f"KVCTL_TIMEOUT must be a time such as 5s or 200ms, not {text!r}")
    return seconds


def with_environment(options: dict[str, Any]) -> dict[str, Any]:
    """Returns the arguments of `connect`. An identity among the options replaces that of the environment."""
    found: dict[str, Any] = {}
    if options.get("ca_file", os.environ.get("KVCTL_CACERT") != "none"):
        has_identity = any(options.get(name) for name in ("cert_file", "token", "token_file"))
        found = {name: os.environ[variable] for name, variable in _FILES.items()
                 if os.environ.get(variable, "") not in ("", "none") and (name == "ca_file" or not has_identity)}
    if "timeout" not in options and (timeout := os.environ.get("KVCTL_TIMEOUT")):
        found["timeout"] = _timeout_of(timeout)
    if region := os.environ.get("KVCTL_REGION"):
        found["region"] = region
    found["endpoints"] = os.environ.get("KVCTL_ENDPOINTS")
    if not found["endpoints"] and "endpoints" not in options:
        raise ValueError("KVCTL_ENDPOINTS is not set; it names the nodes, as HOST:PORT with commas between")
    return found | options
