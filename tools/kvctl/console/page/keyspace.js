// One keyspace: its guarantees, its hot keys, latency against staleness, and its settings.
import { call, messageOf, repeat } from "./api.js";
import { chart, colour, line } from "./charts.js";
import {
  badge,
  button,
  card,
  factList,
  h,
  link,
  note,
  number,
  patch,
  percent,
  prose,
  table,
  time,
  valueIn,
} from "./dom.js";
import { loadCharts } from "./overview.js";
import { servesRedis } from "./redis.js";
import { settingsForm } from "./settings.js";
import { sizeLine } from "./sizes.js";
import { keyLink, visibleKey } from "./text.js";

const TUNING_PAUSE_MS = 5000;

/** @type {(label: string, choices: [number, string][], chosen: number, onchange: () => void) => Element} */
const choice = (label, choices, chosen, onchange) =>
  h(
    "select",
    { "aria-label": label, onchange },
    choices.map(([value, text]) => h("option", { value, selected: value === chosen }, text)),
  );

/** @type {(load: Cluster["load"], isRedis: boolean) => Content} */
function hotKeys({ keyspaces, keys, partitions }, isRedis) {
  if (keyspaces[0]?.keys_withheld) return note("You may not read this keyspace, so its keys are not shown.");
  const rows = keys.map((each) => [
    h(
      "span",
      { title: each.key },
      each.truncated || isRedis
        ? h("code", { class: "clipped" }, visibleKey(atob(each.key_b64)), each.truncated && "…")
        : keyLink(each.keyspace, atob(each.key_b64)),
    ),
    number(each.reads_per_second),
    number(each.writes_per_second),
    [percent(each.share), h("meter", { value: each.share, "aria-hidden": "true" })],
  ]);
  const busiest = partitions.slice(0, 3).map(({ partition, share }) => `${partition} (${percent(share)})`);
  return [
    table(["Key", ">Reads/s", ">Writes/s", ">Share"], rows, "No key has stood out in the last seconds."),
    busiest.length > 0 && note(`The busiest partitions are ${busiest.join(", ")}.`),
  ];
}

/** @type {(candidate: Candidate) => string} */
const staleText = ({ stale }) =>
  stale.basis === "guaranteed"
    ? "never"
    : stale.probability == null
      ? "–"
      : `${stale.below ? "below " : ""}${percent(stale.probability)}`;

/** @type {(settings: Candidate[], preview: (values: Record<string, string>) => void) => Element} */
function candidateTable(settings, preview) {
  const latency = (/** @type {Latency} */ { basis, p50_ms, p99_ms }) =>
    basis === "no data" ? "–" : `${time(p50_ms, "fails")} / ${time(p99_ms, "fails")}`;
  const rows = settings.map((each) => [
    [h("code", {}, each.flags), each.present && badge("present"), each.chosen && badge("advised", "healthy")],
    each.pacelc,
    ...[each.read, each.write].map((figure) => [latency(figure), h("small", {}, figure.basis)]),
    [staleText(each), h("small", {}, each.stale.basis)],
    !each.present && button("Preview", () => preview(each.values)),
  ]);
  return table(["Setting", "Class", ">Read p50 / p99", ">Write p50 / p99", ">Stale reads", "Change"], rows);
}

/** @type {(plot: ReturnType<typeof chart>, settings: Candidate[]) => void} */
function drawCandidates(plot, settings) {
  /** @type {(label: string, shade: string, pointRadius: number, belongs: (each: Candidate) => boolean) => object} */
  const points = (label, shade, pointRadius, belongs) => ({
    label,
    pointRadius,
    backgroundColor: colour(shade),
    data: settings
      .filter(
        (each) =>
          belongs(each) && [each.read, each.write].every(({ basis, p50_ms }) => p50_ms != null || basis === "no data"),
      )
      .map((each) => ({ x: (each.read.p50_ms ?? 0) + (each.write.p50_ms ?? 0), y: each.stale.probability, each })),
  });
  const label = (/** @type {{ raw: { each: Candidate } }} */ { raw }) =>
    `${raw.each.flags}: ${staleText(raw.each)} stale`;
  plot.draw(
    [
      points("present", "series-0", 7, (each) => each.present),
      points("advised", "healthy", 7, (each) => each.chosen && !each.present),
      points("others, predicted", "muted", 4, (each) => !each.present && !each.chosen),
    ],
    {
      min: 0,
      title: { display: true, text: "Median time of a write and a read" },
      ticks: { callback: (/** @type {number} */ ms) => time(ms) },
    },
    {
      min: 0,
      grace: "10%",
      suggestedMax: 0.01,
      title: { display: true, text: "Stale reads" },
      ticks: { maxTicksLimit: 6, callback: percent },
    },
    { tooltip: { callbacks: { label } } },
  );
}

/** @type {(plot: ReturnType<typeof chart>, staleness: Answers["tuning"]["staleness"]) => void} */
function drawCurve(plot, { curve, basis }) {
  const series = (/** @type {"lower" | "estimate" | "upper"} */ which) =>
    curve.map((point, x) => ({ x, y: point[which] }));
  const band = `${colour("series-0")}33`;
  const callback = (/** @type {number} */ x) => time(curve[x]?.after_ms, "");
  plot.draw(
    [
      line(basis, series("estimate"), colour("series-0")),
      { ...line("at least", series("lower"), band), fill: "+1", borderWidth: 0 },
      { ...line("at most", series("upper"), band), borderWidth: 0 },
    ],
    {
      min: 0,
      max: Math.max(curve.length - 1, 1),
      title: { display: true, text: "Time since the write was acknowledged" },
      ticks: { stepSize: 1, maxRotation: 0, callback },
    },
    {
      max: 1,
      suggestedMin: 0.9,
      title: { display: true, text: "Reads that see it" },
      ticks: { maxTicksLimit: 6, callback: percent },
    },
    { tooltip: { callbacks: { label: (/** @type {{ parsed: { y: number } }} */ at) => percent(at.parsed.y) } } },
  );
}

/** @type {(keyspace: string, signal: AbortSignal, preview: (values: Record<string, string>) => void) => Content} */
function tradeOff(keyspace, signal, preview) {
  const [summary, candidates] = [h("div"), h("div")];
  const curve = chart("The chance that a read sees a write, by the time since", signal);
  const scatter = chart("Latency against staleness; the table below has the figures", signal);
  const plots = h("div", { class: "columns" }, curve.element, scatter.element);
  const again = () => hurry();
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", again, { signal });
  const window = choice(
    "Window",
    [
      [10_000, "last 10 s"],
      [60_000, "last minute"],
      [300_000, "last 5 minutes"],
    ],
    60_000,
    again,
  );
  const goal = choice(
    "Goal",
    [0, 0.001, 0.01, 0.1].map((p) => [p, `${percent(p)} may be stale`]),
    0.01,
    again,
  );
  const after = choice(
    "Delay",
    [0, 10, 100, 1000].map((ms) => [ms, `${time(ms)} after a write`]),
    0,
    again,
  );
  const hurry = repeat(TUNING_PAUSE_MS, signal, async () => {
    try {
      const [window_ms, stale_probability, after_ms] = [window, goal, after].map((each) => Number(valueIn(each)));
      const { staleness, tuning } = await call("tuning", { keyspace, window_ms, stale_probability, after_ms });
      const delay = staleness.replicas[0]?.delay_ms;
      const shown =
        delay &&
        `Time until a replica shows an acknowledged write: median ${time(delay.p50, "not reached")}, p99 ${time(delay.p99, "not reached")}.`;
      patch(summary, [note(`${staleness.summary}.`), shown && h("p", {}, `${shown} ${tuning.advice}`)]);
      patch(candidates, tuning.writes > 0 && candidateTable(tuning.settings, preview));
      plots.toggleAttribute("hidden", tuning.writes === 0);
      drawCurve(curve, staleness);
      drawCandidates(scatter, tuning.settings);
    } catch (error) {
      patch(summary, h("p", { class: "error" }, prose(messageOf(error))));
    }
  });
  return card(
    ["Latency against staleness", h("span", { class: "actions" }, window, goal, after)],
    summary,
    plots,
    candidates,
  );
}

/** @type {(name: string, signal: AbortSignal, refresh: () => void) => View} */
export function keyspace(name, signal, refresh) {
  const [title, guarantees, keys] = [h("h1", {}, name), h("div"), h("div")];
  const [rates, latencies] = loadCharts(signal, name);
  const browse = link("keys", name, "Browse all keys");
  const form = settingsForm(name, refresh);
  return {
    title: name,
    content: [
      h("div", {}, title, sizeLine(name, signal)),
      h("div", { class: "columns" }, card("Guarantees", guarantees), card(["Hot keys", browse], keys)),
      tradeOff(name, signal, form.preview),
      h("div", { class: "columns" }, card("Operations a second", rates), card("Latency", latencies)),
      card("Settings", form.element),
    ],
    request: () => ({ keyspace: name, details: true }),
    update(cluster) {
      const own = cluster.keyspaces.find((each) => each.name === name);
      if (!own) throw new Error(`no keyspace is named ${name}`);
      const isRedis = servesRedis(own.routing);
      if (isRedis) browse.setAttribute("href", `#/redis/${name}`);
      patch(title, [name, badge(own.pacelc), own.changing && badge("its settings are changing", "degraded")]);
      patch(
        guarantees,
        factList([
          ["Replication", `${own.replication}, with ${own.replicas} replicas and ${own.partitions} partitions`],
          ["Routing", isRedis ? `${own.routing}: only Redis clients can read and write its keys` : undefined],
          ["In a network partition", own.during_partition],
          ["A read costs", own.read_cost],
          ["A write costs", own.write_cost],
          ["A write survives", own.survives],
          ["Expiry", own.expiry],
          ["Eviction", own.eviction],
          ["Watches", own.changes],
        ]),
      );
      patch(keys, hotKeys(cluster.load, isRedis));
      form.update(cluster.settings_form);
    },
  };
}
