// The console's page for topics and their consumer groups.

import type { Child, Column, Context, Page, Tile } from "troupe/console";

interface Stats {
  topic: string;
  first_offset: number;
  next_offset: number;
  messages: number;
  bytes: number;
  retention: { max_messages: number; max_bytes: number; max_age_ms: number };
}

interface Group {
  group: string;
  offset: number;
  lag: number;
  missed: number;
  consumer: string;
}

interface Topic extends Stats {
  groups: Group[];
}

interface Message {
  offset: number;
  data?: string;
  data_base64?: string;
  time_ms: number;
}

const MESSAGES_PER_PAGE = 20;
const PREVIEW_LENGTH = 70;

const maxLag = (topic: Topic): number => Math.max(0, ...topic.groups.map(group => group.lag));

/** The list lacks the groups, so each topic of the page costs one more call. */
function withGroups(context: Context, listed: Topic): Promise<Topic> {
  return context.call<Topic>("stats", { topic: listed.topic }).catch((error: unknown): Topic => {
    if (context.ui.isError(error, "no_node")) return listed;
    throw error;
  });
}

function lagBadge({ ui }: Context, lag: number, missed: boolean): Child {
  return ui.badge(ui.format.count(lag), missed ? "bad" : lag > 0 ? "warn" : "good");
}

function listView(context: Context): Child {
  const { ui } = context;
  const columns: Column<Topic>[] = [
    ["Topic", ({ topic }) => ui.link(context.href("topic", topic), topic)],
    ["Messages", topic => ui.format.count(topic.messages), "right"],
    ["Highest lag", topic => topic.groups.length === 0 ? "–"
      : lagBadge(context, maxLag(topic), topic.groups.some(group => group.missed > 0)), "right"],
    ["Size", topic => ui.format.bytes(topic.bytes), "right"],
    ["Next offset", topic => ui.format.count(topic.next_offset), "right"],
    ["Groups", topic => topic.groups.length, "right"],
  ];
  const load = async (after: string) => {
    const { topics, next } =
      await context.call<{ topics: Stats[]; next: string }>("list", { after });
    return { rows: topics.map((stats): Topic => ({ ...stats, groups: [] })), next };
  };
  return [
    ui.header("Topics", { subtitle: context.recipe.mount }),
    ui.list(context, {
      load, columns,
      name: ({ topic }) => topic,
      complete: topic => withGroups(context, topic),
      trouble: ({ groups }) => Number(groups.some(group => group.missed > 0)),
      empty: ui.empty("No topics yet", "The first message creates a topic.",
        "troupe topic publish orders 'hello'"),
    }),
  ];
}

function publish(context: Context, topic: string): Promise<boolean> {
  return context.ui.form({ title: `Publish to ${topic}`, action: "Publish" },
    [{ name: "data", label: "Data", kind: "multiline" }],
    ({ data }) => context.call("publish", { topic, data }));
}

function seek(context: Context, topic: string, group: string): Promise<boolean> {
  return context.ui.form({
    title: `Move the cursor of ${group}?`,
    body: "The group skips or repeats messages, and its active consumer must join again.",
    action: "Move",
    danger: true,
  }, [{ name: "to", label: "Position", value: "latest", required: true,
    help: "earliest, latest or an offset" }],
  ({ to }) => context.call("seek", { topic, group, to: to.trim() }));
}

function groupTable(context: Context, topic: Topic): Child {
  const { ui } = context;
  return ui.card("Consumer groups", ui.table([
    ["Group", ({ group }) => group],
    ["Consumer", ({ consumer }) => consumer || ui.h("span", { class: "muted" }, "none")],
    ["Progress", ({ lag }) => ui.meter(Math.max(0, topic.messages - lag), topic.messages || 1,
      lag > 0 ? "warn" : "good")],
    ["Offset", ({ offset }) => ui.format.count(offset), "right"],
    ["Lag", ({ lag, missed }) => lagBadge(context, lag, missed > 0), "right"],
    ["Missed", ({ missed }) => ui.format.count(missed), "right"],
    ["", ({ group }) => ui.button("Move cursor", () => seek(context, topic.topic, group)), "right"],
  ], topic.groups, ui.empty("No consumer groups", "The first consumer creates its group.",
    "troupe topic consume TOPIC --group billing")));
}

function messageTable({ ui }: Context, messages: Message[]): Child {
  const preview = ({ data }: Message): Child => data === undefined ? ui.badge("binary")
    : ui.h("span", { class: "mono" },
      data.length > PREVIEW_LENGTH ? `${data.slice(0, PREVIEW_LENGTH)}…` : data);
  const peek = (message: Message) => ui.show(`Offset ${message.offset}`, [
    ui.properties([["Published", ui.format.date(message.time_ms)],
      ["Encoding", message.data === undefined ? "base64" : "text"]]),
    ui.code(message.data ?? message.data_base64 ?? ""),
  ]);
  return ui.card("Messages", ui.table([
    ["Offset", message => message.offset],
    ["Data", preview],
    ["Published", message => ui.time(message.time_ms)],
    ["", message => ui.button("Peek", () => peek(message)), "right"],
  ], [...messages].reverse(), ui.empty("No messages")));
}

/** Loads the last messages below the offset `before`, in order. */
async function loadMessages(context: Context, topic: Stats, before: number): Promise<Message[]> {
  const end = Math.min(before, topic.next_offset);
  const messages: Message[] = [];
  // A read of large messages returns fewer than `max`.
  for (let offset = Math.max(topic.first_offset, end - MESSAGES_PER_PAGE); offset < end;) {
    const read = await context.call<{ messages: Message[]; next_offset: number }>(
      "read", { topic: topic.topic, offset, max: end - offset });
    if (read.messages.length === 0) break;
    messages.push(...read.messages);
    offset = read.next_offset;
  }
  return messages;
}

function topicView(context: Context, name: string, before: number): Child {
  const { ui } = context;
  const load = async () => {
    const topic = await context.call<Topic>("stats", { topic: name });
    return { topic, messages: await loadMessages(context, topic, before) };
  };
  return [
    ui.header(name, {
      trail: [["Topics", context.href()]],
      actions: ui.button("Publish a message", () => publish(context, name), "primary"),
    }),
    context.live(load, ({ topic, messages }) => [
      ui.stats([
        ["Messages", ui.format.count(topic.messages)], ["Size", ui.format.bytes(topic.bytes)],
        ["Highest lag", ui.format.count(maxLag(topic)), maxLag(topic) > 0 ? "warn" : undefined],
        ["Kept for", ui.format.duration(topic.retention.max_age_ms)],
      ]),
      groupTable(context, topic),
      messageTable(context, messages),
      ui.h("div", { class: "row" },
        before !== Infinity && ui.link(context.href("topic", name), "Newest messages"),
        messages.length > 0 && messages[0].offset > topic.first_offset && ui.link(
          context.href("topic", name, "before", String(messages[0].offset)), "Older messages")),
    ]),
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { rows, partial } = await context.ui.collect<Stats>(context, "list", "topics");
  return { partial, figures: [
    { label: "Topics", count: rows.length },
    { label: "Messages", count: rows.reduce((sum, { messages }) => sum + messages, 0) },
  ] };
}

const page: Page = {
  title: "Topics",
  icon: "M4 11a9 9 0 0 1 9 9M4 4a16 16 0 0 1 16 16M5 18.5a.5.5 0 1 0 0 1 .5.5 0 0 0 0-1",
  tile,
  repairHref: (context, _, { name }) => context.href("topic", name),
  render(context) {
    const { ui, route: [view, name = "", , before = ""] } = context;
    if (view === undefined || view === "after") return listView(context);
    if (view === "topic" && name) {
      return topicView(context, name, /^\d+$/.test(before) ? Number(before) : Infinity);
    }
    return [ui.header("Topics"),
      ui.empty("No such page", ui.link(context.href(), "Show all topics"))];
  },
};
export default page;
