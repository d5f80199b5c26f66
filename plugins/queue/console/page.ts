// The console's page for work queues.

import type { Child, Column, Context, Page, Tile } from "troupe/console";
import { Flow, consumerList, deliveryList, loadFlow, rateChart } from "./activity";
import { Payload, preview, showMessage } from "./messages";

interface Stats {
  queue: string;
  ready: number;
  in_flight: number;
  delayed: number;
  blocked: number;
  dead: number;
  next_age_ms: number;
  /** Only the visible rows of the list have it. */
  flow?: Flow;
}

const MESSAGES_PER_PAGE = 25;
const IDLE_AGE_MS = 600_000;

function isIdle({ in_flight, next_age_ms }: Stats): boolean {
  return in_flight === 0 && next_age_ms >= IDLE_AGE_MS;
}

function age({ ui }: Context, stats: Stats): string {
  return stats.ready > 0 ? ui.format.duration(stats.next_age_ms) : "–";
}

function listView(context: Context): Child {
  const { ui } = context;
  const count = (heading: string, field: "ready" | "in_flight" | "delayed" | "blocked") =>
    [heading, (stats: Stats) => ui.format.count(stats[field]), "right"] as const;
  const rate = (heading: string, field: "put" | "acked"): Column<Stats> =>
    [heading, ({ flow }) => (flow ? ui.format.rate(flow[field]) : "–"), "right"];
  const columns: Column<Stats>[] = [
    ["Queue", ({ queue }) => ui.link(context.href("queue", queue), queue)],
    count("Ready", "ready"),
    ["Dead letters", ({ queue, dead }) => dead === 0 ? 0
      : ui.link(context.href("queue", queue, "dead"), ui.badge(ui.format.count(dead), "bad")),
    "right"],
    ["Age of next", stats =>
      isIdle(stats) ? ui.badge(age(context, stats), "warn") : age(context, stats), "right"],
    ["Consumers", ({ queue, flow }) =>
      (flow ? ui.link(context.href("queue", queue, "consumers"), flow.consumers) : "–"), "right"],
    rate("Put", "put"), rate("Acknowledged", "acked"),
    count("In flight", "in_flight"), count("Delayed", "delayed"), count("Blocked", "blocked"),
  ];
  const load = async (after: string) => {
    const { queues, next } =
      await context.call<{ queues: Stats[]; next: string }>("list", { after });
    return { rows: queues, next };
  };
  return [
    ui.header("Queues", { subtitle: context.recipe.mount }),
    ui.list(context, {
      load, columns,
      name: ({ queue }) => queue,
      complete: async stats => ({ ...stats, flow: await loadFlow(context, stats.queue) }),
      trouble: stats => Number(stats.dead > 0) + Number(isIdle(stats)),
      empty: ui.empty("No queues yet", "The first message creates a queue.",
        "troupe queue put mail 'hello'"),
    }),
  ];
}

function put(context: Context, queue: string): Promise<boolean> {
  return context.ui.form({ title: `Put a message into ${queue}`, action: "Put" }, [
    { name: "data", label: "Data", kind: "multiline" },
    { name: "priority", label: "Priority", kind: "number", value: "100", required: true,
      help: "From 0 to 999. Lower numbers are delivered first." },
  ], ({ data, priority }) => context.call("put", { queue, data, priority }));
}

async function purge(context: Context, queue: string, dead: boolean): Promise<void> {
  const { ui } = context;
  const confirmed = await ui.confirm({
    title: dead ? `Purge the dead letters of ${queue}?` : `Purge ${queue}?`,
    body: dead ? "All dead letters are deleted. This cannot be undone."
      : "All ready, delayed and blocked messages are deleted. This cannot be undone.",
    action: "Purge",
    danger: true,
  });
  if (!confirmed) return;
  const { messages } = await context.call<{ messages: number }>("purge", { queue, dead });
  ui.toast(`Messages purged: ${ui.format.count(messages)}`);
}

async function redrive(context: Context, queue: string, dead: number): Promise<void> {
  const { ui } = context;
  const confirmed = await ui.confirm({
    title: `Redrive the dead letters of ${queue}?`,
    body: "They return to the queue, and consumers receive them again.",
    action: "Redrive",
  });
  if (!confirmed) return;
  // Consumers may turn the messages into dead letters again, so `remaining` need not reach zero.
  let total = 0;
  for (let more = true; more;) {
    const { moved, remaining } =
      await context.call<{ moved: number; remaining: number }>("redrive", { queue });
    total += moved;
    more = moved > 0 && remaining > 0 && total < dead;
  }
  ui.toast(`Messages returned to the queue: ${ui.format.count(total)}`);
}

function messageTable(context: Context, messages: Payload[], dead: boolean): Child {
  const { ui } = context;
  return ui.table([
    ["Data", message => preview(context, message)],
    dead ? ["Last failure", ({ reason }) => reason] : ["Group", ({ group }) => group || "–"],
    ["Put", message => ui.time(message.put_at_ms)],
    ["Deliveries", message => message.deliveries, "right"],
    ["", message => ui.button("Peek", () => showMessage(context, message)), "right"],
  ], messages, dead
    ? ui.empty("No dead letters", "A message becomes one when its last delivery fails.")
    : ui.empty("No messages are ready"));
}

function messageList(context: Context, queue: string, dead: boolean, after: string): Child {
  const { ui } = context;
  const href = (...rest: string[]) =>
    context.href("queue", queue, dead ? "dead" : "ready", ...rest);
  const load = async () => {
    const [stats, page] = await Promise.all([context.call<Stats>("stats", { queue }),
      context.call<{ messages: Payload[]; next: string }>(
        "peek", { queue, dead, after, max: MESSAGES_PER_PAGE })]);
    return { ...page, count: dead ? stats.dead : stats.ready + stats.delayed + stats.blocked };
  };
  return context.live(load, ({ messages, next, count }) => [
    ui.card(dead ? "Dead letters" : "Next messages", messageTable(context, messages, dead),
      count > 0 && [dead && ui.button("Redrive", () => redrive(context, queue, count)),
        ui.button("Purge", () => purge(context, queue, dead), "danger")]),
    ui.pages(after && href(), next && href(next)),
  ]);
}

function queueView(context: Context, queue: string, tab: string, after: string): Child {
  const { ui } = context;
  const tabs: [label: string, segment: string, body: () => Child][] = [
    ["Ready", "ready", () => messageList(context, queue, false, after)],
    ["In flight", "in-flight", () => deliveryList(context, queue, after)],
    ["Dead letters", "dead", () => messageList(context, queue, true, after)],
    ["Consumers", "consumers", () => consumerList(context, queue)],
  ];
  const [current, , body] = tabs.find(([, segment]) => segment === tab) ?? tabs[0];
  const links = tabs.map(([label, segment]) =>
    [label, context.href("queue", queue, segment)] as const);
  const details = ui.h("div", { class: "stack" },
    rateChart(context, queue), ui.tabs(links, current), body());
  // One message is enough for a queue that is missing or unreadable.
  const loadStats = async () => {
    try {
      const stats = await context.call<Stats>("stats", { queue });
      details.hidden = false;
      return stats;
    } catch (error) {
      details.hidden = ui.isError(error, "no_node", "no_auth");
      throw error;
    }
  };
  return [
    ui.header(queue, {
      trail: [["Queues", context.href()]],
      actions: ui.button("Put a message", () => put(context, queue), "primary"),
    }),
    context.live(loadStats, stats => ui.stats([
      ["Ready", ui.format.count(stats.ready)], ["In flight", ui.format.count(stats.in_flight)],
      ["Delayed", ui.format.count(stats.delayed)], ["Blocked", ui.format.count(stats.blocked)],
      ["Age of next", age(context, stats)],
      ["Dead letters", ui.format.count(stats.dead), stats.dead > 0 ? "bad" : undefined],
    ])),
    details,
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { rows, partial } = await context.ui.collect<Stats>(context, "list", "queues");
  const total = (field: "ready" | "in_flight" | "dead") =>
    rows.reduce((sum, stats) => sum + stats[field], 0);
  return { partial, figures: [
    { label: "Queues", count: rows.length },
    { label: "Ready", count: total("ready") },
    { label: "In flight", count: total("in_flight") },
    { label: "Dead letters", count: total("dead"), trouble: "bad" },
  ] };
}

const page: Page = {
  title: "Queues",
  icon: "M3 7h4v10H3zM10 7h4v10h-4zM17 12h5M19.5 9.5 22 12l-2.5 2.5",
  tile,
  repairHref: (context, finding, { name }) =>
    context.href("queue", name, finding === "queue_dead_letters" ? "dead" : "ready"),
  render(context) {
    const { ui, route: [view, name = "", tab = "ready", after = ""] } = context;
    if (view === undefined || view === "after") return listView(context);
    if (view === "queue" && name) return queueView(context, name, tab, after);
    return [ui.header("Queues"),
      ui.empty("No such page", ui.link(context.href(), "Show all queues"))];
  },
};
export default page;
