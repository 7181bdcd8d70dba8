// Builds and updates elements. Text only ever becomes text nodes, so no key or value can be markup.

const SVG_TAGS = new Set(["svg", "g", "path", "circle", "line", "text", "title"]);

/** @type {(content: Content) => Node[]} */
function nodesOf(content) {
  if (Array.isArray(content)) return content.flatMap(nodesOf);
  if (content instanceof Node) return [content];
  return content || content === 0 ? [document.createTextNode(String(content))] : [];
}

/**
 * Attributes that are false are left out, and functions are event handlers.
 * @param {string} tag
 * @param {Record<string, string | number | boolean | ((event: Event) => void)>} attributes
 * @param {Content[]} content
 */
export function h(tag, attributes = {}, ...content) {
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") Object.assign(element, { [name]: value });
    else if (value !== false) element.setAttribute(name, value === true ? "" : String(value));
  }
  for (const node of nodesOf(content)) element.append(node);
  return element;
}

/**
 * Gives `parent` this content, and keeps the elements that it can: a refresh must not take away the keyboard's focus.
 * @type {(parent: Element, content: Content) => void}
 */
export function patch(parent, content) {
  const wanted = nodesOf(content);
  wanted.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (old?.nodeName !== node.nodeName) {
      old ? old.replaceWith(node) : parent.append(node);
    } else if (old instanceof Element && node instanceof Element) {
      for (const name of old.getAttributeNames()) if (!node.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of node.attributes) {
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
      }
      Reflect.set(old, "onclick", Reflect.get(node, "onclick"));
      patch(old, [...node.childNodes]);
    } else if (old.nodeValue !== node.nodeValue) {
      old.nodeValue = node.nodeValue;
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
}

/** @type {(field: Element | null) => string} */
export const valueIn = (field) =>
  field instanceof HTMLInputElement || field instanceof HTMLSelectElement ? field.value : "";

/** @type {(title: Content, ...content: Content[]) => Element} */
export const card = (title, ...content) => h("section", { class: "card" }, h("h2", {}, title), content);
/** @type {(text: Content) => Element} */
export const note = (text) => h("p", { class: "note" }, text);
/** @type {(text: Content, kind?: string) => Element} */
export const badge = (text, kind = "") => h("span", { class: `badge ${kind}` }, text);
/** @type {(text: Content, onclick: () => void) => Element} */
export const button = (text, onclick) => h("button", { type: "button", onclick }, text);
/** @type {(view: string, name: string | number, text?: Content) => Element} */
export const link = (view, name, text = name) => h("a", { href: `#/${view}/${name}` }, text);
/**
 * The messages of nodes and of kvctl put commands between backticks.
 * @type {(message: string) => Content}
 */
export const prose = (message) => message.split(/`([^`]+)`/).map((part, i) => (i % 2 ? h("code", {}, part) : part));
/** @type {(facts: [string, Content][]) => Element} */
export const factList = (facts) =>
  h(
    "dl",
    {},
    facts.map(([name, value]) => value && [h("dt", {}, name), h("dd", {}, value)]),
  );

/**
 * A column whose name begins with ">" holds numbers. `empty` is shown in place of a table without rows.
 * @type {(columns: string[], rows: Content[][], empty?: string) => Element}
 */
export function table(columns, rows, empty = "") {
  const kind = (/** @type {number} */ i) => ({ class: (columns[i] ?? "").startsWith(">") && "number" });
  const head = columns.map((name, i) => h("th", { scope: "col", ...kind(i) }, name.replace(/^>/, "")));
  const body = rows.map((row) =>
    h(
      "tr",
      {},
      row.map((cell, i) => h("td", kind(i), cell)),
    ),
  );
  if (rows.length === 0) return note(empty);
  return h("div", { class: "scroll" }, h("table", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, body)));
}

/** @type {(value: number | null | undefined, digits?: number) => string} */
export const number = (value, digits = 2) =>
  value == null
    ? "–"
    : value.toLocaleString(
        "en",
        value < 10 ** digits ? { maximumSignificantDigits: digits } : { maximumFractionDigits: 0 },
      );
/** @type {(ms: number | null | undefined, otherwise?: string) => string} */
export const time = (ms, otherwise = "–") =>
  ms == null ? otherwise : ms < 1000 ? `${number(ms)} ms` : `${number(ms / 1000)} s`;
/** @type {(count: number, noun: string) => string} */
export const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
/** @type {(fraction: number) => string} */
export const percent = (fraction) => `${number(100 * fraction, 3)} %`;
/** @type {(count: number) => string} */
export function bytes(count) {
  const power = Math.floor(Math.log2(Math.max(count, 1)) / 10);
  return `${number(count / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}
