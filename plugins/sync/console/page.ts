// The console's page for barriers, latches, counters and rate limits.

import type { Child, Column, Context, Page, Tile } from "troupe/console";
import { RateLimit, addToCounter, closeBarrier, confirmedButton, createLatch, releaseCounters,
  setCounter, setHeldCounter, setRateLimit } from "./actions";

interface Item {
  name: string;
  /** Why the item cannot be read. Its other fields then mean nothing. */
  problem?: string;
}

/** One tab of the page. */
interface Section<Row extends Item> {
  title: string;
  /** The method that lists the items, and the field of its results that has them. */
  method: string;
  field: string;
  columns: Column<Row>[];
  buttons(row: Row): Child;
  notice?(results: Record<string, unknown>): Child;
  deletion?: readonly [method: string, consequence: string];
  creation?: readonly [label: string, action: () => unknown];
  empty: readonly [title: string, text: string, command: string];
}

function itemList<Row extends Item>(context: Context, section: Section<Row>): Child {
  const { ui, route: [tab = "barriers", after = ""] } = context;
  const { method, field, deletion, creation, empty } = section;
  const columns: Column<Row>[] = [
    ["Name", ({ name, problem }) => [name, problem && ui.h("div", null,
      ui.badge("unreadable", "bad"), " ", ui.h("span", { class: "muted" }, problem))]],
    ...section.columns.map(([heading, cell, align]): Column<Row> =>
      [heading, row => (row.problem ? "–" : cell(row)), align]),
    ["", row => [!row.problem && section.buttons(row),
      deletion && confirmedButton(context, "Delete", deletion[0], row.name, deletion[1])], "right"],
  ];
  const load = async () => {
    const results = await context.call<Record<string, unknown>>(method, { after });
    return { rows: results[field] as Row[], next: results.next as string, results };
  };
  return context.live(load, ({ rows, next, results }) => [
    section.notice?.(results),
    ui.card(section.title, ui.table(columns, rows, ui.empty(...empty)),
      creation && ui.button(creation[0], creation[1], "primary")),
    ui.pages(after && context.href(tab), next && context.href(tab, next)),
  ]);
}

function barriers(context: Context): Child {
  const { ui } = context;
  return itemList<Item & { since_ms: number }>(context, {
    title: "Closed barriers", method: "list_barriers", field: "barriers",
    columns: [["State", () => ui.badge("closed", "warn")], ["Since", row => ui.time(row.since_ms)]],
    buttons: ({ name }) => confirmedButton(context, "Open barrier", "remove_barrier", name,
      "All clients that wait at this barrier continue."),
    creation: ["Close a barrier", () => closeBarrier(context)],
    empty: ["No closed barriers", "Clients wait at a barrier until it opens.",
      "troupe barrier set maintenance"],
  });
}

function doubleBarriers(context: Context): Child {
  const { ui } = context;
  return itemList<Item & { generation: number; parties: number; members: number }>(context, {
    title: "Latest generations", method: "list_double_barriers", field: "barriers",
    columns: [
      ["Members", ({ members, parties }) => `${members} of ${parties}`],
      ["Arrived", ({ members, parties }) => ui.meter(members, parties)],
      ["Generation", ({ generation }) => generation, "right"],
    ],
    buttons: () => null,
    deletion: ["delete_double_barrier", "This fails while the barrier has members."],
    empty: ["No double barriers", "Its members start together and end together.",
      "troupe call sync enter --help"],
  });
}

function latches(context: Context): Child {
  const { ui } = context;
  return itemList<Item & { count: number }>(context, {
    title: "Countdown latches", method: "list_latches", field: "latches",
    columns: [
      ["State", ({ count }) => (count > 0 ? ui.badge("closed", "warn") : ui.badge("open", "good"))],
      ["Remaining", ({ count }) => ui.format.count(count), "right"],
    ],
    buttons: ({ name, count }) => count > 0 && confirmedButton(context, "Count down", "count_down",
      name, "This cannot be undone. At zero, the waiting clients continue."),
    deletion: ["delete_latch", "The calls that wait for this latch fail."],
    creation: ["New latch", () => createLatch(context)],
    empty: ["No latches", "A latch opens after a number of count-downs.",
      "troupe latch create shards 3"],
  });
}

function counters(context: Context): Child {
  const { ui } = context;
  type Counter = Item & { value: number | string; encoding: string; held?: boolean };
  return itemList<Counter>(context, {
    title: "Current values", method: "list_counters", field: "counters",
    columns: [["Encoding", ({ encoding }) => encoding],
      ["Value", ({ value }) => BigInt(value).toLocaleString("en-US"), "right"]],
    buttons: ({ name, value, held }) => (held
      ? [ui.badge("held", "warn"), " ",
        ui.button("Set", () => setHeldCounter(context, name, value))]
      : [ui.button("Add", () => addToCounter(context, name)),
        ui.button("Set", () => setCounter(context, name, value))]),
    notice: ({ holding }) => holding === true && ui.notice("warn",
      "A restore holds the counters, also new ones. Set those that give out ids, and then release ",
      "the others. ", ui.button("Release", () => releaseCounters(context))),
    deletion: ["delete_counter", "The counter starts at zero again, so it repeats reserved ids."],
    creation: ["New counter", () => setCounter(context)],
    empty: ["No counters", "The first change creates a counter.", "troupe counter add orders 1"],
  });
}

function rateLimits(context: Context): Child {
  const { ui, ui: { format } } = context;
  const capacity = ({ burst, rate }: RateLimit) => burst || rate;
  return itemList<Item & RateLimit>(context, {
    title: "Token buckets", method: "list_rate_limits", field: "limits",
    columns: [
      ["Rate", ({ rate, period_ms }) => `${format.count(rate)} per ${format.duration(period_ms)}`],
      ["Bucket", row => (row.available > 0 ? ui.meter(row.available, capacity(row))
        : ui.badge("empty", "warn"))],
      ["Tokens left", row => `${format.count(row.available)} of ${format.count(capacity(row))}`,
        "right"],
    ],
    buttons: row => ui.button("Change", () => setRateLimit(context, row)),
    deletion: ["delete_rate_limit", "The calls that wait for tokens fail, and so do later ones."],
    creation: ["New rate limit", () => setRateLimit(context)],
    empty: ["No rate limits", "Clients take tokens from a bucket that refills evenly.",
      "troupe ratelimit set mail 100 --per 1m"],
  });
}

const TABS = [
  ["Barriers", "barriers", barriers], ["Double barriers", "double-barriers", doubleBarriers],
  ["Latches", "latches", latches], ["Counters", "counters", counters],
  ["Rate limits", "rate-limits", rateLimits],
] as const;

async function tile(context: Context): Promise<Tile> {
  const figure = async (label: string, method: string, field: string, tab = field) => {
    const { rows, partial } = await context.ui.collect(context, method, field);
    return { label, count: rows.length, href: context.href(tab), partial };
  };
  const figures = await Promise.all([
    figure("Barriers", "list_barriers", "barriers"),
    figure("Latches", "list_latches", "latches"),
    figure("Counters", "list_counters", "counters"),
    figure("Rate limits", "list_rate_limits", "limits", "rate-limits"),
  ]);
  return { figures, partial: figures.some(({ partial }) => partial) };
}

const page: Page = {
  title: "Sync",
  icon: "M5 4v16M19 4v16M5 8h14v5H5zM9 8l-3 5m8-5-3 5m8-5-3 5",
  tile,
  render(context) {
    const { ui, route: [view = "barriers"] } = context;
    const tab = TABS.find(([, segment]) => segment === view);
    if (!tab) {
      return [ui.header("Sync"),
        ui.empty("No such page", ui.link(context.href(), "Show all barriers"))];
    }
    return [
      ui.header(tab[0], { subtitle: context.recipe.mount }),
      ui.tabs(TABS.map(([label, segment]) => [label, context.href(segment)]), tab[0]),
      tab[2](context),
    ];
  },
};
export default page;
