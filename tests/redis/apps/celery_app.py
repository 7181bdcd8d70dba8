"""Uses Celery's results, a countdown, a retry, a chord and remote control. See ../queues_test.py."""

import os
import sys

import celery
import redis

URL = os.environ["REDIS_URL"]
app = celery.Celery(broker=URL, backend=URL)
store = redis.from_url(URL)


@app.task(name="record")
def record(number: int) -> int:
    store.pipeline().rpush("done:celery", number).incr("count:celery").execute()
    return number


@app.task(name="total")
def total(numbers: list[int]) -> int:
    return sum(numbers)


@app.task(name="flaky", bind=True)
def flaky(task: celery.Task) -> str:
    if not task.request.retries:
        raise task.retry(countdown=0.2)
    return "second try"


def features() -> None:
    assert [each.get() for each in [record.delay(number) for number in range(20)]] == list(range(20))
    assert total.apply_async([[1, 2]], countdown=0.5).get() == 3
    assert flaky.delay().get() == "second try"
    assert celery.chord(record.s(number) for number in range(10))(total.s()).get() == 45
    assert app.control.ping(timeout=300, limit=1)


def feed() -> None:
    results = {number: record.delay(number) for number in map(int, sys.stdin)}
    assert all(result.get() == number for number, result in results.items())


if __name__ == "__main__":
    {"features": features, "feed": feed}[sys.argv[1]]()
