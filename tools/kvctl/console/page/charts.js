// The console's charts, drawn by Chart.js in the colours of the style sheet.
import { h } from "./dom.js";

const HISTORY_MS = 120_000;
// No line is drawn across a longer time without samples, as when the tab was hidden.
const GAP_MS = 15_000;

/** @type {(name: string) => string} */
export const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/**
 * The chart ends with `signal`. `label` describes it to those who cannot see it.
 * @param {string} label
 * @param {AbortSignal} signal
 */
export function chart(label, signal) {
  const canvas = h("canvas", { role: "img", "aria-label": label });
  /** @type {Chart | undefined} */
  let drawn;
  signal.addEventListener("abort", () => drawn?.destroy());
  return {
    element: h("div", { class: "chart" }, canvas),
    /** @type {(datasets: object[], x: object, y: object, plugins?: object) => void} */
    draw(datasets, x, y, plugins = {}) {
      if (signal.aborted) return;
      Object.assign(Chart.defaults, { color: colour("muted"), borderColor: colour("line") });
      Chart.defaults.font.family = getComputedStyle(document.body).fontFamily;
      drawn ??= new Chart(canvas, { type: "scatter" });
      drawn.data = { datasets };
      const legend = { position: "bottom", labels: { boxWidth: 10, boxHeight: 10 }, onClick: () => {} };
      drawn.options = {
        animation: false,
        maintainAspectRatio: false,
        scales: { x, y },
        plugins: { legend, ...plugins },
      };
      drawn.update();
    },
  };
}

/** @type {(label: string, data: object[], shade: string) => object} */
export const line = (label, data, shade) => ({
  label,
  data,
  showLine: true,
  borderColor: shade,
  backgroundColor: shade,
  borderWidth: 2,
  pointRadius: 0,
  pointHitRadius: 6,
});

/**
 * The samples of the last two minutes. It outlives the views, whose charts listen to it.
 * @template Sample
 */
export class Past extends EventTarget {
  /** @type {{ when: number, sample?: Sample }[]} */
  moments = [];

  /** @param {Sample} sample */
  add(sample) {
    const now = performance.now();
    this.moments = this.moments.filter(({ when }) => now - when < HISTORY_MS);
    if (now - (this.moments.at(-1)?.when ?? now) > GAP_MS) this.moments.push({ when: now });
    this.moments.push({ when: now, sample });
    this.dispatchEvent(new Event("sample"));
  }
}

/**
 * Draws `past` until `signal` aborts. `seriesOf` picks a sample's values, by the names of their lines.
 * @type {<Sample>(label: string, signal: AbortSignal, past: Past<Sample>, format: (value: number) => string,
 *   seriesOf: (sample: Sample) => [string, number | null | undefined][], axis?: object) => Element}
 */
export function timeChart(label, signal, past, format, seriesOf, axis = {}) {
  const { element, draw } = chart(label, signal);
  function show() {
    const now = performance.now();
    const history = past.moments.map(({ when, sample }) => ({
      x: (when - now) / 1000,
      values: new Map(sample ? seriesOf(sample) : []),
    }));
    const points = (/** @type {string} */ name) => history.map(({ x, values }) => ({ x, y: values.get(name) ?? null }));
    const ago = (/** @type {number} */ x) => (x === 0 ? "now" : `${-Math.round(x)} s ago`);
    const span = Math.min(HISTORY_MS / 1000, 30 * (1 + Math.floor(-(history[0]?.x ?? 0) / 30)));
    draw(
      [...(history.at(-1)?.values.keys() ?? [])].map((name, i) =>
        line(name, points(name), colour(`series-${name === "failed" ? 2 : i}`)),
      ),
      { min: -span, max: 0, grid: { display: false }, ticks: { stepSize: span / 3, callback: ago } },
      { min: 0, ticks: { maxTicksLimit: 5, callback: (/** @type {number} */ y) => format(y) }, ...axis },
      { tooltip: { callbacks: { label: (/** @type {{ parsed: { y: number } }} */ at) => format(at.parsed.y) } } },
    );
  }
  past.addEventListener("sample", show, { signal });
  queueMicrotask(show); // by then it is on the page
  return element;
}
