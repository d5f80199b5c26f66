import { readFile, stat } from "node:fs/promises";
import { isUtf8 } from "node:buffer";
import { join } from "node:path";
import type { Bytes } from "../api/codec.ts";

const MAX_SECRET_BYTES = 64 << 10;
const MIN_LINE_BYTES = 6;
// Escaped line ends count too, because a JSON key file holds a whole PEM key in one string.
const LINE_END = /[\r\n]|\\[rn]/;
// These lines reveal nothing: punctuation, PEM's armour, or a heading of YAML, JSON or INI.
const TRIVIAL_LINES = [
  /^[^0-9A-Za-z\u0080-\uffff]*$/,
  /^-----(BEGIN|END) [^-]*-----$/,
  /^["[]*[A-Za-z_ -]*(:|": [{[])$/,
  /^\[["[]*[A-Za-z_ -]*\]$/,
];

/** Returns the content of the file `name`, without a final line end. */
export async function readSecret(directory: string | undefined, name: string): Promise<string> {
  if (!/^[A-Za-z_]\w{0,127}$/.test(name)) {
    throw new Error(
      `"${name.slice(0, 80)}" is not a valid name of a secret; use up to 128 ` +
        "letters, digits and _, and no digit first",
    );
  }
  if (!directory)
    throw new Error(`the task needs the secret ${name}; give the worker a secretsDir`);
  const path = join(directory, name),
    status = await stat(path).catch(() => undefined);
  if (!status?.isFile()) {
    // Opening a pipe could block.
    throw new Error(`the secret ${name} is missing; create the file ${path}`);
  }
  const content = status.size <= MAX_SECRET_BYTES ? await readFile(path) : undefined;
  if (!content || !isUtf8(content) || content.includes(0)) {
    throw new Error(
      `the secret ${path} must be UTF-8 text of at most ${MAX_SECRET_BYTES} bytes, ` +
        "without a zero byte",
    );
  }
  return content.toString().replace(/\r?\n$/, "");
}

/** A secret is hidden as it is, trimmed, with single spaces as `echo` prints it, and by lines. */
function formsOf(secret: string): string[] {
  const trimmed = secret.replace(/^[ \t-\r]+|[ \t-\r]+$/g, "");
  const lines = secret
    .split(LINE_END)
    .map((line) => line.replace(/^[ \t,]+|[ \t,]+$/g, ""))
    .filter(
      (line) =>
        Buffer.byteLength(line) >= MIN_LINE_BYTES &&
        !TRIVIAL_LINES.some((pattern) => pattern.test(line)),
    );
  return [secret, trimmed, trimmed.replace(/[ \t\n]+/g, " "), ...lines];
}

/**
 * Replaces each run of bytes that belong to occurrences of secrets by ***. The output does not
 * depend on where the chunks of its input end.
 */
export class Mask {
  readonly #secrets: string[];
  readonly #values: string[]; // These and #held have one character for each byte.
  #held = ""; // The next chunk could make these bytes a value.
  #hidden = 0; // The number of further bytes of a secret that has begun.
  #isInRun = false; // The previous byte was hidden.

  constructor(secrets: string[]) {
    this.#secrets = secrets;
    this.#values = [...new Set(secrets.flatMap(formsOf))]
      .filter(Boolean)
      .map((form) => Buffer.from(form).toString("latin1"));
  }

  /** Masks a whole value, and leaves the stream of `feed` alone. */
  apply(data: Bytes): Buffer {
    return new Mask(this.#secrets).feed(Buffer.from(data), true);
  }

  changes(data: Bytes): boolean {
    return !this.apply(data).equals(Buffer.from(data));
  }

  feed(chunk: Buffer, isLast: boolean): Buffer {
    const text = this.#held + chunk.toString("latin1");
    let masked = "",
      at = 0;
    for (; at < text.length; at++) {
      if (
        !isLast &&
        this.#values.some(
          (value) => text.length - at < value.length && value.startsWith(text.slice(at)),
        )
      )
        break;
      for (const value of this.#values) {
        if (value.length > this.#hidden && text.startsWith(value, at)) this.#hidden = value.length;
      }
      if (this.#hidden === 0) masked += text[at];
      else if (!this.#isInRun) masked += "***";
      this.#isInRun = this.#hidden > 0;
      if (this.#isInRun) this.#hidden--;
    }
    this.#held = text.slice(at);
    return Buffer.from(masked, "latin1");
  }
}
