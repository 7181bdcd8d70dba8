"""The pure parts of tools/compare: the order of runs, medians, ratios, tables."""

import contextlib
import os
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import builds  # noqa: E402
import cache_hits  # noqa: E402
import figures  # noqa: E402
import main  # noqa: E402
import redis_collections  # noqa: E402
import redis_server  # noqa: E402
import redis_speed  # noqa: E402
import servers  # noqa: E402
import slow_disk  # noqa: E402
import tables  # noqa: E402

SERIES = [("quorate", ("get", "put")), ("echo", ("get",)), ("etcd", ("get", "put"))]


def run(series, operation, number, rate, clients=64, value_bytes=100, **more):
    return {"series": series, "operation": operation, "round": number, "clients": clients,
            "value_bytes": value_bytes, "rate": rate, "p50_us": 1000 / rate, "p99_us": 2000 / rate,
            "server_cpu_us": 10, **more}


class PlanTest(unittest.TestCase):

    def test_everything_once_a_round_and_compared_ones_side_by_side(self):
        plan = figures.plan(2, [1, 64], [100, 1024], SERIES)
        self.assertEqual(len(plan), 2 * 2 * 2 * (3 + 2))
        self.assertEqual(len(set(plan)), len(plan))
        self.assertEqual([each[3:] for each in plan[:5]],
                         [("get", "quorate"), ("get", "echo"), ("get", "etcd"),
                          ("put", "quorate"), ("put", "etcd")])

    def test_each_round_begins_with_another_target(self):
        plan = figures.plan(3, [1], [100], SERIES)
        firsts = [next(each[4] for each in plan if each[0] == number and each[3] == "get")
                  for number in range(3)]
        self.assertEqual(firsts, ["quorate", "echo", "etcd"])

    def test_an_operation_that_no_series_has_is_left_out(self):
        self.assertEqual(figures.plan(1, [1], [100], [("no-ttl", ("put",))]),
                         [(0, 100, 1, "put", "no-ttl")])

    def test_series_are_chosen_by_name_with_their_like_of_before(self):
        series = [*SERIES, ("quorate" + figures.BEFORE, ("get",))]
        self.assertEqual(main.chosen(series, None), series)
        self.assertEqual(main.chosen(series, ["quorate"]), [series[0], series[3]])
        with self.assertRaisesRegex(servers.CompareError, "no 'passed'.*quorate, echo, etcd$"):
            main.chosen(series, ["passed"])


class CeilingTest(unittest.TestCase):

    def test_its_series_differ_by_the_stream_or_the_keyspace_alone(self):
        single, _ = main.way_of("spread", 7, 1)
        self.assertEqual([(main.keyspace_of(name), main.way_of(name, 7, 1)[0]) for name, _ in main.CEILING[1:]],
                         [("spread", single), ("spread", ["--pipeline", *single]), ("bare", single)])

    def test_bare_has_the_partitions_of_spread_with_one_copy_and_no_fsync(self):
        self.assertEqual(servers.knobs_of("spread"), ("--replicas", "3"))
        self.assertEqual(servers.knobs_of("bare"), ("--replicas", "1", "--durability", "buffered"))
        self.assertEqual(servers.knobs_of("quorate"), ("--replicas", "3", "--partitions", "1"))

    def test_each_is_compared_with_etcd(self):
        runs = [run(name, "put", 0, rate) for (name, _), rate in zip(main.CEILING, (10, 20, 30, 40))]
        self.assertEqual([(name, spreads["rate"].median) for name, _, _, spreads in figures.ratios(runs)],
                         [("put spread ÷ etcd", 2), ("put spread-pipeline ÷ etcd", 3), ("put bare ÷ etcd", 4)])


class YcsbTest(unittest.TestCase):

    def test_each_workload_is_planned_and_compared_with_etcd(self):
        rates = {"etcd": 10, "spread": 20, "spread-pipeline": 30}
        runs = [run(name, workload, 0, rates[name]) for *_, workload, name in figures.plan(1, [1], [100], main.YCSB)]
        found = {name: spreads["rate"].median for name, _, _, spreads in figures.ratios(runs)}
        self.assertEqual((len(found), found["ycsb-a spread ÷ etcd"], found["ycsb-f spread-pipeline ÷ etcd"]), (12, 2, 3))


class TransactionsTest(unittest.TestCase):

    def test_a_transaction_is_compared_with_a_put_and_transfers_with_etcd(self):
        rates = {"put": 60, "transaction": 20, "transfer": 10}
        plan = figures.plan(1, [1], [100], main.beside_etcd(main.parse(["--transactions"])))
        runs = [run(name, operation, 0, 5 if name == "etcd" else rates[operation]) for *_, operation, name in plan]
        self.assertEqual({name: round(spreads["p50"].median, 2) for name, _, _, spreads in figures.ratios(runs)},
                         {"transaction spread ÷ put": 3, "transfer quorate ÷ etcd": 0.5, "transfer spread ÷ etcd": 0.5,
                          "transfer spread-pipeline ÷ etcd": 0.5})


class SlowDiskTest(unittest.TestCase):

    def test_ratios_are_of_one_round_and_db_bench_may_be_missing(self):
        found = {(name, clients): [10 * clients, clients] for name in ("get", "put elsewhere") for clients in
                 slow_disk.CLIENTS}
        self.assertIn("| get | 6 (1–10) | 352 (64–640) | 64.00 (64.00–64.00) |", slow_disk.table(found))
        self.assertEqual(slow_disk.chart(found).count("Quorate"), len(slow_disk.CLIENTS))
        self.assertNotIn("db_bench", slow_disk.table(found))

    def test_an_error_of_db_bench_is_no_figure(self):
        self.assertEqual(slow_disk.rate_in("Read rate: 0 ops/second\nreadrandom : 1.1 micros/op 57012 ops/sec"), 57012)
        with self.assertRaisesRegex(servers.CompareError, "open error"):
            slow_disk.rate_in("open error: IO error")


class ExpiryTest(unittest.TestCase):

    def test_its_series_differ_by_the_ttl_alone(self):
        without, _ = main.way_of("no-ttl", 7, 1)
        self.assertEqual(main.way_of("ttl-1h", 7, 1), ([*without, "--ttl", "3600s"], 0))
        self.assertEqual(main.way_of("ttl-1s", 7, 1)[0], [*without, "--ttl", "1s"])

    def test_removal_runs_in_all_the_counted_time_and_in_no_other_run(self):
        way, pause = main.way_of("ttl-1s", 7, 0.5)
        self.assertGreater(float(way[way.index("--warm-up") + 1]), 1.1)
        self.assertGreater(pause, 1.1)

    def test_each_ttl_is_compared_with_none(self):
        runs = [run("no-ttl", "put", 0, 100), run("ttl-1h", "put", 0, 90), run("ttl-1s", "put", 0, 50)]
        self.assertEqual([(name, spreads["rate"].median) for name, _, _, spreads in
                          figures.ratios(runs)],
                         [("put ttl-1h ÷ no-ttl", 0.9), ("put ttl-1s ÷ no-ttl", 0.5)])


class WatchingTest(unittest.TestCase):

    def test_its_series_differ_by_keyspace_and_watchers_alone(self):
        series = main.watching_series(main.parse(["--changes", "--watchers", "100"]))
        self.assertEqual([(name, main.keyspace_of(name)) for name, _ in series],
                         [("changes-off", "changes-off"), ("changes-1h", "changes-1h"),
                          ("own-100", "watched"), ("all-100", "watched")])
        without, _ = main.way_of("changes-off", 7, 1)
        self.assertEqual(main.way_of("changes-1h", 7, 1), (without, 0))
        self.assertEqual(main.way_of("own-100", 7, 1)[0], [*without, "--watchers", "100", "--watch", "own"])
        self.assertEqual(main.watching_series(main.parse([])), [])

    def test_each_is_compared_with_the_keyspace_that_keeps_nothing(self):
        runs = [run("changes-off", "put", 0, 100), run("changes-1h", "put", 0, 90),
                {**run("all-7", "put", 0, 50), "watchers": 7}]
        self.assertEqual([(name, spreads["rate"].median) for name, _, _, spreads in figures.ratios(runs)],
                         [("put changes-1h ÷ changes-off", 0.9), ("put all-7 ÷ changes-off", 0.5)])


class RatioTest(unittest.TestCase):

    def test_is_taken_in_each_round_before_the_median(self):
        # The machine is slow in one round: ratios of medians would say 300 ÷ 100.
        runs = [run("quorate", "get", 0, 400), run("etcd", "get", 0, 100),
                run("quorate", "get", 1, 40), run("etcd", "get", 1, 10),
                run("quorate", "get", 2, 300), run("etcd", "get", 2, 150)]
        (name, value_bytes, clients, spreads), = figures.ratios(runs)
        self.assertEqual((name, value_bytes, clients), ("get ÷ etcd", 100, 64))
        self.assertEqual(spreads["rate"].as_json(), {"median": 4, "low": 2, "high": 4})
        self.assertEqual(spreads["p50"].median, 0.25)

    def test_needs_both_sides_of_equal_clients_and_size(self):
        self.assertEqual(figures.ratios([run("quorate", "put", 0, 5)]), [])
        self.assertEqual(figures.ratios([run("quorate", "put", 0, 5, clients=1),
                                         run("etcd", "put", 0, 5, clients=16)]), [])
        self.assertEqual(figures.ratios([run("quorate", "put", 0, 5, value_bytes=100),
                                         run("etcd", "put", 0, 5, value_bytes=1024)]), [])

    def test_without_processor_time_there_is_no_ratio_of_it(self):
        runs = [run("quorate", "get", 0, 5), run("echo", "get", 0, 5, server_cpu_us=0)]
        self.assertNotIn("server CPU", figures.ratios(runs)[0][3])
        self.assertIn("–", tables.ratios(runs))

    def test_fsync_against_buffered(self):
        runs = [run("quorate", "put", 0, 70), run("buffered", "put", 0, 100)]
        self.assertEqual(figures.ratios(runs)[0][0], "put fsync ÷ buffered")
        self.assertAlmostEqual(figures.ratios(runs)[0][3]["rate"].median, 0.7)


class AgainstTest(unittest.TestCase):

    def test_each_series_is_compared_with_its_own_of_before(self):
        runs = [run("quorate", "put", 0, 90), run("quorate" + figures.BEFORE, "put", 0, 100),
                run("spread", "put", 0, 50), run("spread" + figures.BEFORE, "put", 0, 25)]
        self.assertEqual([(name, spreads["rate"].median) for name, _, _, spreads in
                          figures.ratios(runs)],
                         [("put quorate ÷ before", 0.9), ("put spread ÷ before", 2)])

    def test_a_commit_is_unpacked_whole_or_not_at_all(self):
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            subprocess.run("git init -q && touch CMakePresets.json && git add . && git -c user.name=test "
                           "-c user.email=test@localhost commit -q --no-gpg-sign -m test", shell=True, check=True)
            source = os.path.join(folder, "commits", "one")
            builds.unpack(builds.commit_of("HEAD"), source)
            self.assertTrue(os.path.isfile(os.path.join(source, "CMakePresets.json")))
            with self.assertRaises(servers.CompareError):
                builds.unpack("0" * 40, os.path.join(folder, "commits", "two"))
            self.assertEqual(os.listdir(os.path.join(folder, "commits")), ["one"])

    def test_who_names_no_commit_is_told_so(self):
        with self.assertRaisesRegex(servers.CompareError, "no commit 'nonsense'"):
            builds.commit_of("nonsense")

    def test_a_folder_without_the_programs_is_told(self):
        with tempfile.TemporaryDirectory() as folder:
            with self.assertRaisesRegex(servers.CompareError, "no kvd in"):
                builds.programs_in(folder)


class RedisTest(unittest.TestCase):

    def test_as_many_are_in_flight_as_for_the_others(self):
        self.assertEqual([redis_server.connections_and_depth(clients) for clients in (1, 20, 64, 800)],
                         [(1, 1), (20, 1), (4, 16), (50, 16)])

    def test_milliseconds_become_microseconds_and_an_error_is_no_figure(self):
        output = '"test","rps","p50_latency_ms","p99_latency_ms"\n"SET","1234.5","0.5","2.0"\n'
        self.assertEqual(redis_server.figures_in(output), {"rate": 1234.5, "p50_us": 500, "p99_us": 2000})
        with self.assertRaisesRegex(servers.CompareError, "refused"):
            redis_server.figures_in("Could not connect: refused")


class TableTest(unittest.TestCase):

    def test_numbers_have_three_digits(self):
        self.assertEqual([tables.number(value) for value in
                          (0, 0.256, 3.14159, 31.4159, 314.159, 3141.59, 31415.9, 3141590)],
                         ["0", "0.26", "3.14", "31.4", "314", "3142", "31.4k", "3.14M"])

    def test_shows_median_and_range(self):
        text = tables.absolute([run("quorate", "get", number, rate)
                                for number, rate in enumerate((10, 30, 20))])
        self.assertIn("20.0 (10.0–30.0)", text)
        lines = text.strip().split("\n")
        self.assertEqual(len(lines), 3)
        self.assertEqual(len({len(line) for line in lines}), 1)


class RedisPortTest(unittest.TestCase):

    def test_takes_ratios_within_each_round(self):
        rates = {"SET | 64": {"leader": [10, 40, 90], "follower": [5, 5, 5], "Valkey": [20, 10, 100]}}
        self.assertIn("| SET | 64 | 0.90 (0.50–4.00) | 0.25 (0.05–0.50) |", redis_speed.tables(rates, ["Valkey"]))

    def test_a_run_grows_only_until_it_fills_the_time(self):
        for rate, expected in ((5, [16]), (50_000, [16, 512, 16_384, 50_000])):
            runs = []
            self.assertEqual(redis_collections.timed_rate(lambda count: runs.append(count) or rate, [], 1), rate)
            self.assertEqual(runs, expected)

    def test_exact_lru_evicts_the_key_that_was_used_longest_ago(self):
        model = cache_hits.ExactLru(room=2)
        self.assertEqual([model.hits_of(batch) for batch in ([1, 1, 2], [1], [3], [1], [2])], [0, 1, 0, 1, 0])


class PortTest(unittest.TestCase):

    def test_ports_differ(self):
        self.assertEqual(len(set(servers.free_ports(20))), 20)


if __name__ == "__main__":
    unittest.main()
