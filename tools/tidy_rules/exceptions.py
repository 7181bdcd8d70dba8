"""The one list of exceptions: (path, rule) → why the rule does not hold there.

An exception that covers nothing is a finding itself, so the list cannot outlive its reasons.
"""

# Halves of one mechanism, each of which calls the other with what only that one has.
_BATCH = "a batch sends together what its shares hand it, and each share goes on by itself"
_PATIENCE = "an operation and who watches over its attempts: whichever acts first carries it on"
_LOOPS = "a loop is visited by threads of other loops, and lends them its own"
_METHODS = "the answer to unknown calls is one of the loop's own calls"

ALLOWED = {
    ("client/src/batch/batch_call.cc", "circle"): _BATCH,
    ("client/src/batch/partition_batch.h", "circle"): _BATCH,
    ("client/src/calls/operation.h", "circle"): _PATIENCE,
    ("client/src/calls/attempt_timeouts.cc", "circle"): _PATIENCE,
    ("cmake/precompiled.h", "layering"):
        "no source includes it, and clang-tidy compiles without it",
    ("docs/decisions/0005-one-polling-thread.md", "pointer"):
        "a file of gRPC's",
    ("examples/unit_test/cart.cc", "first-include"):
        "an application of its own, whose includes begin in its own folder",
    ("common/event_loop.cc", "circle"): _LOOPS,
    ("server/runtime/grpc_completion_loop.cc", "circle"): _METHODS,
    ("server/runtime/grpc_unknown_methods.h", "circle"): _METHODS,
    ("common/lent_thread.cc", "circle"): _LOOPS,
    ("server/front/http/http_data_server_test.cc", "banned-call"):
        "a request must lie whole at the port before the server starts, which no HTTP client does",
}


def apply(findings, allowed=None):
    allowed = ALLOWED if allowed is None else allowed
    used = set()
    left = []
    for finding in findings:
        location, rule, _ = finding.split(": ", 2)
        key = (location.rsplit(":", 1)[0], rule)
        if key in allowed:
            used.add(key)
        else:
            left.append(finding)
    for path, rule in sorted(set(allowed) - used):
        left.append(f"{path}:1: exception: no finding of '{rule}' here any more; remove it from "
                    "tools/tidy_rules/exceptions.py")
    return left
