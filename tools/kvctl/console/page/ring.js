// Draws a keyspace's partitions around the hash ring, one track for each replica, and the nodes inside by zone.
import { h } from "./dom.js";

const OUTER = 196;
const TRACKS_WIDTH = 48;
const NODES = 112;
// More lines than this would hide the nodes.
const LINES_MAX = 200;

/**
 * The hues run from green to violet, because red marks faults and orange marks moves.
 * @type {(id: number) => string}
 */
export const nodeColour = (id) => `oklch(${id % 2 ? 0.67 : 0.5} 0.13 ${125 + ((115 + (id - 1) * 62) % 180)})`;

/** @type {(turn: number, radius: number) => [number, number]} */
const at = (turn, radius) => [radius * Math.sin(2 * Math.PI * turn), -radius * Math.cos(2 * Math.PI * turn)];
/** @type {(from: number, to: number, radius: number) => string} */
const arc = (from, to, radius) =>
  `M${at(from, radius)}A${radius} ${radius} 0 ${to - from > 0.5 ? 1 : 0} 1 ${at(to, radius)}`;

/**
 * Each node has one path for all its arcs, so 4,096 partitions need no more elements than 16.
 * @type {(partitions: Partition[], classOf: (id: number) => string) => Element[]}
 */
function tracks(partitions, classOf) {
  const count = Math.max(1, ...partitions.map((each) => each.replicas.length));
  const width = TRACKS_WIDTH / Math.max(count, 3);
  const gap = Math.min(0.002, 0.08 / partitions.length);
  /** @type {Map<number, string>} */
  const paths = new Map();
  let moving = "";
  partitions.forEach(({ replicas, coming, leader }, i) => {
    const [from, to] = [i / partitions.length + gap, (i + 1) / partitions.length - gap];
    const order = [...replicas].sort((a, b) => Number(b === leader) - Number(a === leader));
    order.forEach((id, track) => {
      paths.set(id, (paths.get(id) ?? "") + arc(from, to, OUTER - (track + 0.5) * width));
    });
    if (coming.length > 0) moving += arc(from, to, OUTER + 5);
  });
  return [
    h("path", { d: moving, class: "move" }),
    ...[...paths].map(([id, d]) =>
      h(
        "path",
        { d, stroke: nodeColour(id), "stroke-width": width - 2, class: classOf(id) },
        h("title", {}, `Node ${id}`),
      ),
    ),
  ];
}

/**
 * Only the node `chosen` keeps its colour, unless that is 0.
 * @type {(cluster: Cluster, chosen: number, choose: (id: number) => void) => Element}
 */
export function ring(cluster, chosen, choose) {
  const nodes = cluster.nodes.filter((node) => !node.removed).sort((a, b) => a.zone.localeCompare(b.zone));
  const turns = new Map(nodes.map((node, i) => [node.id, (i + 0.5) / nodes.length]));
  const silent = new Set(cluster.nodes.filter((node) => !node.alive).map((node) => node.id));
  const classOf = (/** @type {number} */ id) => (silent.has(id) ? "silent" : chosen && chosen !== id ? "faded" : "");
  const size = Math.min(15, (0.9 * Math.PI * NODES) / nodes.length);
  const place = (/** @type {number} */ id) => at(turns.get(id) ?? 0, NODES);

  const links = new Map();
  for (const { id, unheard } of nodes) {
    for (const other of unheard) links.set(`M${place(Math.min(id, other))}L${place(Math.max(id, other))}`, "broken");
  }
  for (const { replicas, coming } of cluster.partitions) {
    const from = replicas.find((id) => !coming.includes(id));
    const to = coming.find((id) => !replicas.includes(id));
    if (from && to) links.set(`M${place(from)}Q0 0 ${place(to)}`, "move");
  }
  const zones = [...new Set(nodes.map((node) => node.zone))].map((zone, _, all) => {
    const first = nodes.findIndex((node) => node.zone === zone) / nodes.length;
    const last = first + nodes.filter((node) => node.zone === zone).length / nodes.length;
    const [x, y] = at((first + last) / 2, NODES - 52);
    const band = h("path", { d: arc(first + 0.004, last - 0.004, NODES), class: "zone" }, h("title", {}, zone));
    return zone ? [band, all.length <= 6 && h("text", { x, y, class: "label" }, zone.slice(-12))] : [];
  });
  const dots = nodes.map(({ id, state }) => {
    const [x, y] = place(id);
    return h(
      "g",
      { class: `node ${classOf(id)}`, onclick: () => choose(id) },
      h("title", {}, `Node ${id}: ${state}`),
      h("circle", { cx: x, cy: y, r: size, fill: nodeColour(id) }),
      size >= 8 && h("text", { x, y, "font-size": size }, id),
    );
  });
  return h(
    "svg",
    { viewBox: "-205 -205 410 410", class: "ring", role: "img", "aria-label": "The partitions and nodes on the ring" },
    tracks(cluster.partitions, classOf),
    zones.map(([band]) => band),
    [...links].slice(0, LINES_MAX).map(([d, kind]) => h("path", { d, class: kind })),
    zones.map(([, label]) => label),
    dots,
  );
}
