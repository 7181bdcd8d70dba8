// What the key browsers of native and of Redis keyspaces share. They only read, and only when asked.
import { messageOf } from "./api.js";
import { button, card, factList, h, link, note, patch, prose, valueIn } from "./dom.js";
import { formattedJson, visible, visibleKey } from "./text.js";

/** @type {(value: Value, title: string) => Content} */
export function valueBlock(value, title) {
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

/**
 * Returns a function that draws what is coming. A slow answer does not replace that of a later request.
 * @type {(draw: (content: Content) => void) => (coming: Promise<Content>) => Promise<void>}
 */
function latestOnly(draw) {
  let requests = 0;
  return async (coming) => {
    const own = ++requests;
    const content = await coming.catch(failure);
    if (own === requests) draw(content);
  };
}

/**
 * A list in pages, and a form with its filter. `restart` shows the first page.
 * @type {(hint: string, read: (filter: string, token: string) => Promise<Page>) => Pager}
 */
export function pager(hint, read) {
  const element = h("div");
  const show = latestOnly((content) => patch(element, content));
  const input = h("input", { type: "search", placeholder: hint, "aria-label": hint });
  /** @type {(filter: string, tokens: string[]) => Promise<Content>} */
  async function page(filter, tokens) {
    const { content, next, remark } = await read(filter, tokens.at(-1) ?? "");
    return [
      content,
      h(
        "div",
        { class: "actions" },
        next && button("Next page", () => show(page(filter, [...tokens, next]))),
        tokens.length > 0 && button("Previous page", () => show(page(filter, tokens.slice(0, -1)))),
        note([`Page ${tokens.length + 1}`, remark && `, ${remark}`]),
      ),
    ];
  }
  const restart = () => show(page(valueIn(input), []));
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    restart();
  };
  return { element, restart, form: h("form", { class: "actions", onsubmit }, input, h("button", {}, "List")) };
}

/** @type {(key: string, address: string, coming: Promise<Shown>) => Promise<Content>} */
export async function record(key, address, coming) {
  /** @type {[string, Content]} */
  const named = ["Key", h("code", {}, visibleKey(key))];
  try {
    const { facts, content } = await coming;
    const href = location.origin + location.pathname + address;
    return [factList([named, ["Link", h("a", { href, class: "clipped" }, href)], ...facts]), content];
  } catch (error) {
    return [factList([named]), failure(error)];
  }
}

/**
 * `read` gets the end of the address, and returns null if that names no key.
 * @type {(keyspace: string, summary: Content, list: Pager, read: (path: string) => Promise<Content> | null) => View}
 */
export function browser(keyspace, summary, list, read) {
  // A link to the key that is shown changes no address, but should read it again.
  list.element.addEventListener("click", ({ target }) => {
    if (target instanceof Element && target.closest("a")?.hash === location.hash)
      dispatchEvent(new Event("hashchange"));
  });
  const one = h("div", { "aria-live": "polite" });
  const show = latestOnly((content) => {
    one.replaceChildren(); // its buttons hold on to their own elements
    patch(one, content);
  });
  return {
    title: keyspace,
    content: [
      h("div", {}, h("h1", {}, link("keyspace", keyspace), "keys"), summary),
      h("div", { class: "columns browser" }, card(["Keys", list.form], list.element), card("Record", one)),
    ],
    async open(path) {
      const coming = read(path);
      await show(coming ?? Promise.resolve(note("Choose a key to read it.")));
      if (coming) one.scrollIntoView({ block: "nearest" });
    },
  };
}
