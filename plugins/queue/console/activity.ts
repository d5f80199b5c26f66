// A queue's rates, its consumers, and the messages that they hold.

import type { Child, Context } from "troupe/console";
import { Payload, preview, showMessage } from "./messages";

const DELIVERIES_PER_PAGE = 25;
const RATE_WINDOW_MS = 60_000;

interface Counts {
  delivered: number;
  acked: number;
  failed: number;
}

interface Caller {
  consumer: string;
  session: string;
}

interface Activity {
  interval_ms: number;
  traffic: (Counts & { start_ms: number; put: number })[];
  consumers: (Counts & Caller & { last_call_ms: number })[];
}

interface Delivery extends Payload, Caller {
  data_hidden: boolean;
  taken_at_ms: number;
  deadline_ms: number;
}

/** The consumers of the last five minutes, and the messages per second of the last minute. */
export interface Flow {
  consumers: number;
  put: number;
  acked: number;
}

/** Returns undefined for a queue that has been deleted or closed since it was listed. */
export async function loadFlow(context: Context, queue: string): Promise<Flow | undefined> {
  try {
    const { interval_ms, traffic, consumers } = await context.call<Activity>("activity", { queue });
    const recent = traffic.slice(-Math.ceil(RATE_WINDOW_MS / interval_ms));
    const seconds = Math.max(1, recent.length) * interval_ms / 1000;
    const rate = (count: "put" | "acked") =>
      recent.reduce((sum, interval) => sum + interval[count], 0) / seconds;
    return { consumers: consumers.length, put: rate("put"), acked: rate("acked") };
  } catch (error) {
    if (context.ui.isError(error, "no_node", "no_auth")) return undefined;
    throw error;
  }
}

function caller(context: Context, { consumer, session }: Caller): Child {
  const { ui } = context;
  return [consumer || "–", session !== "0" && ui.h("div", { class: "muted" }, "session ",
    ui.link(context.sessionHref(session),
      ui.h("span", { class: "mono" }, ui.format.hex(session))))];
}

export function rateChart(context: Context, queue: string): Child {
  const { ui } = context;
  const load = async () => {
    const { interval_ms, traffic } = await context.call<Activity>("activity", { queue });
    return { interval_ms, traffic };
  };
  return context.live(load, ({ interval_ms, traffic }) => {
    const rates = (count: keyof Counts | "put") =>
      traffic.map(interval => 1000 * interval[count] / interval_ms);
    return ui.chart("Rates", traffic.map(({ start_ms }) => start_ms),
      [["Put", rates("put")], ["Delivered", rates("delivered"), "warn"],
        ["Acknowledged", rates("acked"), "good"], ["Failed", rates("failed"), "bad"]],
      ui.format.rate);
  });
}

export function consumerList(context: Context, queue: string): Child {
  const { ui } = context;
  const load = async () => (await context.call<Activity>("activity", { queue })).consumers;
  return context.live(load, consumers => ui.card("Consumers of the last five minutes", ui.table([
    ["Consumer", consumer => caller(context, consumer)],
    ["Delivered", ({ delivered }) => ui.format.count(delivered), "right"],
    ["Acknowledged", ({ acked }) => ui.format.count(acked), "right"],
    ["Failed", ({ failed }) => (failed > 0 ? ui.badge(ui.format.count(failed), "bad") : 0),
      "right"],
    ["Last call", ({ last_call_ms }) => ui.time(last_call_ms), "right"],
  ], consumers, ui.empty("No consumers",
    "The list starts afresh with each leader, and omits ZooKeeper clients."))));
}

export function deliveryList(context: Context, queue: string, after: string): Child {
  const { ui } = context;
  const href = (...rest: string[]) => context.href("queue", queue, "in-flight", ...rest);
  const load = () => context.call<{ deliveries: Delivery[]; next: string }>(
    "in_flight", { queue, after, max: DELIVERIES_PER_PAGE });
  return context.live(load, ({ deliveries, next }) => [
    ui.card("Taken and not yet acknowledged", ui.table([
      ["Data", held => (held.data_hidden ? ui.badge("hidden, may have its own ACL")
        : preview(context, held))],
      ["Consumer", held => caller(context, held)],
      ["Taken", held => ui.time(held.taken_at_ms)],
      ["Times out", held => ui.time(held.deadline_ms)],
      ["Deliveries", held => held.deliveries, "right"],
      ["", held => !held.data_hidden && ui.button("Peek", () => showMessage(context, held)),
        "right"],
    ], deliveries, ui.empty("No messages are in flight"))),
    ui.pages(after && href(), next && href(next)),
  ]);
}
