import { type Bytes, LARGE_INTEGER, parse } from "./api/codec.ts";
import type { Kinds } from "./core/checks.ts";

/** How values travel: as JSON, as a `string` in UTF-8, or as a `Uint8Array`. */
export type Format = "json" | "text" | "bytes";

export interface HandleOptions {
  /** By default "json". */
  format?: Format;
  /** The recipe's name in the deployment file. By default, the server finds it. */
  component?: string;
}

export const HANDLE_OPTIONS: Kinds<HandleOptions> = {
  format: ["json", "text", "bytes"],
  component: "a string",
};

export interface SignalOptions {
  signal?: AbortSignal;
}

const json = JSON as JSON & { rawJSON(text: string): unknown };

/** `parse` makes a large integer a `bigint`, so a `number` of that size gets an exponent. */
function exactly(_: string, value: unknown): unknown {
  if (typeof value === "bigint") return json.rawJSON(String(value));
  const isLarge = Number.isInteger(value) && !Number.isSafeInteger(value);
  return isLarge ? json.rawJSON((value as number).toExponential()) : value;
}

/** A replacer is slow, so only a value that needs one gets it. */
function stringify(value: unknown): string | undefined {
  try {
    const text = JSON.stringify(value);
    if (!LARGE_INTEGER.test(text)) return text;
  } catch {
    /* The value has a bigint, or the next call throws too. */
  }
  return JSON.stringify(value, exactly);
}

/** `undefined` is empty. */
export function encodeValue(value: unknown, format: Format): Bytes {
  if (value === undefined) return "";
  if (format === "json") {
    if (value instanceof Uint8Array) throw new TypeError('a Uint8Array needs the format "bytes"');
    const text = stringify(value);
    if (text === undefined) throw new TypeError(`JSON cannot express a ${typeof value}`);
    return text;
  }
  if (typeof value === "string") return value.toWellFormed();
  if (value instanceof Uint8Array) return value;
  throw new TypeError(`the format "${format}" needs a string or a Uint8Array, not ${typeof value}`);
}

/** Throws a SyntaxError for invalid JSON. */
export function decodeValue(bytes: Buffer, format: Format): unknown {
  if (format === "bytes") return bytes;
  if (format === "text") return bytes.toString();
  return bytes.length === 0 ? undefined : parse(bytes);
}
