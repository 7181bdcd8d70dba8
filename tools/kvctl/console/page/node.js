// One node: its state, its load, the peers that it hears and the replicas that it holds.
import { timeChart } from "./charts.js";
import { badge, bytes, card, counted, factList, h, link, number, patch, prose, table, time } from "./dom.js";
import { findingsCard, nodeState, pastLoad } from "./overview.js";

/** @type {(own: ClusterNode, cluster: Cluster) => Element} */
function facts(own, { meta_nodes }) {
  const offset = own.clock_offset_ms;
  /** @type {[string, Content][]} */
  const reported = [
    ["Version", own.version],
    ["Uptime", own.uptime],
    ["Holds", `${counted(own.replicas, "replica")}, and leads ${own.leaders}`],
    ["Cluster state", own.leads_meta ? "leader" : meta_nodes.includes(own.id) && "voter"],
    ["Memory", bytes(own.memory_bytes)],
    ["Disk", `${bytes(own.disk_bytes)} of files; ${bytes(own.disk_free_bytes)} of ${bytes(own.disk_total_bytes)} free`],
    ["Hints", own.hints > 0 && `${counted(own.hints, "write")} kept for other nodes`],
    ["Clock", !!offset && `${time(Math.abs(offset))} ${offset > 0 ? "ahead of" : "behind"} the others`],
  ];
  return factList([
    ["Zone", own.zone],
    ["Address", own.address],
    ["Peer address", own.peer_address],
    ["HTTP address", own.http_address],
    ...(own.alive ? reported : []),
  ]);
}

/** @type {(cluster: Cluster) => Content[][]} */
const peerRows = ({ node, nodes }) =>
  node.peers.map(({ id, alive, relay }) => [
    link("node", id, `Node ${id}`),
    nodes.find((each) => each.id === id)?.zone || "–",
    relay
      ? badge(`through node ${relay}`, "degraded")
      : alive
        ? badge("heard", "healthy")
        : badge("not heard", "unavailable"),
  ]);

/** @type {(cluster: Cluster) => Content[][]} */
const replicaRows = ({ node, keyspaces }) =>
  [...new Set(node.replicas.map((each) => each.keyspace))].sort().map((name) => {
    const held = node.replicas.filter((each) => each.keyspace === name).sort((a, b) => a.partition - b.partition);
    const partitions = held.map(({ partition, leads, fault }) =>
      fault ? badge([partition, ": ", prose(fault)], "unavailable") : badge(partition, leads ? "leader" : ""),
    );
    return [
      keyspaces.some((each) => each.name === name) ? link("keyspace", name) : name || "(cluster state)",
      held.length,
      held.filter((each) => each.leads).length,
      h("div", { class: "chips" }, partitions),
    ];
  });

/** @type {(name: string, signal: AbortSignal) => View} */
export function node(name, signal) {
  const id = /^\d{1,15}$/.test(name) ? Number(name) : 0;
  const title = h("h1", {}, `Node ${name}`);
  const [findings, about, peers, replicas] = [h("div"), h("div"), h("div"), h("div")];
  const rates = timeChart("Requests a second", signal, pastLoad, number, ({ nodes }) => [
    ["requests", nodes.get(id)?.requests_per_second],
    ["failed", nodes.get(id)?.errors_per_second],
  ]);
  const mebibytes = (/** @type {number | undefined} */ count) => (count ? count / 2 ** 20 : null);
  const space = timeChart(
    "Memory and disk",
    signal,
    pastLoad,
    (count) => `${number(count)} MiB`,
    ({ nodes }) => [
      ["memory", mebibytes(nodes.get(id)?.memory_bytes)],
      ["disk", mebibytes(nodes.get(id)?.disk_bytes)],
    ],
  );
  return {
    title: `Node ${name}`,
    content: [
      title,
      findings,
      h("div", { class: "columns" }, card("About", about), card("Peers", peers)),
      h("div", { class: "columns" }, card("Requests a second", rates), card("Memory and disk", space)),
      card("Replicas", replicas),
    ],
    request: () => ({ node: id }),
    update(cluster) {
      const own = cluster.nodes.find((each) => each.id === id);
      if (!own) throw new Error(`the cluster has no node ${name}`);
      const empty = own.alive ? "It has none." : "The node does not answer.";
      patch(title, [`Node ${id}`, nodeState(own)]);
      patch(findings, findingsCard(cluster.findings.filter(({ message }) => message.match(`\\bnode ${id}\\b`))));
      patch(about, facts(own, cluster));
      patch(peers, table(["Peer", "Zone", "Its heartbeats"], peerRows(cluster), empty));
      patch(
        replicas,
        table(["Keyspace", ">Replicas", ">Leaders", "Partitions (blue: it leads)"], replicaRows(cluster), empty),
      );
    },
  };
}
