"""Uses the rate limiters behind Flask-Limiter. The argument is a Redis port on loopback."""

import sys

from limits import parse, storage, strategies

if __name__ == "__main__":
    store = storage.storage_from_string(f"redis://127.0.0.1:{sys.argv[1]}")
    limit = parse("5/hour")
    for name in ("fixed-window", "moving-window", "sliding-window-counter"):
        limiter = strategies.STRATEGIES[name](store)
        assert sum(limiter.hit(limit, name) for _ in range(9)) == 5
        assert limiter.get_window_stats(limit, name).remaining == 0
        store.reset()
        assert limiter.hit(limit, name)
    print("ok")
