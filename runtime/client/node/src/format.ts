import type { Bytes } from "./api/codec.ts";

/** How values travel: as JSON, as a `string` in UTF-8, or as a `Uint8Array`. */
export type Format = "json" | "text" | "bytes";

export interface HandleOptions {
  /** By default "json". */
  format?: Format;
  /** The recipe's name in the deployment file. By default, the server finds it. */
  component?: string;
}

export interface SignalOptions {
  signal?: AbortSignal;
}

/** `undefined` is empty. */
export function encodeValue(value: unknown, format: Format): Bytes {
  if (value === undefined) return "";
  if (format === "json") {
    if (value instanceof Uint8Array) throw new TypeError('a Uint8Array needs the format "bytes"');
    const text = JSON.stringify(value) as string | undefined;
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
  return bytes.length === 0 ? undefined : JSON.parse(bytes.toString());
}
