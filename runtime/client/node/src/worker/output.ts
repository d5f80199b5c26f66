import { inspect } from "node:util";
import type { Bytes } from "../api/codec.ts";
import type { Report, TaskDetails } from "../api/tasks_gen.ts";
import { findCause, messageOf, Permanent, RetryLater } from "../errors.ts";
import type { Mask } from "./secrets.ts";

// The scheduler's limits. It applies lower ones to the items of some tasks.
const MAX_LOG_BYTES = 64 << 10;
const MAX_RESULT_BYTES = 64 << 10;
const MAX_ITEMS = 2000;
const MAX_ITEMS_BYTES = 3 << 20;
const MAX_ERROR_LENGTH = 250; // At most 1,000 bytes.

export type Outcome = Omit<Report, "name" | "attempt" | "fence">;

/** Returns an error whose class for the job's rules is `name`. */
export function classified(name: string, error: Error): Error {
  return Object.assign(error, { name });
}

export function tooLarge(excess: string): Error {
  return classified(
    "result-too-large",
    new Permanent(`${excess} are allowed, so store the data elsewhere and return its location`),
  );
}

/** Shortens a message for the server, which takes no lone surrogate. */
export function errorText(message: string): string {
  return message.slice(0, MAX_ERROR_LENGTH).toWellFormed();
}

/** Returns the most special name of an error that the job's rules have, or else its own. */
function classOf(error: unknown, ruled: readonly string[]): string {
  if (!(error instanceof Error)) return "Error";
  const names = error.name === "Error" ? [] : [error.name];
  for (let kind = Reflect.getPrototypeOf(error); kind; kind = Reflect.getPrototypeOf(kind)) {
    names.push(kind.constructor.name);
  }
  return names.find((name) => ruled.includes(name)) ?? names[0];
}

/** Everything that leaves one attempt, with its secrets masked. */
export class Output {
  mask?: Mask;
  /** The newest progress that is not sent yet. */
  progress?: Bytes;
  #unsent: Buffer[] = [];
  #unsentBytes = 0;
  #written = 0;

  get hasLog(): boolean {
    return this.#unsentBytes > 0;
  }

  masked(text: string): string {
    return this.mask?.apply(text).toString() ?? text;
  }

  /** Output that the log cannot hold replaces older output. */
  write(data: Bytes, isLast = false): void {
    if (data.length === 0 && !this.mask) return;
    const chunk = this.mask?.feed(Buffer.from(data), isLast) ?? Buffer.from(data);
    this.#unsent.push(chunk);
    this.#written += chunk.length;
    if ((this.#unsentBytes += chunk.length) > 2 * MAX_LOG_BYTES) {
      const { data } = this.takeLog();
      [this.#unsent, this.#unsentBytes] = [[data], data.length];
    }
  }

  takeLog(): { offset: bigint; data: Buffer } {
    const data = Buffer.concat(this.#unsent).subarray(-MAX_LOG_BYTES);
    [this.#unsent, this.#unsentBytes] = [[], 0];
    return { offset: BigInt(this.#written - data.length), data };
  }

  /** Its errors are permanent, because a retry would repeat the handler's effects. */
  success(result: Bytes, items: Bytes[], details: TaskDetails | undefined): Outcome {
    const { mask } = this,
      use = details?.result_use,
      size = Buffer.byteLength(result);
    const itemBytes = items.reduce((sum, item) => sum + Buffer.byteLength(item), 0);
    if (items.length > MAX_ITEMS || itemBytes > MAX_ITEMS_BYTES) {
      throw tooLarge(
        `the items number ${items.length} and have ${itemBytes} bytes; at most ` +
          `${MAX_ITEMS} with ${MAX_ITEMS_BYTES} bytes`,
      );
    }
    if (size > MAX_RESULT_BYTES) {
      if (use !== "none")
        throw tooLarge(`the result has ${size} bytes; at most ${MAX_RESULT_BYTES}`);
      result = "";
    }
    const hasMaskedItem = items.some((item) => mask?.changes(item));
    const isMasked = mask?.changes(result);
    if (hasMaskedItem || (isMasked && use === "whole")) {
      throw classified(
        "secret_in_output",
        new Permanent(
          `${hasMaskedItem ? "an item" : "the result"} contains the value of a secret, and other ` +
            "tasks would read *** in its place; leave the value out, or move it from " +
            "`secrets` to `env` if it is not secret",
        ),
      );
    }
    const outcome: Outcome = { state: "succeeded", output: result };
    if (items.length > 0) outcome.items = items;
    if (!isMasked) return outcome;
    const note = "masked a secret in the result";
    this.write(`\n[troupe: ${note}]\n`);
    return { ...outcome, output: mask?.apply(result), note };
  }

  failure(error: unknown, details: TaskDetails | undefined): Outcome {
    const retry = !findCause(error, Permanent),
      later = retry && findCause(error, RetryLater);
    // `inspect` would also print the error's fields, in which it may escape or cut a secret.
    const plain = error instanceof Error ? (error.stack ?? error.message) : messageOf(error);
    this.write(`${later ? later.message : this.mask ? plain : inspect(error)}\n`);
    return {
      state: "failed",
      retry,
      output: errorText(this.masked(messageOf(error))),
      error_class: this.masked(classOf(later || error, details?.error_classes ?? [])),
      retry_after_ms: later ? later.delayMs : undefined,
    };
  }
}
