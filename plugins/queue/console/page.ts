// The console's page for work queues.

import type { Child, Column, Context, Page } from "troupe/console";

interface Stats {
  queue: string;
  ready: number;
  in_flight: number;
  delayed: number;
  blocked: number;
  dead: number;
  next_age_ms: number;
}

interface Message {
  id: string;
  data?: string;
  data_base64?: string;
  deliveries: number;
  group: string;
  put_at_ms: number;
  reason: string;
}

const QUEUES_PER_PAGE = 100;
const MESSAGES_PER_PAGE = 25;
const PREVIEW_LENGTH = 60;

function age({ ui }: Context, stats: Stats): string {
  return stats.ready > 0 ? ui.format.duration(stats.next_age_ms) : "–";
}

function listView(context: Context, after: string): Child {
  const { ui } = context;
  const count = (heading: string, field: "ready" | "in_flight" | "delayed" | "blocked") =>
    [heading, (stats: Stats) => ui.format.count(stats[field]), "right"] as const;
  const columns: Column<Stats>[] = [
    ["Queue", ({ queue }) => ui.link(context.href("queue", queue), queue)],
    count("Ready", "ready"),
    ["Dead letters", ({ queue, dead }) => dead === 0 ? 0
      : ui.link(context.href("queue", queue, "dead"), ui.badge(ui.format.count(dead), "bad")),
    "right"],
    ["Age of next", stats => age(context, stats), "right"],
    count("In flight", "in_flight"), count("Delayed", "delayed"), count("Blocked", "blocked"),
  ];
  return [
    ui.header("Queues", { subtitle: context.recipe.mount }),
    context.live(() => context.call<{ queues: Stats[] }>("list", { after }), ({ queues }) => [
      ui.card(null, ui.table(columns, queues, ui.empty(after ? "No more queues" : "No queues yet",
        "The first message creates a queue.", "troupe queue put mail 'hello'"))),
      ui.h("div", { class: "row" }, after && ui.link(context.href(), "First page"),
        queues.length === QUEUES_PER_PAGE &&
          ui.link(context.href("after", queues[queues.length - 1].queue), "Next page")),
    ]),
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

async function redrive(context: Context, { queue, dead }: Stats): Promise<void> {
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

function peek({ ui }: Context, message: Message): Promise<void> {
  return ui.show(message.id, [
    ui.properties([["Put", ui.format.date(message.put_at_ms)], ["Deliveries", message.deliveries],
      ["Group", message.group || "–"], ["Last failure", message.reason || "–"],
      ["Encoding", message.data === undefined ? "base64" : "text"]]),
    ui.code(message.data ?? message.data_base64 ?? ""),
  ]);
}

function messageTable(context: Context, messages: Message[], dead: boolean): Child {
  const { ui } = context;
  const preview = ({ data }: Message): Child => data === undefined ? ui.badge("binary")
    : ui.h("span", { class: "mono" },
      data.length > PREVIEW_LENGTH ? `${data.slice(0, PREVIEW_LENGTH)}…` : data);
  return ui.table([
    ["Data", preview],
    dead ? ["Last failure", ({ reason }) => reason] : ["Group", ({ group }) => group || "–"],
    ["Put", message => ui.time(message.put_at_ms)],
    ["Deliveries", message => message.deliveries, "right"],
    ["", message => ui.button("Peek", () => peek(context, message)), "right"],
  ], messages, dead
    ? ui.empty("No dead letters", "A message becomes one when its last delivery fails.")
    : ui.empty("No messages are ready"));
}

function queueView(context: Context, queue: string, dead: boolean, after: string): Child {
  const { ui } = context;
  const tab = (name: string, ...rest: string[]) => context.href("queue", queue, name, ...rest);
  const current = dead ? "dead" : "ready";
  const read = async (from: string, max: number) => (await context.call<{ messages: Message[] }>(
    "peek", { queue, dead, after: from, max })).messages;
  const load = async () => {
    const [stats, messages] =
      await Promise.all([context.call<Stats>("stats", { queue }), read(after, MESSAGES_PER_PAGE)]);
    // A page of large messages is short, so its length does not show whether it is the last.
    const last = messages[messages.length - 1]?.id;
    return { stats, messages, next: last && (await read(last, 1)).length > 0 ? last : "" };
  };
  return [
    ui.header(queue, {
      trail: [["Queues", context.href()]],
      actions: ui.button("Put a message", () => put(context, queue), "primary"),
    }),
    context.live(load, ({ stats, messages, next }) => [
      ui.stats([
        ["Ready", ui.format.count(stats.ready)], ["In flight", ui.format.count(stats.in_flight)],
        ["Delayed", ui.format.count(stats.delayed)], ["Blocked", ui.format.count(stats.blocked)],
        ["Age of next", age(context, stats)],
        ["Dead letters", ui.format.count(stats.dead), stats.dead > 0 ? "bad" : undefined],
      ]),
      ui.tabs([["Ready", tab("ready")], ["Dead letters", tab("dead")]],
        dead ? "Dead letters" : "Ready"),
      ui.card(dead ? "Dead letters" : "Next messages", messageTable(context, messages, dead), [
        dead && stats.dead > 0 && ui.button("Redrive", () => redrive(context, stats)),
        (dead ? stats.dead : stats.ready + stats.delayed + stats.blocked) > 0 &&
          ui.button("Purge", () => purge(context, queue, dead), "danger"),
      ]),
      ui.h("div", { class: "row" }, after && ui.link(tab(current), "First page"),
        next && ui.link(tab(current, next), "Next page")),
    ]),
  ];
}

const page: Page = {
  title: "Queues",
  icon: "M3 7h4v10H3zM10 7h4v10h-4zM17 12h5M19.5 9.5 22 12l-2.5 2.5",
  render(context) {
    const { ui, route: [view, name = "", tab, after = ""] } = context;
    if (view === undefined || view === "after") return listView(context, name);
    if (view === "queue" && name) return queueView(context, name, tab === "dead", after);
    return [ui.header("Queues"),
      ui.empty("No such page", ui.link(context.href(), "Show all queues"))];
  },
};
export default page;
