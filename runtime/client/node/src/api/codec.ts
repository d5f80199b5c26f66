/** A field of bytes in a request. A string is sent as UTF-8. */
export type Bytes = string | Uint8Array;

/** The fields of a result that JSON cannot express. A function gives the shape of a struct. */
export interface Shape {
  readonly [field: string]: "bytes" | "uint" | "float" | (() => Shape);
}

type Fields = Record<string, unknown>;

function hasBinary(value: unknown): boolean {
  return value instanceof Uint8Array || (Array.isArray(value) && value.some(hasBinary));
}

function base64(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(base64);
  return (value instanceof Uint8Array ? value : Buffer.from(value as string)).toBase64();
}

function toWire(value: unknown): unknown {
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value))) {
    return String(value);
  }
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(toWire);
  const fields: Fields = {};
  for (const name in value) {
    const field = (value as Fields)[name];
    if (field === undefined) continue;
    if (hasBinary(field)) fields[`${name}_base64`] = base64(field);
    else fields[name] = toWire(field);
  }
  return fields;
}

/** Encodes a request: a bigint is a decimal string, and the bytes of NAME are in NAME_base64. */
export function encode(params: object): Buffer {
  return Buffer.from(JSON.stringify(toWire(params)));
}

function fromWire(value: unknown, kind: Shape[string], isBase64: boolean): unknown {
  if (value === null) return null;
  if (Array.isArray(value)) return value.map((each) => fromWire(each, kind, isBase64));
  if (kind === "bytes") return Buffer.from(value as string, isBase64 ? "base64" : "utf8");
  if (kind === "uint") return BigInt(value as string);
  return kind === "float" ? Number(value) : decode(value as Fields, kind());
}

/** Converts the fields of a parsed result in place. */
export function decode(fields: Fields, shape: Shape): unknown {
  for (const name in shape) {
    const kind = shape[name],
      isBase64 = kind === "bytes" && `${name}_base64` in fields;
    const value = fields[isBase64 ? `${name}_base64` : name];
    if (isBase64) Reflect.deleteProperty(fields, `${name}_base64`);
    if (value !== undefined) fields[name] = fromWire(value, kind, isBase64);
    else if (kind === "bytes") fields[name] = Buffer.alloc(0);
  }
  return fields;
}

/** Matches all JSON that has an integer beyond 2^53, and little else. */
export const LARGE_INTEGER = /(?:^|[:,[\s])-?\d{16}/;

/** An integer that a `number` would round becomes a `bigint`. */
export function parse(body: Buffer): Fields {
  const text = body.toString();
  if (!LARGE_INTEGER.test(text)) return JSON.parse(text) as Fields;
  return JSON.parse(text, (_, value: unknown, { source = "" }: { source?: string } = {}) =>
    /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value,
  ) as Fields;
}
