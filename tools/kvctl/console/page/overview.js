// The first page: health, the ring, tasks, rates, keyspaces and nodes.
import { Past, timeChart } from "./charts.js";
import { badge, bytes, card, h, link, note, number, patch, prose, table, time, valueIn } from "./dom.js";
import { servesRedis } from "./redis.js";
import { nodeColour, ring } from "./ring.js";
import { qualified, watchSizes } from "./sizes.js";

/** @type {Past<{ totals: KeyspaceLoad[], nodes: Map<number, ClusterNode> }>} */
export const pastLoad = new Past();

/** @type {(node: ClusterNode) => Element} */
export const nodeState = ({ state, ready, alive }) =>
  badge(state, ready ? "healthy" : alive ? "degraded" : "unavailable");

/** @type {(findings: Cluster["findings"]) => Content} */
export function findingsCard(findings) {
  const items = findings.map(({ health, message }) =>
    h("li", {}, health === "healthy" ? badge("note") : badge(health, health), h("span", {}, prose(message))),
  );
  return items.length > 0 && card("Health", h("ul", { class: "list scroll" }, items));
}

/** @type {<T>(items: T[], valueOfItem: (item: T) => number) => number} */
const sum = (items, valueOfItem) => items.reduce((total, item) => total + valueOfItem(item), 0);

/** @type {(cluster: Cluster) => Content} */
function tiles({ nodes, keyspaces, load }) {
  const members = nodes.filter((node) => !node.removed);
  const ready = members.filter((node) => node.ready).length;
  const rate = sum(load.keyspaces, (each) => each.reads_per_second + each.writes_per_second);
  const failures = sum(load.keyspaces, (each) => each.failures_per_second);
  /** @type {(name: string, value: Content, detail: string) => Element} */
  const tile = (name, value, detail) => card(name, h("strong", {}, value), note(detail));
  return [
    tile(
      "Nodes ready",
      `${ready} of ${members.length}`,
      `${sum(members, (node) => Number(!node.alive))} not answering`,
    ),
    tile("Keyspaces", keyspaces.length, `${number(sum(keyspaces, (each) => each.partitions))} partitions`),
    tile("Operations a second", number(rate), `${number(failures)} requests a second fail`),
    tile(
      "On disk",
      bytes(sum(members, (node) => node.disk_bytes)),
      `${bytes(sum(members, (node) => node.disk_free_bytes))} free, summed over the nodes`,
    ),
  ];
}

/** @type {(cluster: Cluster) => Content} */
function taskList({ tasks, keyspaces }) {
  const backups = keyspaces.filter((each) => each.backups > 0);
  const items = [
    ...backups.map(({ name }) => h("li", {}, badge("running"), h("span", {}, `backup of ${name}`))),
    ...tasks.map(({ text, stuck, waits, waits_for }) =>
      h(
        "li",
        {},
        stuck ? badge("stuck", "unavailable") : badge(waits ? "waiting" : "open"),
        h("span", {}, text, waits_for && note(prose(waits_for))),
      ),
    ),
  ];
  return items.length > 0 ? h("ul", { class: "list scroll" }, items) : note("No move, copy or backup is running.");
}

/** @type {(cluster: Cluster, sizes: Size[]) => Element} */
function keyspaceTable({ keyspaces, load }, sizes) {
  const rows = keyspaces.map(({ name, pacelc, replication, replicas, partitions, routing }) => {
    const own = load.keyspaces.find((each) => each.keyspace === name);
    const size = sizes.find((each) => each.name === name);
    const rates = [own?.reads_per_second, own?.writes_per_second, own?.failures_per_second].map((rate) =>
      number(rate ?? 0),
    );
    const latencies = [own?.read_ms?.p99, own?.write_ms?.p99].map((ms) => time(ms));
    return [
      link("keyspace", name),
      badge(pacelc),
      `${replication} × ${replicas}`,
      partitions,
      size ? qualified(size, number(size.keys)) : "–",
      size ? qualified(size, bytes(size.bytes)) : "–",
      ...rates,
      ...latencies,
      link(servesRedis(routing) ? "redis" : "keys", name, "Keys"),
    ];
  });
  return table(
    [
      "Keyspace",
      "Class",
      "Replication",
      ">Partitions",
      ">Keys",
      ">Size",
      ">Reads/s",
      ">Writes/s",
      ">Failed/s",
      ">Read p99",
      ">Write p99",
      "Browse",
    ],
    rows,
    "There is no keyspace yet: kvctl keyspace create NAME makes one.",
  );
}

/** @type {(nodes: ClusterNode[], chosen: number, choose: (id: number) => void) => Element} */
function nodeTable(nodes, chosen, choose) {
  const rows = nodes.map((node) => {
    const dot = h("svg", { viewBox: "-1 -1 2 2", class: "dot" }, h("circle", { r: 1, fill: nodeColour(node.id) }));
    const figures = [
      node.replicas,
      node.leaders,
      number(node.requests_per_second),
      bytes(node.memory_bytes),
      bytes(node.disk_bytes),
      node.uptime,
      node.version,
    ];
    const pressed = { "aria-pressed": String(chosen === node.id), title: "Show its replicas on the ring" };
    return [
      h("button", { type: "button", ...pressed, onclick: () => choose(node.id) }, dot, `Node ${node.id}`),
      h("span", { title: node.not_ready_reason.replaceAll("`", "") }, nodeState(node)),
      node.address,
      node.zone || "–",
      ...figures.map((figure) => (node.alive ? figure : "–")),
      link("node", node.id, "Details"),
    ];
  });
  const columns = [
    "Node",
    "State",
    "Address",
    "Zone",
    ">Replicas",
    ">Leaders",
    ">Requests/s",
    ">Memory",
    ">Disk",
    ">Uptime",
    "Version",
    "More",
  ];
  return table(columns, rows, "No node matches.");
}

/**
 * Returns the charts of rates and latencies, of one keyspace or of all.
 * @type {(signal: AbortSignal, keyspace?: string) => Element[]}
 */
export function loadCharts(signal, keyspace) {
  const own = (/** @type {KeyspaceLoad[]} */ totals) =>
    totals.filter((each) => !keyspace || each.keyspace === keyspace);
  /** @type {(totals: KeyspaceLoad[], kind: "read_ms" | "write_ms", which: "p50" | "p99") => number | null} */
  const highest = (totals, kind, which) => Math.max(0, ...own(totals).map((each) => each[kind]?.[which] ?? 0)) || null;
  return [
    timeChart("Operations a second", signal, pastLoad, number, ({ totals }) => [
      ["reads", sum(own(totals), (each) => each.reads_per_second)],
      ["writes", sum(own(totals), (each) => each.writes_per_second)],
      ["failed", sum(own(totals), (each) => each.failures_per_second)],
    ]),
    timeChart("Latency", signal, pastLoad, time, ({ totals }) => [
      ["read p99", highest(totals, "read_ms", "p99")],
      ["write p99", highest(totals, "write_ms", "p99")],
      ["read p50", highest(totals, "read_ms", "p50")],
      ["write p50", highest(totals, "write_ms", "p50")],
    ]),
  ];
}

/** @type {(name: string, signal: AbortSignal, refresh: () => void) => View} */
export function overview(_name, signal, refresh) {
  const [summary, findings, drawing, tasks, keyspaces, nodes] = [
    h("div", { class: "tiles" }),
    h("div"),
    h("div"),
    h("div"),
    h("div"),
    h("div"),
  ];
  const picker = h("select", { "aria-label": "Keyspace on the ring", onchange: refresh });
  const filter = h("input", {
    type: "search",
    placeholder: "Filter",
    "aria-label": "Filter the nodes",
    oninput: () => showNodes(),
  });
  const [rates, latencies] = loadCharts(signal);
  /** @type {Size[]} */
  let sizes = [];
  watchSizes("", signal, (answer) => {
    sizes = answer;
    refresh();
  });
  let chosen = 0;
  let showNodes = () => {};
  const choose = (/** @type {number} */ id) => {
    chosen = chosen === id ? 0 : id;
    showNodes();
  };
  const legend =
    "Each slice is a partition, with a track for each replica; a leader is outside. Dashed red lines join nodes " +
    "that do not hear each other, and orange marks a move.";
  return {
    title: "Overview",
    content: [
      h("h1", { class: "unseen" }, "Overview"),
      summary,
      findings,
      h(
        "div",
        { class: "columns" },
        card(["Ring", picker], drawing, note(legend)),
        h(
          "div",
          { class: "stack" },
          card("Operations a second", rates),
          card("Latency of the slowest keyspace", latencies),
        ),
      ),
      card("Keyspaces", keyspaces),
      card("Tasks", tasks),
      card(["Nodes", filter], nodes),
    ],
    request: () => ({ keyspace: valueIn(picker) }),
    update(cluster) {
      const picked = valueIn(picker);
      patch(
        picker,
        cluster.keyspaces.map(({ name }) => h("option", {}, name)),
      );
      if (cluster.keyspaces.some(({ name }) => name === picked)) Object.assign(picker, { value: picked });
      if (valueIn(picker) !== picked) refresh();
      patch(summary, tiles(cluster));
      patch(findings, findingsCard(cluster.findings));
      patch(tasks, taskList(cluster));
      patch(keyspaces, keyspaceTable(cluster, sizes));
      showNodes = () => {
        const matching = cluster.nodes.filter(
          ({ id, state, address, zone, removed }) =>
            !removed && `node ${id} ${state} ${address} ${zone}`.toLowerCase().includes(valueIn(filter).toLowerCase()),
        );
        matching.sort((a, b) => Number(a.ready) - Number(b.ready));
        patch(drawing, ring(cluster, chosen, choose));
        patch(nodes, nodeTable(matching, chosen, choose));
      };
      showNodes();
    },
  };
}
