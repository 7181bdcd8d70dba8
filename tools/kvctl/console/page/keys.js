// The key browser. It only reads, and only when asked.
import { call, messageOf } from "./api.js";
import { badge, button, card, factList, h, link, note, patch, prose, table, valueIn } from "./dom.js";
import { sizeLine } from "./sizes.js";
import { formattedJson, keyAddress, keyLink, keyOfPath, visible, visibleKey } from "./text.js";

/** @type {(value: Value, title: string) => Content} */
function valueBlock(value, title) {
  const json = formattedJson(value);
  const block = h("pre", { tabindex: 0 });
  let isFormatted = false;
  const toggle = button("Format JSON", () => format(!isFormatted));
  function format(/** @type {boolean} */ on) {
    isFormatted = on;
    toggle.setAttribute("aria-pressed", String(on));
    block.replaceChildren(h("code", {}, on ? visible(json, "json") : visible(value.text, "value")));
  }
  format(json !== "");
  const remarks = [value.size, value.binary && ", not text", value.cut && "; only the beginning is shown"];
  return [h("h3", {}, title, h("small", {}, remarks), json && toggle), block];
}

/** @type {(error: unknown) => Element} */
const failure = (error) => h("p", { class: "error" }, prose(messageOf(error)));

/** @type {(keyspace: string, key: string) => Promise<Content>} */
async function record(keyspace, key) {
  /** @type {[string, Content]} */
  const named = ["Key", h("code", {}, visibleKey(key))];
  try {
    const { version, ttl, receipt, values } = await call("get", { keyspace, key_b64: btoa(key) });
    const href = location.origin + location.pathname + keyAddress(keyspace, key);
    return [
      factList([
        named,
        ["Link", h("a", { href, class: "clipped" }, href)],
        ["Version", h("code", {}, version)],
        ["Expires in", ttl],
        ["Receipt", receipt],
      ]),
      values.map((value, i) => valueBlock(value, values.length > 1 ? `Sibling ${i + 1} of ${values.length}` : "Value")),
    ];
  } catch (error) {
    return [factList([named]), failure(error)];
  }
}

/** @type {(name: string, signal: AbortSignal) => View} */
export function keys(keyspace, signal) {
  // A link to the key that is shown changes no address, but should read it again.
  const onclick = (/** @type {Event} */ { target }) => {
    if (target instanceof Element && target.closest("a")?.hash === location.hash)
      dispatchEvent(new Event("hashchange"));
  };
  const [list, one] = [h("div", { onclick }), h("div", { "aria-live": "polite" })];
  const prefix = h("input", { type: "search", placeholder: "Prefix", "aria-label": "Prefix of the keys" });
  // A slow answer must not replace that of a later request.
  const latest = new Map();
  /** @type {(target: Element, coming: Promise<Content>) => Promise<void>} */
  async function show(target, coming) {
    latest.set(target, coming);
    const content = await coming.catch(failure);
    if (latest.get(target) !== coming) return;
    if (target === one) one.replaceChildren(); // its buttons hold on to their own elements
    patch(target, content);
  }

  /** @type {(entry: Entry) => Content[]} */
  const row = ({ key_b64, ttl, values }) => [
    keyLink(keyspace, atob(key_b64)),
    [
      values.length > 1 && badge(`${values.length} siblings`, "degraded"),
      h("code", { class: "clipped" }, visible(values[0]?.text ?? "", "value")),
    ],
    values[0]?.size,
    ttl,
  ];

  /** @type {(wanted: string, tokens: string[]) => Promise<Content>} */
  async function page(wanted, tokens) {
    const { entries, next_page_token, receipt } = await call("scan", {
      keyspace,
      prefix: wanted,
      page_token: tokens.at(-1) ?? "",
    });
    return [
      table(["Key", "Value", ">Size", "Expires in"], entries.map(row), "No key is here."),
      h(
        "div",
        { class: "actions" },
        next_page_token && button("Next page", () => show(list, page(wanted, [...tokens, next_page_token]))),
        tokens.length > 0 && button("Previous page", () => show(list, page(wanted, tokens.slice(0, -1)))),
        note(`Page ${tokens.length + 1}, ${receipt}`),
      ),
    ];
  }

  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    show(list, page(valueIn(prefix), []));
  };
  show(list, page("", []));
  return {
    title: keyspace,
    content: [
      h("div", {}, h("h1", {}, link("keyspace", keyspace), "keys"), sizeLine(keyspace, signal)),
      h(
        "div",
        { class: "columns browser" },
        card(["Keys", h("form", { class: "actions", onsubmit }, prefix, h("button", {}, "List"))], list),
        card("Record", one),
      ),
    ],
    async open(path) {
      await show(one, path ? record(keyspace, keyOfPath(path)) : Promise.resolve(note("Choose a key to read it.")));
      if (path) one.scrollIntoView({ block: "nearest" });
    },
  };
}
