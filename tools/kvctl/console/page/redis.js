// The key browser of Redis keyspaces. Its addresses are #/redis/KEYSPACE/DATABASE/KEY.
import { call } from "./api.js";
import { browser, pager, record, valueBlock } from "./browser.js";
import { badge, bytes, counted, h, patch, table, valueIn } from "./dom.js";
import { keyLink, keyOfPath, pathOfKey, visible } from "./text.js";

const DATABASES = 16;
const PREVIEW_LENGTH = 80;
// The columns that are not numbers hold users' bytes.
const KINDS = {
  hash: { title: "Fields", hint: "Pattern of fields", columns: ["Field", "Value"] },
  list: { title: "Elements", hint: "From index, such as -50", columns: [">Index", "Element"] },
  set: { title: "Members", hint: "Pattern of members", columns: ["Member"] },
  zset: { title: "Members", hint: "From rank, such as -50", columns: [">Rank", "Member", ">Score"] },
  stream: { title: "Entries", hint: "From id", columns: [">Id", "Field", "Value"] },
  groups: {
    title: "Consumer groups",
    hint: "",
    columns: ["Group", ">Consumers", ">Pending", ">Lag", ">Last delivered"],
  },
};

/** @type {(routing: string) => boolean} */
export const servesRedis = (routing) => routing === "redis" || routing === "redis-cluster";
/** @type {(entry: RedisEntry) => string} */
const sizeText = ({ type, size }) => (type === "string" ? bytes(size) : counted(size, "element"));
/** @type {(columns: string[], rows: Content[][], next: string) => Page} */
const pageOf = (columns, rows, next) => ({
  content: table(columns, rows, next ? "Nothing matches so far. The next page searches on." : "Nothing is here."),
  next,
});

/** @type {(place: object, kind: keyof typeof KINDS) => Content} */
function elements(place, kind) {
  const { title, hint, columns } = KINDS[kind];
  const opened = h("div");
  /** @type {(value: Value, i: number) => Content} */
  function cell(value, i) {
    const column = columns[i] ?? "";
    if (column.startsWith(">")) return value.text || "–";
    function onclick() {
      opened.replaceChildren();
      patch(opened, valueBlock(value, column));
      opened.scrollIntoView({ block: "nearest" });
    }
    const preview = visible(value.text.slice(0, PREVIEW_LENGTH), "value");
    return h("button", { type: "button", class: "key clipped", title: value.size, onclick }, preview);
  }
  const list = pager(hint, async (filter, page_token) => {
    opened.replaceChildren();
    const { rows, next_page_token } = await call("redis_rows", { ...place, kind, filter, page_token });
    const cells = rows.map((row) => row.map(cell));
    return pageOf(columns, cells, next_page_token);
  });
  list.restart();
  return h("div", { id: kind }, h("h3", {}, title, hint && list.form), list.element, opened);
}

/** @type {(place: object) => Promise<Shown>} */
async function read(place) {
  const entry = await call("redis_get", place);
  return {
    facts: [
      ["Type", entry.type],
      ["Size", sizeText(entry)],
      ["Expires in", entry.ttl],
    ],
    content: [
      entry.type === "stream" && elements(place, "groups"),
      entry.type === "string" ? entry.value && valueBlock(entry.value, "Value") : elements(place, entry.type),
    ],
  };
}

/** @type {(name: string) => View} */
export function redis(keyspace) {
  let database = -1;
  const address = (/** @type {string} */ key) => `#/redis/${keyspace}/${database}/${pathOfKey(key)}`;
  /** @type {(entry: RedisEntry) => Content[]} */
  function row(entry) {
    const key = atob(entry.key_b64);
    return [keyLink(keyspace, key, address(key)), badge(entry.type), sizeText(entry), entry.ttl];
  }
  const list = pager("Pattern, such as user:*", async (filter, page_token) => {
    const { entries, next_page_token } = await call("redis_scan", { keyspace, database, filter, page_token });
    return pageOf(["Key", "Type", ">Size", "Expires in"], entries.map(row), next_page_token);
  });
  const choice = h(
    "select",
    { "aria-label": "Database" },
    Array.from({ length: DATABASES }, (_, value) => h("option", { value }, `Database ${value}`)),
  );
  choice.addEventListener("change", () => location.assign(`#/redis/${keyspace}/${valueIn(choice)}`));
  list.form.prepend(choice);
  const view = browser(keyspace, null, list, (path) => {
    const [, digits = "0", rest] = path.match(/^(\d\d?)(?:\/(.*))?$/) ?? [];
    if (database !== Number(digits)) {
      database = Number(digits);
      Object.assign(choice, { value: database });
      list.restart();
    }
    if (rest === undefined) return null; // an empty name is a key too
    const key = keyOfPath(rest);
    return record(key, address(key), read({ keyspace, database, key_b64: btoa(key) }));
  });
  view.update = ({ keyspaces }) => {
    const hasOneDatabase = keyspaces.some(({ name, routing }) => name === keyspace && routing === "redis-cluster");
    choice.toggleAttribute("disabled", hasOneDatabase && database === 0);
  };
  return view;
}
