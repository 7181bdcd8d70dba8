// Keys and values as text. Decoding replaces bytes that are not UTF-8, so text that was written back would destroy them.
import { isUtf8 } from "node:buffer";
import { inspect } from "node:util";

const ADVICE = {
  key: "is not UTF-8 text; keyBuffer has its bytes",
  value: "has a value that is not UTF-8 text; getBuffer and a result's valueBuffer have its bytes",
  siblings: "has a sibling that is not UTF-8 text; siblingBuffers has its bytes",
  currentValue: "has a value that is not UTF-8 text; currentValueBuffer has its bytes",
};

function notText(name: keyof typeof ADVICE, key?: Buffer): TypeError {
  const which = key ? ` ${inspect(isUtf8(key) ? key.toString() : key)}` : "";
  return new TypeError(`the key${which} ${ADVICE[name]}`);
}

export function textOf(key: Buffer, value: Buffer | null): string | null {
  if (value && !isUtf8(value)) throw notText("value", key);
  return value?.toString() ?? null;
}

/** If the bytes are not text, reading the property throws. So a program that uses only the bytes is not disturbed. */
export function setText(target: object, name: keyof typeof ADVICE, bytes: Buffer | Buffer[], key?: Buffer): void {
  if (Array.isArray(bytes) ? bytes.every((each) => isUtf8(each)) : isUtf8(bytes)) {
    (target as Record<string, unknown>)[name] = Array.isArray(bytes) ? bytes.map(String) : bytes.toString();
    return;
  }
  const get = (): never => {
    throw notText(name, key);
  };
  // A copy of a result must not lose the property in silence, but logging an error must not throw another.
  Object.defineProperty(target, name, { get, enumerable: !(target instanceof Error) });
}
