// The dialogs that change barriers, latches, counters and rate limits.

import type { Child, Context, Field } from "troupe/console";

export interface RateLimit {
  name: string;
  rate: number;
  period_ms: number;
  burst: number;
  available: number;
}

const NAME: Field = { name: "name", label: "Name", required: true };

/** The value stays a text, because a JavaScript number cannot hold every 64-bit integer. */
function integer(name: string, label: string, value: number | string, help?: string): Field {
  return { name, label, value: String(value), help, required: true };
}

/** A button that calls `method` for the named object after a confirmation. */
export function confirmedButton(context: Context, label: string, method: string, name: string,
                                consequence: string): Child {
  const { ui } = context;
  return ui.button(label, () => ui.form(
    { title: `${label} ${name}?`, body: consequence, action: label, danger: true }, [],
    () => context.call(method, { name })), "danger");
}

export function closeBarrier(context: Context): Promise<boolean> {
  return context.ui.form({
    title: "Close a barrier", action: "Close barrier",
    body: "Clients that wait at this barrier are held until it opens again.",
  }, [NAME], values => context.call("set_barrier", values));
}

export function createLatch(context: Context): Promise<boolean> {
  return context.ui.form({ title: "Create a latch", action: "Create" },
    [NAME, integer("count", "Count", 1, "The latch opens after so many count-downs.")],
    values => context.call("create_latch", values));
}

/** Fails if the counter no longer has the value `expected`; a missing counter is zero. */
export function setCounter(context: Context, name?: string,
                           expected: number | string = 0): Promise<boolean> {
  const dialog = name === undefined ? { title: "Create a counter", action: "Create" }
    : { title: `Set the counter ${name}`, action: "Save" };
  return context.ui.form(dialog,
    [...name === undefined ? [NAME] : [], integer("value", "Value", expected)], async values => {
      const { swapped, previous } = await context.call<{ swapped: boolean; previous: string }>(
        "compare_and_set", { name, ...values, expected });
      if (!swapped) throw new Error(`The counter is now ${previous}, so it was not changed.`);
    });
}

/** Unlike a compare-and-set, this ends a restore's hold on the counter. */
export function setHeldCounter(context: Context, name: string,
                               value: number | string): Promise<boolean> {
  return context.ui.form({ title: `Set the counter ${name}`, action: "Save" },
    [integer("value", "Value", value, "Enter at least the highest value that is in use.")],
    values => context.call("set_counter", { name, ...values }));
}

export function releaseCounters(context: Context): Promise<boolean> {
  return context.ui.form({
    title: "Release all counters?", action: "Release", danger: true,
    body: "The counters that you have not set give out the values of the lost interval again.",
  }, [], () => context.call("release_counters", {}));
}

export function addToCounter(context: Context, name: string): Promise<boolean> {
  return context.ui.form({ title: `Add to the counter ${name}`, action: "Add" },
    [integer("delta", "Amount", 1, "A negative amount subtracts.")],
    ({ delta }) => context.call("add", { name, delta }));
}

export function setRateLimit(context: Context, limit?: RateLimit): Promise<boolean> {
  const dialog = limit ? { title: `Change the rate limit ${limit.name}`, action: "Save" }
    : { title: "Set a rate limit", action: "Save" };
  return context.ui.form(dialog, [
    ...limit ? [] : [NAME],
    integer("rate", "Tokens per period", limit?.rate ?? 10),
    integer("period_ms", "Period, in milliseconds", limit?.period_ms ?? 1000),
    integer("burst", "Burst", limit?.burst ?? 0, "The bucket's capacity. 0: one period's tokens."),
  ], values => context.call("set_rate_limit", { name: limit?.name, ...values }));
}
