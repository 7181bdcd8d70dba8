"""kvctl top, the console and the lab: headless Chromium against real nodes."""

import base64
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import urllib.parse

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

import cluster
from cluster import DONE, PATIENCE_S, ClusterTest, run, wait_until
from resp_client import Client, Error

KVCTL = os.path.join(cluster.BIN, "kvctl")
MARKUP = '<img src=x onerror="document.title=1"><b>bold</b>'
# Makes the real answer that of a cluster of 100 nodes in ten zones, with 4,096 partitions.
HUNDRED_NODES = """
const real = fetch;
window.fetch = async (...words) => {
  const answer = await (await real(...words)).json();
  answer.nodes = Array.from({length: 100}, (_, i) => ({...answer.nodes[0], id: i + 1, zone: `zone-${i % 10}`}));
  Object.assign(answer.nodes[76], {alive: false, ready: false, state: "no answer"});
  answer.partitions = Array.from({length: 4096}, (_, i) =>
    ({replicas: [0, 33, 67].map((step) => (7 * i + step) % 100 + 1), coming: [], leader: 0}));
  return Response.json(answer);
};
"""
# The text of some elements, with the marks that the style sheet draws.
MARKED = """
const text = (node) => node.matches?.(".escape") ? `<${node.dataset.label}>`
  : node.matches?.(".space") ? "·".repeat(node.textContent.length)
  : node.data ?? [...node.childNodes].map(text).join("");
return [...document.querySelectorAll(arguments[0])].map(text);
"""
LAB_KEYSPACES = ("orders", "catalog", "carts", "clicks")
# For each experiment: the nodes that it hits, and each keyspace's "reads writes" there and at the other nodes.
EXPERIMENTS = {
    "Kill a node": ({1}, ["down"] * 4, ["ok ok", "ok ok", "ok ok", "(ok|stale) ok"]),
    "Lose two zones": ({2, 3, 5, 6}, ["down"] * 4, ["fail fail", "(ok|stale) fail", "(ok|stale) ok", "(ok|stale) ok"]),
    "Cut off a zone": ({1, 4}, ["fail fail", "stale fail", "stale ok", "stale ok"],
                       ["ok ok", "ok ok", "stale ok", "stale ok"]),
    "Isolate a node": ({1}, ["fail fail", "(stale|some|fail) fail", "fail fail", "stale ok"],
                       ["ok ok", "ok ok", "ok ok", "stale ok"]),
    "Slow the network": (set(), [], ["ok ok", "(ok|stale) ok", "ok ok", "(ok|stale) ok"]),
}


class BrowserTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        options = webdriver.ChromeOptions()
        for flag in ("headless", "disable-gpu", "disable-quic", "no-first-run", "disable-background-networking",
                     "disable-component-update", "disable-sync", "disable-dev-shm-usage", "window-size=1280,1000",
                     "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "no-proxy-server",
                     *(["no-sandbox"] if os.geteuid() == 0 else [])):
            options.add_argument("--" + flag)
        cls.browser = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        cls.addClassCleanup(cls.browser.quit)

    def serve(self, command, **environment):
        """The process, and the line of JSON that it prints when it is ready."""
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE,
                                                     env={**os.environ, "TMPDIR": folder, **environment}))
        self.addCleanup(process.terminate)
        return process, json.loads(process.stdout.readline())

    def open(self, url):
        self.browser.get("about:blank")
        self.browser.get_log("browser")
        self.browser.get(url)

    def go(self, path):
        self.browser.execute_script("location.hash = arguments[0]", path)

    def texts(self, selector):
        return self.browser.execute_script(
            "return [...document.querySelectorAll(arguments[0])].map((each) => each.innerText)", selector)

    def wait(self, condition, what):
        try:
            wait_until(lambda: time.sleep(0.1) or condition(), PATIENCE_S, what)
        except AssertionError as error:
            self.fail(f"{error}\n{self.texts('body')}\n{self.browser.get_log('browser')}")

    def see(self, text, selector="body"):
        self.wait(lambda: any(text in each for each in self.texts(selector)), f"{selector} has {text}")

    def press(self, label):
        """By keyboard."""
        path = f"//button[@aria-label='{label}' or normalize-space()='{label}']"
        self.wait(lambda: self.browser.find_elements(By.XPATH, path), label)
        self.browser.find_element(By.XPATH, path).send_keys(Keys.ENTER)

    def points_on_arrival(self, path, label):
        """How many points a chart has before its view has got any answer."""
        return self.browser.execute_async_script("""
            const [path, label, done] = arguments;
            const chart = () => Chart.getChart(document.querySelector(`canvas[aria-label^='${label}']`));
            addEventListener("hashchange", () => done(chart().data.datasets[0]?.data.length ?? 0), {once: true});
            location.hash = path;""", path, label)

    def assert_no_page_error(self):
        self.assertEqual([entry["message"] for entry in self.browser.get_log("browser")], [])


class ConsoleTest(BrowserTest):

    def setUp(self):
        self.nodes = self.new_cluster(1)
        self.nodes.start_and_init()
        self.nodes.create_keyspace("notes", "--partitions", "2")
        self.console, ready = self.serve(self.nodes.kvctl_command("console", timeout=10))
        self.url = ready["url"]

    def test_only_its_own_page_with_the_token_is_served(self):
        parts = urllib.parse.urlsplit(self.url)
        own = {"Authorization": "Bearer " + parts.fragment.removeprefix("token="), "Content-Type": "application/json"}
        for status, method, path, headers in (
                (200, "POST", "/api/cluster", own),
                (200, "POST", "/api/cluster", {**own, "Origin": f"http://{parts.netloc}"}),
                (200, "POST", "/api/cluster", {**own, "Host": f"localhost:{parts.port}"}),
                (401, "POST", "/api/cluster", {}),
                (401, "POST", "/api/cluster", {"Authorization": "Bearer " + "0" * 32}),
                (403, "POST", "/api/cluster", {**own, "Origin": "http://example.test"}),
                (403, "POST", "/api/cluster", {**own, "Origin": "null"}),
                (403, "POST", "/api/cluster", {**own, "Host": f"example.test:{parts.port}"}),
                (403, "GET", "/", {"Host": f"example.test:{parts.port}"}),
                (416, "GET", "/chart.min.js", {"Range": "bytes=" + ",".join(["0-"] * 2600)}),
                (415, "POST", "/api/cluster", {**own, "Content-Encoding": "gzip"}),
                (404, "GET", "/api/cluster", own),
                (404, "POST", "/api/lab", own),
                (400, "POST", "/api/get", own)):
            with self.subTest((method, path, headers)), \
                    contextlib.closing(http.client.HTTPConnection(parts.netloc, timeout=PATIENCE_S)) as connection:
                connection.request(method, path, "{}" if method == "POST" else None, headers)
                answer = connection.getresponse()
                self.assertEqual(answer.status, status)
                self.assertIn("default-src 'self'", answer.headers["Content-Security-Policy"])
        head = f"POST /api/get HTTP/1.1\r\nHost: {parts.netloc}\r\nAuthorization: {own['Authorization']}\r\n".encode()
        for start, piece in ((b"", b"a:b\r\n"), (b"\r\n", b"body "),
                             (b"Transfer-Encoding: chunked\r\n\r\n", b"1\r\n \r\n")):
            with socket.create_connection(("127.0.0.1", parts.port)) as raw, self.assertRaises(ConnectionError):
                raw.sendall(head + start + piece * 10_000_000)
        with socket.create_connection(("127.0.0.1", parts.port)) as raw:
            raw.sendall(head + b"Content-Length: 60000\r\n\r\n" + b"[" * 30000 + b"]" * 30000)
            self.assertIn(b"nested too deeply", raw.recv(4096, socket.MSG_WAITALL))
        second = run(self.nodes.kvctl_command("console", "--port", str(parts.port)))
        self.assertIn("cannot listen", second.errors)
        self.open(self.serve(self.nodes.kvctl_command("console"))[1]["url"].split("#")[0] + "#" + parts.fragment)
        self.see("from another run", "#trouble")
        self.console.send_signal(signal.SIGINT)
        self.assertEqual(self.console.wait(PATIENCE_S), DONE)

    def test_keys_and_values_with_markup_stay_text(self):
        self.nodes.create_keyspace("carts", "--replication", "quorum", "--conflict", "siblings")
        for value in (MARKUP, "</pre><script>document.title=1</script>"):
            self.assert_code(DONE, self.nodes.kvctl("put", "carts", MARKUP, value))
        self.open(self.url + "/keys/carts")
        self.see("2 siblings")
        self.browser.find_element(By.CSS_SELECTOR, "a.key").send_keys(Keys.ENTER)
        self.see("served by quorum-read", "dd")
        self.assertCountEqual(self.texts("pre"), [MARKUP, "</pre><script>document.title=1</script>"])
        self.see(self.nodes.kvctl("get", "carts", MARKUP).json()["version"], "dd")
        self.assertEqual(self.texts("main img, main b, main script"), [])
        self.go("/keyspace/carts")
        self.wait(lambda: self.nodes.kvctl("get", "carts", MARKUP) and MARKUP in self.texts("td"), "it is a hot key")
        self.assertEqual(self.texts("main img, main b"), [])
        self.assertEqual(self.browser.title, "carts · Quorate")
        self.assertNotIn("token", self.browser.current_url)
        self.assert_no_page_error()

    def test_keys_come_in_pages_with_their_ttl(self):
        lines = "".join(json.dumps({"key": f"k{i:02}", "value": "v", "ttl_ms": 86_400_000}) + "\n" for i in range(60))
        self.assert_code(DONE, self.nodes.kvctl("import", "notes", "-", stdin=lines.encode()))
        self.open(self.url + "/keys/notes")
        self.see("23h", "td")
        self.press("Next page")
        self.wait(lambda: self.texts("a.key") == [f"k{i}" for i in range(50, 60)], "the second page")
        self.browser.find_element(By.CSS_SELECTOR, "input").send_keys("k0", Keys.ENTER)
        self.wait(lambda: self.texts("a.key") == [f"k0{i}" for i in range(10)], "the prefix")

    def store(self, records):
        lines = (json.dumps({"key_b64": base64.b64encode(key).decode(), "value_b64": base64.b64encode(value).decode()})
                 for key, value in records.items())
        self.assert_code(DONE, self.nodes.kvctl("import", "notes", "-", stdin="\n".join(lines).encode()))

    def see_marked(self, expected, selector):
        self.wait(lambda: self.browser.execute_script(MARKED, selector)[:1] == [expected], f"{selector} is {expected}")

    def test_large_values_cut_no_page_short_and_make_the_size_an_estimate(self):
        self.store({b"k%02d" % i: b"1234567" for i in range(60)})
        self.open(self.url + "/keyspace/notes")
        self.see("It holds 60 keys in 600 B", "#size")
        self.go("/")
        self.see("60\t600 B", "tr")
        self.store({b"k%02d" % i: b"x" * 1_000_000 for i in range(0, 60, 4)})
        self.go("/keys/notes")
        self.see("Page 1")
        self.assertEqual(self.texts("a.key"), [f"k{i:02}" for i in range(50)])
        self.see("an estimate", "#size")
        self.press("Next page")
        self.see("Page 2")
        self.browser.find_element(By.LINK_TEXT, "k52").click()
        self.see("only the beginning is shown", "h3")
        self.assertEqual(self.texts("a.key"), [f"k{i}" for i in range(50, 60)])

    def test_formatting_json_changes_only_its_layout(self):
        stored = r'{"b":12345678901234567890123,"1":[1.10,1e999,{ }],"b":"<b>\u0041\",:{\\"}'
        self.store({b"json": stored.encode(), b"broken": b'{"a":1,}', b"deep": b"[" * 20_000 + b"]" * 20_000,
                    b"long": json.dumps(["word" * 20] * 1000).encode()})
        self.open(self.url + "/keys/notes/json")
        self.see_marked('{\n  "b": 12345678901234567890123,\n  "1": [\n    1.10,\n    1e999,\n    {}\n  ],\n'
                        r'  "b": "<b>\u0041\",:{\\"' '\n}', "pre")
        self.press("Format JSON")
        self.see_marked(stored, "pre")
        for key, start in (("broken", '{"a":1,}'), ("long", '[\n  "word'), ("deep", "[\n  [\n")):
            self.go("/keys/notes/" + key)
            self.see(start, "pre")
        self.assertLess(len(self.texts("pre")[0]), 2_000_000)
        self.assertEqual(self.browser.execute_script("return document.querySelector('pre code').childNodes.length"), 1)
        self.assert_no_page_error()

    def test_any_key_has_a_link_and_hides_no_character(self):
        keys = {b" a  b ": "·a··b·", b"#token=x/../%41?+/": "#token=x/../%41?+/", b"..": "..",
                b"\0\t\r": r"<\x00\t\r>", b"\xff\\xff": r"<\xff>\xff", b"javascript:alert(1)": "javascript:alert(1)",
                "\ufeffé\u202eb\xa0".encode(): r"<\u{feff}>é<\u{202e}>b<\u{a0}>",
                MARKUP.encode(): MARKUP.replace(" ", "·")}
        self.store({key: key.hex().encode() + b" is  it \r\n" for key in keys})
        self.open(self.url + "/keys/notes")
        self.see("Page 1")
        self.assertEqual(self.browser.execute_script(MARKED, "a.key"), [keys[key] for key in sorted(keys)])
        links = [each.get_attribute("href") for each in self.browser.find_elements(By.CSS_SELECTOR, "a.key")]
        self.addCleanup(self.browser.switch_to.window, self.browser.current_window_handle)
        self.browser.switch_to.new_window("tab")
        self.addCleanup(self.browser.close)
        for key, link in zip(sorted(keys), links):
            self.browser.get(link)
            self.see_marked(key.hex() + " is··it·<\\r><\\n>\n", "pre")
            self.see_marked(keys[key], "dd")
            self.assertEqual((self.texts("dd a"), self.texts("main img, main b")), ([link], []))
        self.store({key: b"changed"})
        self.browser.find_elements(By.CSS_SELECTOR, "a.key")[-1].click()
        self.see("changed", "pre")
        self.go("/keys/notes/%zz%<b>")
        self.see_marked("%zz%<b>", "dd")
        self.assertEqual(len(self.texts(".error")), 1)

    def test_redis_keys_of_each_type_come_in_pages(self):
        self.nodes.create_keyspace("jobs", "--routing", "redis")
        self.open(self.url + "/keys/jobs")
        self.see("--resp HOST:6379", ".error code")
        self.nodes.nodes[0].stop()
        self.nodes.enable_resp()
        self.nodes.start()
        self.nodes.nodes[0].wait_ready()
        names = [f"n{i:02}" for i in range(70)]
        pairs = [word for pair in enumerate(names) for word in pair]
        client = self.enterContext(Client(self.nodes.nodes[0].resp_port))
        for words in (("AUTH", "jobs", "-"), ("SELECT", 3), ("SET", "", MARKUP, "EX", 86_399), ("HSET", "hash", *pairs),
                      ("RPUSH", "list", *names), ("SADD", "set", *names), ("ZADD", "zset", *pairs),
                      *(("XADD", "stream", i + 1, *pairs[i:i + 14]) for i in range(0, 140, 14)),
                      ("XGROUP", "CREATE", "stream", MARKUP, 0), *[("RPUSH", b"\xff", b"\xfe" * 1_000_000)] * 18):
            self.assertNotIsInstance(client.call(*words), Error)
        self.wait(lambda: self.browser.refresh() if self.texts(".error") else "Page 1" in self.texts(".note"),
                  "the port is announced")
        Select(self.browser.find_element(By.TAG_NAME, "select")).select_by_value("3")
        self.see("string\t49 B\t23h", "tr")
        for kind, wanted in (("hash", "69"), ("list", "-1"), ("set", "*69"), ("zset", "69"), ("stream", "127")):
            self.browser.find_element(By.LINK_TEXT, kind).click()
            self.see("Page 1", f"#{kind}")
            first = self.texts(".card td button")
            self.press("Next page")
            self.see("Page 2", f"#{kind}")
            self.assertCountEqual([text for text in first + self.texts(".card td button") if text[0] == "n"], names)
            self.browser.find_element(By.CSS_SELECTOR, "h3 input").send_keys(wanted, Keys.ENTER)
            self.see("Page 1", f"#{kind}")
            self.see("n69", "td")
        self.see("0\t0\t10\t0-0", "#groups tr")
        self.assertEqual((self.texts("#groups td")[0], self.texts("main img, main b")), (MARKUP, []))
        self.go("/redis/jobs/3/%ff")
        self.wait(lambda: len(self.texts("#list td button")) == 9, "large elements shorten the page")
        self.browser.find_element(By.CSS_SELECTOR, "#list td button").click()
        self.see("not text; only the beginning", "h3")
        self.go("/redis/jobs/3/")
        self.see(MARKUP, "pre")
        self.go("/redis/jobs/0/hash")
        self.see("no such key", ".error")
        self.assertIn("cannot show this kind", self.browser.execute_script("""return import("/api.js").then(({call}) =>
            call("redis_rows", {keyspace: "jobs", database: 3, key_b64: "", kind: "DEL"})).catch(String)"""))
        self.assert_no_page_error()

    def test_a_redis_cluster_that_redirects_is_shown_without_its_first_node(self):
        nodes = self.new_cluster(3)
        nodes.enable_resp()
        nodes.start_and_init("--resp-redirects")
        wait_until(lambda: len(nodes.status()["meta_nodes"]) == 3, PATIENCE_S, "three voters")
        nodes.create_keyspace("redis", "--routing", "redis-cluster", "--partitions", "8")
        names = [f"k{i:02}" for i in range(60)]
        clients = [self.enterContext(Client(node.resp_port)) for node in nodes.nodes]
        for name in names:
            wait_until(lambda: any(each.call("SET", name, 1) == "OK" for each in clients), PATIENCE_S, name)
        self.open(self.serve(nodes.kvctl_command("console"))[1]["url"] + "/keys/redis")
        self.see("Page 1")
        first = self.texts("a.key")
        nodes.nodes[0].kill()
        self.press("Next page")
        self.see("Page 2")
        self.assertCountEqual(first + self.texts("a.key"), names)
        self.browser.find_element(By.CSS_SELECTOR, "input").send_keys("k?7", Keys.ENTER)
        self.wait(lambda: sorted(self.texts("a.key")) == names[7::10], "the pattern")

    def test_charts_go_on_while_another_view_is_shown(self):
        self.open(self.url + "/keys/notes")
        self.wait(lambda: self.browser.execute_script(
            "return performance.getEntriesByName(location.origin + '/api/cluster').length") > 2, "three answers")
        for path, label in (("/", "Operations"), ("/keyspace/notes", "Operations"), ("/node/1", "Memory")):
            self.assertGreaterEqual(self.points_on_arrival(path, label), 2, path)

    def test_a_node_has_a_page_also_when_it_is_down(self):
        nodes = self.new_cluster(3)
        nodes.start_and_init()
        wait_until(lambda: len(nodes.status()["meta_nodes"]) == 3, PATIENCE_S, "three voters")
        nodes.create_keyspace("single", "--partitions", "4", replicas=1)
        nodes.create_keyspace("triple", "--partitions", "2")
        self.assert_code(DONE, nodes.kvctl_again("put", "triple", "k", "v"))
        self.assert_code(DONE, nodes.kvctl_again("cluster", "set", "--replace-after", "24h"))
        self.open(self.serve(nodes.kvctl_command("console"))[1]["url"])
        self.see("raft × 3\t2\t1\t2 B", "tr")
        self.see("3 of 3", "#health")
        self.browser.find_elements(By.LINK_TEXT, "Details")[2].click()
        self.see("Node 3", "h1")
        self.see("triple\t2\t", "tr")
        next(node for node in nodes.nodes if node.address in self.texts("dd")).kill()
        self.see("no answer", "h1")
        self.see("node 3 is unavailable, and nothing moves yet", "li")
        self.go("/node/1")
        self.see("Node 3\t–\tnot heard", "tr")
        self.go("/keyspace/single")
        self.see("at least 0 keys", "#size")
        self.go("/node/9")
        self.see("has no node 9", "#trouble")
        self.assert_no_page_error()

    def test_a_setting_changes_only_as_previewed_and_confirmed(self):
        def read_mode():
            return self.nodes.kvctl("keyspace", "describe", "notes").json()["read"]

        def preview():
            Select(self.browser.find_element(By.NAME, "read")).select_by_visible_text("any")
            self.press("Preview the change")
            self.see("keys are linearizable", "dialog[open]")

        self.open(self.url + "/keyspace/notes")
        self.see("PC/EC", "h1")
        preview()
        self.browser.switch_to.active_element.send_keys(Keys.ESCAPE)
        self.assertEqual((self.texts("dialog[open]"), read_mode()), ([], "linearizable"))
        preview()
        self.assert_code(DONE, self.nodes.kvctl("keyspace", "alter", "notes", "--lease", "on", "--wait"))
        self.press("Change it")
        self.see("have changed since the preview")
        self.assertEqual(read_mode(), "linearizable")
        self.wait(lambda: self.browser.execute_script("return document.forms[0].lease.value") == "on", "the new lease")
        preview()
        self.press("Change it")
        self.see("PC/EL", "h1")
        self.assertEqual(read_mode(), "any")
        self.assert_no_page_error()

    def test_it_says_when_the_cluster_is_lost_and_goes_on_after(self):
        self.open(self.url)
        self.see("healthy: 1 of 1 nodes ready", "#health")
        self.nodes.nodes[0].kill()
        self.see("This page is out of date", "#trouble")
        self.assertEqual(self.texts("#health"), ["health unknown"])
        self.nodes.nodes[0].start()
        self.see("healthy: 1 of 1 nodes ready", "#health")
        self.assertEqual(self.texts("#trouble"), [""])
        self.console.terminate()
        self.see("kvctl does not answer", "#trouble")

    def test_it_shows_a_running_backup(self):
        follow = self.nodes.kvctl_command("backup", "follow", os.path.join(self.nodes.folder, "backups"))
        self.addCleanup(self.enterContext(subprocess.Popen(follow, stdout=subprocess.DEVNULL)).kill)
        self.open(self.url)
        self.see("backup of notes")

    def test_it_shows_a_move_until_it_ends(self):
        nodes = self.new_cluster(4)
        nodes.start_and_init()
        wait_until(lambda: len(nodes.status()["meta_nodes"]) == 3, PATIENCE_S, "three voters")
        nodes.create_keyspace("one", "--partitions", "1")
        held = [each["node"] for each in nodes.kvctl_again("partition", "describe", "one", "0").json()["replicas"]]
        spare = next(each for each in nodes.status()["nodes"] if each["id"] not in held)
        target = next(node for node in nodes.nodes if node.address == spare["address"])
        target.kill()  # so that the move stays open
        self.assert_code(DONE, nodes.kvctl_again("partition", "move", "one", "0", "--from", str(held[0]),
                                                 "--to", str(spare["id"])))
        self.open(self.serve(nodes.kvctl_command("console"))[1]["url"])
        self.see("move one/0", "li")
        drawn = ".ring .move:not([d=''])"
        self.wait(lambda: len(self.texts(drawn)) == 2, "the ring marks the partition and its way")
        target.start()
        self.see("No move, copy or backup is running")
        self.wait(lambda: not self.texts(drawn), "the marks are gone")

    def test_a_hundred_nodes_by_keyboard_in_both_themes(self):
        self.open(self.url)
        self.see("Node 1")
        self.browser.execute_script(HUNDRED_NODES)
        self.see("99 of 100")
        self.assertEqual(self.texts("td button")[0], "Node 77")
        self.assertEqual(len(self.texts(".ring .node")), 100)
        self.assertLess(len(self.texts(".ring *")), 600)
        hues = self.browser.execute_script("return [...document.querySelectorAll('.ring circle')]"
                                           ".map((each) => parseFloat(each.getAttribute('fill').split(' ')[2]))")
        self.assertTrue(all(120 < hue < 310 for hue in hues), "no node's own colour is red or orange")
        for _ in range(20):
            if self.browser.switch_to.active_element.text != "Node 2":
                webdriver.ActionChains(self.browser).send_keys(Keys.TAB).perform()
        webdriver.ActionChains(self.browser).send_keys(Keys.SPACE).perform()
        self.assertEqual(len(self.texts(".ring .node.faded")), 98)
        self.nodes.create_keyspace("later")
        self.see("later", "td")
        self.assertEqual(self.browser.switch_to.active_element.text, "Node 2", "a refresh keeps the focus")
        colours = set()
        for scheme in ("dark", "light"):
            self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia",
                                         {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
            colours.add(self.browser.execute_script("return getComputedStyle(document.body).backgroundColor"))
        self.assertEqual(len(colours), 2)
        self.assert_no_page_error()


class DemoTest(BrowserTest):

    def test_a_user_without_rights_sees_rates_but_no_keys(self):
        _, demo = self.serve([KVCTL, "demo", "--secure", "--nodes", "1", "--output", "jsonl"])
        admin = ["env", *(f"{name}={value}" for name, value in demo["environment"].items()), KVCTL, "--timeout", "60s"]
        token = os.path.join(demo["folder"], "guest.token")
        self.assert_code(DONE, run([*admin, "user", "create", "guest", "--save", token]))
        guest = [*admin, "--token-file", token, "--output", "json"]

        def top(who):
            self.assert_code(DONE, run([*admin, "get", "demo", "greeting"]))
            return run([*who, "top"]).json()

        self.assertIn("greeting", [row["key"] for row in top([*admin, "--output", "json"])["keys"]])
        self.assertEqual((top(guest)["keys"], top(guest)["keyspaces"][0]["keys_withheld"]), ([], True))
        self.open(self.serve([*guest, "console"])[1]["url"] + "/keyspace/demo")
        self.wait(lambda: top(guest) and "You may not read" in self.texts("main")[0], "the keys are withheld")
        Select(self.browser.find_element(By.NAME, "lease")).select_by_visible_text("on")
        self.press("Preview the change")
        self.see("guest", ".error")
        self.assertEqual(self.texts("dialog[open]"), [])
        self.go("/keys/demo")
        self.wait(lambda: self.texts("h2")[-1:] == ["Record"] and "guest" in "".join(self.texts(".error")), "a refusal")
        self.see("kvctl grant guest", ".error code")
        self.assertNotIn("greeting", self.texts("body")[0])
        self.assert_code(DONE, run([*admin, "grant", "guest", "read", "demo"]))
        self.assertIn("greeting", [row["key"] for row in top(guest)["keys"]])
        self.go("/redis/redis")
        self.see("NOPERM", ".error")
        self.assert_code(DONE, run([*admin, "grant", "guest", "read", "redis"]))
        self.press("List")
        self.see("Nothing is here")
        self.open(self.serve([*admin, "--output", "json", "console"])[1]["url"] + "/redis/redis")
        self.see("Nothing is here")

    def test_a_redis_keyspace_offers_scripts_and_no_default_ttl(self):
        _, demo = self.serve([KVCTL, "demo", "--nodes", "1", "--output", "jsonl"])
        console = self.serve([KVCTL, "--endpoints", demo["endpoints"][0], "--output", "json", "console"])[1]
        self.open(console["url"] + "/keyspace/redis")
        self.see("only Redis clients", "dd")
        self.assertEqual(self.browser.find_elements(By.NAME, "ttl_ms"), [])
        Select(self.browser.find_element(By.NAME, "scripts")).select_by_visible_text("off")
        self.press("Preview the change")
        self.see("Lua scripts", "dialog[open]")

    def test_a_cache_shows_its_budget_and_hit_rate(self):
        _, demo = self.serve([KVCTL, "demo", "--nodes", "1", "--output", "jsonl"])
        kvctl = [KVCTL, "--endpoints", demo["endpoints"][0], "--output", "json"]
        for words in ("keyspace create pages --replicas 1 --partitions 1 --evict lru --budget 8GiB",
                      "put pages a 1", "get pages a", "get pages b"):
            run([*kvctl, *words.split()])
        self.open(self.serve([*kvctl, "console"])[1]["url"] + "/keyspace/pages")
        self.see("The hit rate of 2 reads is 50.0 %", "#size")
        self.see("least recently used", "dd")
        self.assertEqual(self.browser.find_element(By.NAME, "budget_bytes").get_attribute("value"), "8GiB")

    def cell(self, keyspace, node):
        """What the node's client gets of reads and of writes."""
        badges = self.texts(f"tr[data-keyspace={keyspace}] td:nth-of-type({node}) .badge")
        words = ("stale", "some", "fail", "down", "…")
        return [next((word for word in words if word in text), "ok") for text in badges]

    def wait_for_cells(self, expected):
        for (keyspace, node), outcomes in expected.items():
            self.wait(lambda: self.cell(keyspace, node) == outcomes, f"{keyspace} at node {node}: {outcomes}")

    def run_experiment(self, name, claims=4):
        self.press(name)
        self.see(name, ".experiments [aria-pressed=true]")
        for place in range(1, claims + 1):
            self.see("seen now", f".claim:nth-child({place}) .badge")

    def test_each_experiment_ends_as_it_predicts(self):
        self.open(self.serve([KVCTL, "demo", "--console", "--output", "jsonl"])[1]["console"])
        self.see("PC stays consistent")
        for name, (hit, there, elsewhere) in EXPERIMENTS.items():
            self.run_experiment(name)
            for node in range(1, 7):
                for keyspace, pattern in zip(LAB_KEYSPACES, there if node in hit else elsewhere):
                    self.wait(lambda: re.fullmatch(pattern, " ".join(self.cell(keyspace, node))),
                              f"{name}: {keyspace} at node {node} is {pattern}")
        self.wait(lambda: len(self.texts("[data-keyspace=carts] .slow")) == 12, "carts always waits")
        self.wait(lambda: len(self.texts("[data-keyspace=clicks] .healthy")) > 0, "clicks does not")
        self.go("/")
        self.see("Ring", "h2")
        self.assertGreater(self.points_on_arrival("/lab", "The stalest"), 2)
        self.see("Slow the network", "[aria-pressed=true]")
        self.press("Slow down: node 1")
        self.see("Choose one")
        self.assert_no_page_error()

    def test_the_lab_cuts_off_a_region(self):
        self.open(self.serve([KVCTL, "demo", "--regions", "--console", "--output", "jsonl"])[1]["console"])
        self.run_experiment("Cut off a region", claims=3)
        self.see("Cut off eu", "[aria-pressed=true]")
        self.press("Cut off eu")
        self.wait_for_cells({("orders", 2): ["ok", "ok"]})
        self.assert_no_page_error()

    def test_the_predictions_fit_a_lab_of_three_nodes(self):
        _, demo = self.serve([KVCTL, "demo", "--console", "--nodes", "3", "--output", "jsonl"])
        kvctl = [KVCTL, "--endpoints", demo["endpoints"][1], "--timeout", "60s", "--output", "json"]
        self.assertEqual(run([*kvctl, "status"]).json()["settings"]["replace_after_ms"], 0)
        self.open(demo["console"].removesuffix("/lab") + "/redis/redis/0/orders")
        self.see("packers", "td")
        self.go("/lab")
        self.run_experiment("Cut off a zone")
        self.see("node 1 is alone", ".claim")
        self.go("/node/1")
        self.see("kvctl status", "li code")
        self.assertNotIn("`", self.texts("main")[0])

    def test_the_lab_shows_a_partition_and_its_healing(self):
        process, demo = self.serve([KVCTL, "demo", "--console", "--output", "jsonl"])
        self.open(demo["console"])
        well = {(name, node): ["ok", "ok"] for name in LAB_KEYSPACES for node in (1, 2)}
        self.wait_for_cells(well)
        self.assertEqual(self.texts("tbody th small"), ["PC/EC", "PC/EL", "PA/EC", "PA/EL"])
        self.press("Cut off: node 1")
        self.press("Cut off: node 4")
        self.wait_for_cells({("orders", 1): ["fail", "fail"], ("orders", 2): ["ok", "ok"],
                             ("catalog", 1): ["stale", "fail"], ("catalog", 2): ["ok", "ok"],
                             ("carts", 1): ["stale", "ok"], ("carts", 2): ["stale", "ok"],
                             ("clicks", 1): ["stale", "ok"], ("clicks", 2): ["stale", "ok"]})
        self.go("/")
        self.wait(lambda: len(self.texts(".ring .broken")) == 8, "the ring shows the cut")
        self.go("/keyspace/clicks")
        self.see("--read 2 --write 2", "td")
        self.go("/lab")
        self.press("Heal all")
        self.wait_for_cells(well)
        self.press("Slow down: node 2")
        self.wait(lambda: self.browser.execute_script(
            "return /writes (\\d{3} ms|[\\d.]+ s)/"
            ".test(document.querySelector('[data-keyspace=orders]').cells[2].innerText)"),
            "writes take 100 ms or more")
        self.press("Kill: node 2")
        self.see("5 of 6", "#health")
        self.press("Heal all")
        self.wait_for_cells(well)
        self.press("Add a node")
        self.wait_for_cells({("orders", 7): ["ok", "ok"]})
        self.assert_no_page_error()
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(PATIENCE_S), DONE)
        self.assertFalse(os.path.exists(demo["folder"]))


if __name__ == "__main__":
    cluster.main()
