// Types do not check plain JavaScript, nor the further fields of an object in a variable.

const KINDS = {
  "a string": (value: unknown) => typeof value === "string",
  "a number": (value: unknown) => typeof value === "number",
  "a bigint": (value: unknown) => typeof value === "bigint",
  "true or false": (value: unknown) => typeof value === "boolean",
  "a function": (value: unknown) => typeof value === "function",
  "an array": Array.isArray,
  "an object": isObject,
  "a Date": (value: unknown) => value instanceof Date,
  "an AbortSignal": (value: unknown) => value instanceof AbortSignal,
  /** The option's user or the server checks the value. */
  any: () => true,
};

/** A key of `KINDS`, or the possible values. */
type Kind = keyof typeof KINDS | readonly string[];
export type Kinds<T> = Readonly<Record<keyof T, Kind>>;

export const SIGNAL = { signal: "an AbortSignal" } as const;

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Refuses an option that would have no effect. The errors omit values, which may be secret. */
export function checkOptions<T>(subject: string, options: T, kinds: Kinds<NoInfer<T>>): void {
  const expected = () => Object.keys(kinds).join(", ");
  if (!isObject(options) || options instanceof AbortSignal) {
    throw new TypeError(`${subject} takes an object with the options ${expected()}`);
  }
  for (const name in options) {
    if (!Object.hasOwn(kinds, name)) {
      throw new TypeError(`${subject} has no option "${name}"; expected one of ${expected()}`);
    }
    const kind: Kind = kinds[name],
      value: unknown = options[name];
    if (value === undefined || value === null) continue;
    if (typeof kind === "string" ? KINDS[kind](value) : kind.includes(value as string)) continue;
    throw new TypeError(
      `the option ${name} of ${subject} must be ` +
        (typeof kind === "string" ? kind : `one of ${kind.join(", ")}`),
    );
  }
}

/** Otherwise every delivery would fail, and use up an attempt. */
export function checkHandler(signature: string, handler: unknown): void {
  if (typeof handler !== "function") {
    throw new TypeError(`the handler is not a function; call ${signature}`);
  }
}
