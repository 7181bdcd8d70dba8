// Shows keys and values so that no character hides. A key is a string with one character for each byte.
import { h } from "./dom.js";

// Deeper JSON is not indented further, or its text could grow with the square of its size.
const INDENT_MAX = 16;
const UNSEEN = /( +|\n|(?:(?![ \n])[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}])+)/u;
const ESCAPES = new Map(Object.entries({ "\n": "\\n", "\r": "\\r", "\t": "\\t" }));

const hex = (/** @type {string} */ character) => (character.codePointAt(0) ?? 0).toString(16).padStart(2, "0");
const escaped = (/** @type {string} */ character) =>
  ESCAPES.get(character) ?? (character < "\x80" ? `\\x${hex(character)}` : `\\u{${hex(character)}}`);
/** @type {(label: string, text?: string) => Element} */
const mark = (label, text) => h("span", { class: "escape", "data-label": label }, text);

/**
 * The style sheet draws the marks, so they are not copied with the text. A "value" leaves single spaces between words
 * unmarked, and "json" also its layout.
 * @type {(text: string, kind: "key" | "value" | "json") => Content}
 */
export function visible(text, kind) {
  const pieces = text.split(UNSEEN).flatMap((part, i, parts) => {
    const isLayout = part === "\n" || (!parts[i - 1] && parts[i - 2] === "\n");
    const partsWords = part === " " && parts[i - 1] && parts[i + 1];
    if (i % 2 === 0 || (kind === "json" && isLayout) || (kind !== "key" && partsWords)) return part;
    if (part.startsWith(" ")) return h("span", { class: "space" }, part);
    return part === "\n" ? [mark(escaped(part)), part] : mark([...part].map(escaped).join(""), part);
  });
  // A text node for each piece of a large value would freeze the page.
  /** @type {(string | Element)[]} */
  const joined = [];
  for (const piece of pieces)
    joined.push(typeof piece === "string" && typeof joined.at(-1) === "string" ? joined.pop() + piece : piece);
  return joined;
}

/** @type {(key: string) => string} */
export const pathOfKey = (key) => key.replace(/[^\w.~:/-]/g, (byte) => `%${hex(byte)}`);
/** @type {(path: string) => string} */
export const keyOfPath = (path) =>
  path.replace(/%([0-9a-f]{2})/gi, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)));

/** @type {(key: string) => Content} */
export function visibleKey(key) {
  try {
    return visible(decodeURIComponent(pathOfKey(key)), "key");
  } catch {
    return key.split(/([\x80-\xff])/).map((part, i) => (i % 2 ? mark(`\\x${hex(part)}`) : visible(part, "key")));
  }
}

/** @type {(keyspace: string, key: string) => string} */
export const keyAddress = (keyspace, key) => `#/keys/${keyspace}/${pathOfKey(key)}`;
/** @type {(keyspace: string, key: string, href?: string) => Element} */
export const keyLink = (keyspace, key, href = keyAddress(keyspace, key)) =>
  h("a", { class: "key clipped", href }, key ? visibleKey(key) : mark("empty"));

/**
 * Returns "" unless the value is a JSON object or array. Only the space between tokens changes: parsing and printing
 * would round big numbers, and drop or reorder names.
 * @type {(value: Value) => string}
 */
export function formattedJson({ text, cut_json }) {
  try {
    if (!cut_json) JSON.parse(text);
  } catch {
    return "";
  }
  if (!/^[ \t\r\n]*[[{]/.test(text)) return "";
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, INDENT_MAX))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"?|[[{]\s*[\]}]|[[\]{},:]|\s+/g, (token) => {
    if (token.startsWith('"')) return token;
    depth += Number(token === "[" || token === "{") - Number(token === "]" || token === "}");
    if (token === "]" || token === "}") return newLine() + token;
    if (token === "[" || token === "{" || token === ",") return token + newLine();
    return token === ":" ? ": " : token.replace(/\s/g, "");
  });
}
