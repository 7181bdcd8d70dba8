"""Uses RQ's results, a dependency, a scheduled job and a retry. See ../queues_test.py."""

import datetime
import os
import sys

import redis
import rq
import rq.results

store = redis.from_url(os.environ["REDIS_URL"])
queue = rq.Queue(connection=store)


def record(number: int) -> int:
    store.pipeline().rpush("done:rq", number).incr("count:rq").execute()
    return number


def result_of(job: rq.job.Job) -> rq.results.Result:
    return job.latest_result(timeout=300)


def features() -> None:
    later = queue.enqueue_in(datetime.timedelta(seconds=1), "operator.neg", 1)
    after = queue.enqueue("operator.mul", 6, 7, depends_on=later)
    failing = queue.enqueue("operator.truediv", 1, 0, retry=rq.Retry(1))
    jobs = [queue.enqueue("rq_app.record", number) for number in range(20)]
    assert [result_of(job).return_value for job in (later, after, *jobs)] == [-1, 42, *range(20)]
    assert "ZeroDivisionError" in result_of(failing).exc_string
    assert queue.failed_job_registry.get_job_ids() == [failing.id]


def feed() -> None:
    jobs = {number: queue.enqueue("rq_app.record", number) for number in map(int, sys.stdin)}
    assert all(result_of(job).return_value == number for number, job in jobs.items())


if __name__ == "__main__":
    {"features": features, "feed": feed}[sys.argv[1]]()
