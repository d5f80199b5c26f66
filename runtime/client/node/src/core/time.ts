/** Milliseconds, or a number with a unit, such as "5m". */
export type Duration = number | `${number}${"ms" | "s" | "m" | "h" | "d"}`;

/** Any of these ends an operation. A list costs less than `AbortSignal.any`. */
export type Signals = readonly (AbortSignal | undefined)[];

/** Timers do not notice a suspension of the machine, so deadlines are checked this often. */
export const CHECK_MS = 250;

const UNITS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const MIN_JUMP_MS = 100;

/** Rounds up, so that nothing happens early, and no short time becomes "none". */
export function milliseconds(duration: Duration, option: string): number {
  const parts = typeof duration === "string" ? /^([\d.]+)(ms|s|m|h|d)$/.exec(duration) : null;
  const value = parts ? Number(parts[1]) * UNITS[parts[2]] : duration;
  if (typeof value !== "number" || !(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) {
    throw new RangeError(
      `${option} is ${duration}; pass milliseconds from 0, or a text such as ` +
        '"30s", with the unit ms, s, m, h or d',
    );
  }
  return Math.ceil(value);
}

export function optionalMs(duration: Duration | undefined, option: string): number | undefined {
  return duration === undefined ? undefined : milliseconds(duration, option);
}

export function positiveInteger(value: number, option: string): number {
  if (Number.isInteger(value) && value >= 1) return value;
  throw new RangeError(`${option} is ${value}; pass a whole number from 1`);
}

let wallLead = Date.now() - performance.now();
let suspended = 0;

/** A monotonic clock that includes suspensions of the machine, which only the wall clock shows. */
export function now(): number {
  const monotonic = performance.now();
  const lead = Date.now() - monotonic;
  if (lead - wallLead > MIN_JUMP_MS) suspended += lead - wallLead;
  wallLead = lead;
  return monotonic + suspended;
}

export function since(start: number): number {
  return now() - start;
}

export function jitter(ceiling: number): number {
  return (ceiling * (1 + Math.random())) / 2;
}

export function firstAborted(signals: Signals): AbortSignal | undefined {
  return signals.find((signal) => signal?.aborted);
}

const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `callback` at each later abort, until the returned function is called. A signal gets one
 * listener, so that any number of calls can share it without a MaxListenersExceededWarning.
 */
export function onAbort(signals: Signals, callback: () => void): () => void {
  for (const signal of signals) {
    if (!signal) continue;
    callbacks
      .getOrInsertComputed(signal, () => {
        const all = new Set<() => void>();
        signal.addEventListener(
          "abort",
          () => {
            for (const each of all) each();
          },
          { once: true },
        );
        return all;
      })
      .add(callback);
  }
  return () => {
    for (const signal of signals) if (signal) callbacks.get(signal)?.delete(callback);
  };
}

/** Returns false after an abort. A `background` sleep does not keep the process alive. */
export function sleep(ms: number, signals: Signals = [], background = false): Promise<boolean> {
  if (firstAborted(signals)) return Promise.resolve(false);
  return new Promise((resolve) => {
    const timer = setTimeout(
      () => {
        forget();
        resolve(true);
      },
      Math.max(ms, 0),
    );
    const forget = onAbort(signals, () => {
      forget();
      clearTimeout(timer);
      resolve(false);
    });
    if (background) timer.unref();
  });
}

/** Waits for `promise`, which goes on after an abort. */
export async function until<T>(promise: Promise<T>, signals: Signals): Promise<T> {
  const aborted = Promise.withResolvers<never>();
  const check = () => {
    const signal = firstAborted(signals);
    if (signal) aborted.reject(signal.reason);
  };
  const forget = onAbort(signals, check);
  check();
  try {
    return await Promise.race([aborted.promise, promise]);
  } finally {
    forget();
  }
}

/** A controller that also aborts `delayMs` after one of `signals`, until it is disposed. */
export class Linked extends AbortController {
  readonly #forget: () => void;
  #timer?: NodeJS.Timeout;

  constructor(signals: Signals, delayMs = 0) {
    super();
    const check = () => {
      const signal = firstAborted(signals);
      if (!signal) return;
      if (delayMs === 0) this.abort(signal.reason);
      else
        this.#timer ??= setTimeout(() => {
          this.abort(signal.reason);
        }, delayMs).unref();
    };
    this.#forget = onAbort(signals, check);
    check();
  }

  [Symbol.dispose](): void {
    this.#forget();
    clearTimeout(this.#timer);
  }
}

/**
 * Makes `aborted` and `throwIfAborted` call `check` first. No timer runs while the event loop is
 * blocked, so the code that follows a long computation would otherwise see an outdated state.
 */
export function checked(signal: AbortSignal, check: () => void): AbortSignal {
  const isAborted = () => Reflect.get(AbortSignal.prototype, "aborted", signal);
  const aborted = () => {
    if (!isAborted()) check();
    return isAborted();
  };
  return Object.defineProperties(signal, {
    aborted: { get: aborted },
    throwIfAborted: {
      value() {
        if (aborted()) throw signal.reason;
      },
    },
  });
}

/** Wakes the loops that wait for a change of some state. */
export class Change {
  #next?: PromiseWithResolvers<void>;

  wait(): Promise<void> {
    return (this.#next ??= Promise.withResolvers()).promise;
  }

  notify(): void {
    this.#next?.resolve();
    this.#next = undefined;
  }
}

const MAX_TURN_MS = 20;
let turnStart = 0;
let comingTurn: Promise<void> | undefined;

/**
 * Write `while (isTurnOver()) await nextTurn();` before a handler. Many short handlers that never
 * wait would otherwise block the keepalives together.
 */
export function isTurnOver(): boolean {
  return performance.now() - turnStart > MAX_TURN_MS;
}

export function nextTurn(): Promise<void> {
  return (comingTurn ??= new Promise((resolve) =>
    setImmediate(() => {
      [turnStart, comingTurn] = [performance.now(), undefined];
      resolve();
    }),
  ));
}
