// Chooses the view by the URL's fragment, and keeps it up to date.
import { call, messageOf, repeat } from "./api.js";
import { badge, h, patch, prose } from "./dom.js";
import { keys } from "./keys.js";
import { keyspace } from "./keyspace.js";
import { lab, pastLab } from "./lab.js";
import { node } from "./node.js";
import { overview, pastLoad } from "./overview.js";
import { redis } from "./redis.js";

const CLUSTER_PAUSE_MS = 1500;
const VIEWS = new Map(Object.entries({ keyspace, keys, lab, node, redis }));

const [header, trouble, main] = /** @type {[HTMLElement, HTMLElement, HTMLElement]} */ (
  ["header", "#trouble", "main"].map((name) => document.querySelector(name))
);
let shown = new AbortController();
/** @type {Cluster | undefined} */
let last;
/** @type {{ place: string, view: View } | undefined} */
let current;

/** @type {(path: string, isCurrent: boolean) => Content} */
function head(path, isCurrent) {
  const tab = (/** @type {string} */ to, /** @type {string} */ text) =>
    h("a", { href: `#/${to}`, "aria-current": to === path && "page" }, text);
  return [
    h("span", { class: "brand" }, h("img", { src: "icon.svg", alt: "" }), "Quorate"),
    h("nav", {}, tab("", "Overview"), last?.has_lab && tab("lab", "Lab")),
    h("small", {}, last && `cluster ${last.cluster_id.slice(0, 8)}`),
    last && h("span", { id: "health" }, isCurrent ? badge(last.headline, last.health) : badge("health unknown")),
  ];
}

function navigate() {
  // The token leaves the address bar, from where it could be bookmarked or shown to others.
  const [, token, first] = location.hash.match(/^#token=(\w+)(\/.*)?/) ?? [];
  if (token) {
    sessionStorage.setItem("token", token);
    history.replaceState(null, "", `#${first ?? "/"}`);
  }
  const [, path = "", name = ""] = location.hash.split("/");
  if (token || current?.place !== `${path}/${name}`) show(path, name);
  current?.view.open?.(location.hash.split("/").slice(3).join("/"));
}

/** @type {(path: string, name: string) => void} */
function show(path, name) {
  shown.abort();
  shown = new AbortController();
  const { signal } = shown;
  const view = (VIEWS.get(path) ?? overview)(name, signal, () => refresh());
  main.replaceChildren(h("div", { class: "stack" }, view.content));
  if (current) main.focus({ preventScroll: true });
  scrollTo(0, 0);
  current = { place: `${path}/${name}`, view };
  document.title = `${view.title} · Quorate`;
  patch(header, head(path, !main.classList.contains("outdated")));
  const refresh = repeat(CLUSTER_PAUSE_MS, signal, async () => {
    let failure = "";
    let isCurrent = false;
    try {
      last = await call("cluster", view.request?.());
      isCurrent = true;
      pastLoad.add({ totals: last.totals, nodes: new Map(last.nodes.map((each) => [each.id, each])) });
      if (last.lab) pastLab.add(last.lab);
      if (!signal.aborted) view.update?.(last);
    } catch (error) {
      failure = messageOf(error);
    }
    if (signal.aborted) return;
    patch(header, head(path, isCurrent));
    const silent = last?.load.silent.join(", ");
    const partial = silent && `Rates, latencies and hot keys leave out node ${silent}, which does not report its load.`;
    patch(trouble, failure ? [h("strong", {}, "This page is out of date: "), prose(failure)] : partial);
    main.classList.toggle("outdated", failure !== "");
  });
}

addEventListener("hashchange", navigate);
navigate();

// Links have no token, so a new tab asks the open ones. Only pages of this address and port hear the channel.
const tabs = new BroadcastChannel("token");
tabs.onmessage = (/** @type {MessageEvent<string>} */ { data }) => {
  const token = sessionStorage.getItem("token");
  if (!data && token && !main.classList.contains("outdated")) tabs.postMessage(token);
  if (data && !token) location.replace(`#token=${data}${location.hash.slice(1)}`);
};
if (!sessionStorage.getItem("token")) tabs.postMessage("");
