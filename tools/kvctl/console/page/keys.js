// The key browser of native keyspaces.
import { call } from "./api.js";
import { browser, pager, record, valueBlock } from "./browser.js";
import { badge, h, table } from "./dom.js";
import { servesRedis } from "./redis.js";
import { sizeLine } from "./sizes.js";
import { keyAddress, keyLink, keyOfPath, visible } from "./text.js";

/** @type {(keyspace: string, key: string) => Promise<Shown>} */
async function read(keyspace, key) {
  const { version, ttl, receipt, values } = await call("get", { keyspace, key_b64: btoa(key) });
  return {
    facts: [
      ["Version", h("code", {}, version)],
      ["Expires in", ttl],
      ["Receipt", receipt],
    ],
    content: values.map((value, i) =>
      valueBlock(value, values.length > 1 ? `Sibling ${i + 1} of ${values.length}` : "Value"),
    ),
  };
}

/** @type {(name: string, signal: AbortSignal) => View} */
export function keys(keyspace, signal) {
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
  const list = pager("Prefix", async (prefix, page_token) => {
    const { entries, next_page_token, receipt } = await call("scan", { keyspace, prefix, page_token });
    const content = table(["Key", "Value", ">Size", "Expires in"], entries.map(row), "No key is here.");
    return { content, next: next_page_token, remark: receipt };
  });
  list.restart();
  return {
    ...browser(keyspace, sizeLine(keyspace, signal), list, (path) => {
      const key = keyOfPath(path);
      return key ? record(key, keyAddress(keyspace, key), read(keyspace, key)) : null;
    }),
    update({ keyspaces }) {
      if (keyspaces.some((each) => each.name === keyspace && servesRedis(each.routing)))
        location.replace(`#/redis/${keyspace}`);
    },
  };
}
