// The lab of `kvctl demo --console`: break the cluster, and see which keyspaces answer and how stale they get.
import { call, messageOf, repeat } from "./api.js";
import { Past, timeChart } from "./charts.js";
import { badge, button, card, h, link, note, patch, percent, prose, time } from "./dom.js";
import { experiments, regionOf, STALE_MS } from "./experiments.js";

const LAB_PAUSE_MS = 500;
const MEANINGS = new Map(
  Object.entries({
    "PC/EC": "Never stale; would rather refuse",
    "PC/EL": "Strict writes, quick reads",
    "PA/EC": "Fresh until the network splits",
    "PA/EL": "Answers first, agrees later",
  }),
);

/** @type {Past<Answers["lab"]>} */
export const pastLab = new Past();

function introduction() {
  const term = (/** @type {string} */ text) => h("strong", {}, text);
  return h(
    "div",
    { class: "lesson" },
    h(
      "div",
      {},
      h("h1", {}, "Break a real cluster"),
      h(
        "p",
        {},
        "These nodes run on your machine. Keyspaces, which are like tables, keep copies of every key in three zones or regions. They differ in two choices, and a PACELC class such as PC/EC names both.",
      ),
    ),
    card(
      "If the network splits (a partition, P) …",
      h("p", {}, term("PC"), " stays consistent: only the side with most copies may write."),
      h("p", {}, term("PA"), " stays available: both sides write, and disagree until it heals."),
    ),
    card(
      "Else (E), while all is well …",
      h("p", {}, term("EC"), " prefers consistency: a read sees the last write, and may wait."),
      h("p", {}, term("EL"), " prefers low latency: any one copy answers, and may be behind."),
    ),
  );
}

/** @type {(state: Answers["lab"], cluster: Cluster | undefined) => Content} */
function predictions({ nodes, keyspaces, classes, experiment, begun, settled }, cluster) {
  const running = experiments(nodes).find(({ name }) => name === experiment);
  if (!running)
    return note(
      "Choose one: it heals the cluster, causes one fault, and says what to expect. Or use the buttons of each node below.",
    );
  const orders = nodes.flatMap(({ clients }) => clients[keyspaces.indexOf("orders")] ?? []);
  const claims = keyspaces.map((name, i) => {
    const claim = running.claims[name];
    const clients = (/** @type {boolean} */ hit) =>
      nodes.filter((node) => running.hits(node) === hit).flatMap((node) => node.clients[i] ?? []);
    const isSeen = begun && settled && claim?.holds(clients(true), clients(false), orders);
    const isAltered = cluster && cluster.keyspaces.find((each) => each.name === name)?.pacelc !== classes[i];
    return h(
      "div",
      { class: "claim" },
      h("h3", {}, name, h("small", {}, classes[i]), isSeen ? badge("✓ seen now", "healthy") : badge("expected")),
      h("p", {}, claim?.expect),
      note(claim?.why),
      isAltered && h("p", { class: "error" }, "You have changed its class, so this may not hold."),
    );
  });
  return [
    h(
      "p",
      { role: "status" },
      begun ? badge("running", "leader") : badge("waiting until all nodes serve", "degraded"),
      " ",
      running.setup,
    ),
    h("div", { class: "fields" }, claims),
  ];
}

/** @type {(kind: string, stream: LabStream, hasSlowLinks: boolean) => Element} */
function outcome(kind, { done, failed, latency_ms, slow_share, stale_ms }, hasSlowLinks) {
  if (done + failed === 0) return badge(`${kind} …`);
  if (done === 0) return badge(`${kind} fail`, "unavailable");
  if (stale_ms > STALE_MS)
    return badge(failed > 0 ? `${kind} stale or fail` : `${kind} ${time(stale_ms)} stale`, "stale");
  if (failed > 0) return badge(`some ${kind} fail`, "degraded");
  const isMixed = hasSlowLinks && slow_share > 0 && slow_share < 1;
  const figure = isMixed ? `${Math.round(100 * slow_share)} % slow` : time(latency_ms);
  return badge(`${kind} ${figure}`, slow_share > 0.5 ? "slow" : "healthy");
}

/** @type {(signal: AbortSignal) => Element} */
function labCharts(signal) {
  /** @type {(figure: (streams: LabStream[]) => number) => (state: Answers["lab"]) => [string, number][]} */
  const byKeyspace =
    (figure) =>
    ({ keyspaces, nodes }) =>
      keyspaces.map((name, i) => {
        const streams = nodes.flatMap(({ killed, clients }) =>
          killed || !clients[i] ? [] : [clients[i].reads, clients[i].writes],
        );
        return [name, figure(streams.filter(({ done, failed }) => done + failed > 0))];
      });
  const stalest = byKeyspace((all) => Math.max(0, ...all.map((each) => each.stale_ms)));
  const share = byKeyspace(
    (all) => all.reduce((sum, { done, failed }) => sum + done / (done + failed), 0) / all.length,
  );
  return h(
    "div",
    { class: "columns" },
    card(
      "The stalest read",
      timeChart("The stalest read of each keyspace", signal, pastLab, time, stalest, { suggestedMax: 1000 }),
    ),
    card(
      "Requests that succeed",
      timeChart("The share of requests that succeed", signal, pastLab, percent, share, { max: 1 }),
    ),
  );
}

/** @type {(node: LabNode, act: (action: string, node: number) => void) => Element} */
function nodeHead({ id, zone, killed, cut_off, slow }, act) {
  /** @type {(text: string, on: boolean, start: string, stop: string) => Element} */
  const toggle = (text, on, start, stop) =>
    h(
      "button",
      {
        type: "button",
        "aria-pressed": String(on),
        "aria-label": `${text}: node ${id}`,
        onclick: () => act(on ? stop : start, id),
      },
      text,
    );
  return h(
    "th",
    { scope: "col", class: cut_off && "apart" },
    h(
      "div",
      { class: "cell" },
      h("span", {}, link("node", id, `Node ${id}`), h("small", {}, zone)),
      toggle("Cut off", cut_off, "cut", "reconnect"),
      toggle("Slow down", slow, "slow", "fast"),
      toggle(killed ? "Start" : "Kill", killed, "kill", "start"),
    ),
  );
}

/** @type {(lab: Answers["lab"], cluster: Cluster | undefined, act: (action: string, node: number) => void) => Element} */
function matrix({ nodes, keyspaces }, cluster, act) {
  const hasSlowLinks = nodes.some(({ slow }) => slow);
  const heads = nodes.map((node) => nodeHead(node, act));
  const rows = keyspaces.map((name, i) => {
    const cells = nodes.map(({ clients, killed, cut_off }) => {
      const client = clients[i];
      const content =
        killed || !client
          ? badge("down")
          : [outcome("reads", client.reads, hasSlowLinks), outcome("writes", client.writes, hasSlowLinks)];
      return h("td", { class: cut_off && "apart" }, h("div", { class: "cell" }, content));
    });
    const pacelc = cluster?.keyspaces.find((each) => each.name === name)?.pacelc;
    return h(
      "tr",
      { "data-keyspace": name },
      h("th", { scope: "row" }, link("keyspace", name), h("small", {}, pacelc), note(MEANINGS.get(pacelc ?? ""))),
      cells,
    );
  });
  return h("table", { class: "matrix" }, h("thead", {}, h("tr", {}, h("td"), heads)), h("tbody", {}, rows));
}

/** @type {(name: string, signal: AbortSignal, refresh: () => void) => View} */
export function lab(_name, signal, refresh) {
  const [grid, status, hint] = [h("div", { class: "wide" }), h("span", { role: "status", class: "error" }), note("")];
  const [choices, expected, regions] = [h("div", { class: "experiments" }), h("div"), h("span", { class: "actions" })];
  /** @type {Cluster | undefined} */
  let cluster;
  let refusal = "";

  /** @type {(action: string, node?: number, more?: object) => Promise<void>} */
  async function act(action, node, more) {
    refusal = await call("lab", { action, node, ...more }).then(() => "", messageOf);
    hurry();
  }
  /** @type {(experiment: Experiment, state: Answers["lab"]) => Element} */
  function choice({ name, question, fault, hits }, { nodes, experiment }) {
    async function onclick() {
      await act("experiment", undefined, { name, fault, nodes: nodes.filter(hits).map(({ id }) => id) });
      refresh(); // the fault begins with an answer that shows the cluster healed
      choices.parentElement?.scrollIntoView({ behavior: "smooth" });
    }
    const attributes = { type: "button", "aria-label": name, "aria-pressed": String(name === experiment), onclick };
    return h("button", attributes, h("strong", {}, name), question);
  }
  /** @type {(nodes: LabNode[]) => Element[]} */
  const regionButtons = (nodes) =>
    [...new Set(nodes.map(regionOf))].filter(Boolean).map((region) => {
      const own = nodes.filter((node) => regionOf(node) === region);
      const isCut = own.every(({ cut_off }) => cut_off);
      const onclick = () => Promise.all(own.map(({ id }) => act(isCut ? "reconnect" : "cut", id)));
      return h("button", { type: "button", "aria-pressed": String(isCut), onclick }, `Cut off ${region}`);
    });
  const hurry = repeat(LAB_PAUSE_MS, signal, async () => {
    const state = await call("lab").catch((error) => patch(status, messageOf(error)));
    if (!state) return;
    patch(status, prose(refusal || state.trouble));
    patch(
      choices,
      experiments(state.nodes).map((each) => choice(each, state)),
    );
    patch(expected, predictions(state, cluster));
    patch(regions, regionButtons(state.nodes));
    patch(grid, matrix(state, cluster, act));
    patch(
      hint,
      `Each node has a client that talks only to it: it writes its own key, and reads everybody's. A cell shows its last 3 seconds. “5 s stale” means that a read missed a write that was confirmed 5 s before. Nodes that are cut off still reach each other. A slow node's links take ${time(state.delay_ms)} each way; a slow answer has waited for such a round trip.`,
    );
    pastLab.add(state);
  });
  const actions = h(
    "span",
    { class: "actions" },
    status,
    regions,
    button("Add a node", () => act("add")),
    button("Heal all", () => act("heal")),
  );
  return {
    title: "Lab",
    content: [
      introduction(),
      card("Experiments", choices, expected),
      card(["What each node's client gets", actions], grid, hint),
      labCharts(signal),
    ],
    update(answer) {
      cluster = answer;
    },
  };
}
