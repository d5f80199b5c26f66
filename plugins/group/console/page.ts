// The console's page for groups, their partitions and their views.

import type { Child, Column, Context, Page, Tile } from "troupe/console";

interface Summary {
  group: string;
  view: number;
  size: number;
  excluded: number;
  partitions: number;
  revoked: number;
  unowned: number;
  durable: boolean;
  states: number;
}

interface Grant {
  partition: number;
}

interface Member {
  member: string;
  weight: number;
  state: string;
  owned: Grant[];
  revoked: Grant[];
  data?: string;
  data_bytes: number;
  leaving: boolean;
  entities: number;
  unreachable: string[];
  stuck_keys: string[];
}

interface View {
  number: number;
  time_ms: number;
  partitions: number;
  members: { member: string }[];
  joined: string[];
  departed: { member: string; reason: string }[];
}

const VIEWS_SHOWN = 20;
const JOIN = "troupe group join crawlers ann -- sleep 600";

function state({ ui }: Context, group: Summary): Child {
  if (group.size === 0) return ui.badge("empty");
  if (group.revoked > 0) return ui.badge("rebalancing", "warn");
  return group.unowned > 0 ? ui.badge("unowned partitions", "bad") : ui.badge("stable", "good");
}

/** Writes 0, 1, 2, 5 as "0–2, 5". */
function ranges(grants: Grant[]): string {
  const spans: [first: number, last: number][] = [];
  for (const number of grants.map(grant => grant.partition).sort((left, right) => left - right)) {
    const span = spans[spans.length - 1];
    if (span && span[1] === number - 1) span[1] = number;
    else spans.push([number, number]);
  }
  return spans.map(([first, last]) => first === last ? first : `${first}–${last}`)
    .join(", ") || "–";
}

function listView(context: Context): Child {
  const { ui } = context;
  const columns: Column<Summary>[] = [
    ["Group", ({ group }) => ui.link(context.href("group", group), group)],
    ["State", group => state(context, group)],
    ["Members", group => group.size, "right"],
    ["Partitions", group => group.partitions, "right"],
    ["View", group => group.view, "right"],
  ];
  const load = async (after: string) => {
    const { groups, next } =
      await context.call<{ groups: Summary[]; next: string }>("list", { after });
    return { rows: groups, next };
  };
  return [
    ui.header("Groups", { subtitle: context.recipe.mount }),
    ui.list(context, {
      load, columns,
      name: ({ group }) => group,
      trouble: group => Number(group.size > 0 && group.revoked + group.unowned > 0),
      empty: ui.empty("No groups yet", "The first member creates a group.", JOIN),
    }),
  ];
}

async function remove(context: Context, group: string, member: string): Promise<void> {
  const confirmed = await context.ui.confirm({
    title: `Remove ${member} from ${group}?`,
    body: "Its partitions go to the other members at once, although it may still work on them.",
    action: "Remove",
    danger: true,
  });
  if (confirmed) await context.call("remove", { group, member });
}

function memberTable(context: Context, group: string, members: Member[]): Child {
  const { ui } = context;
  return ui.card("Members", ui.table([
    ["Member", ({ member }) =>
      ui.link(context.treeHref(`${context.recipe.mount}/${group}/${member}`), member)],
    ["State", member => member.leaving && member.state === "alive" ? ui.badge("leaving", "info")
      : ui.badge(member.state, member.state === "alive" ? "good" : "info")],
    ["Data", ({ data, data_bytes }) => data ? ui.h("span", { class: "mono" }, data)
      : data_bytes > 0 ? ui.format.bytes(data_bytes) : "–"],
    ["Partitions", member => ranges(member.owned)],
    ["To release", member => ranges(member.revoked)],
    ["Entities", member => member.entities || "–", "right"],
    ["Weight", member => member.weight, "right"],
    ["", ({ member }) =>
      ui.button("Remove", () => remove(context, group, member), "danger"), "right"],
  ], members, ui.empty("No members", undefined, JOIN)));
}

function troubles({ member, unreachable, stuck_keys }: Member): string[] {
  return [...unreachable.map(other => `${member} cannot reach ${other}.`),
    ...stuck_keys.map(key => `${member} cannot stop the entity ${key}.`)];
}

function viewTable({ ui }: Context, views: View[]): Child {
  const changes = (view: View): Child => ui.h("div", { class: "row" },
    view.departed.map(({ member, reason }) =>
      ui.badge(`${member} ${reason}`, reason === "failed" ? "bad" : "neutral")),
    view.joined.map(member => ui.badge(`${member} joined`, "good")),
    view.joined.length + view.departed.length === 0 && ui.badge("partitions changed", "info"));
  return ui.card("Latest views", ui.table([
    ["View", view => view.number],
    ["Change", changes],
    ["Time", view => ui.time(view.time_ms)],
    ["Members", view => view.members.length, "right"],
    ["Partitions", view => view.partitions, "right"],
  ], [...views].reverse(), ui.empty("No views yet")));
}

async function loadGroup(context: Context, group: string) {
  const status = await context.call<Summary & { members: Member[] }>("describe", { group });
  const views: View[] = [];
  for (let after = Math.max(0, status.view - VIEWS_SHOWN); after < status.view;) {
    const next = (await context.call<{ views: View[] }>("views", { group, after })).views;
    if (next.length === 0) break;
    views.push(...next);
    after = next[next.length - 1].number;
  }
  return { status, views };
}

function groupView(context: Context, group: string): Child {
  const { ui } = context;
  return [
    ui.header(group, { trail: [["Groups", context.href()]] }),
    context.live(() => loadGroup(context, group), ({ status, views }) => [
      status.excluded > 0 && ui.notice("warn", `${status.excluded} znodes of ZooKeeper clients ` +
        "are not members, because the group is full or their names are invalid."),
      status.members.flatMap(troubles).map(text => ui.notice("warn", text)),
      ui.stats([["View", status.view], ["Members", status.size], ["Partitions", status.partitions],
        ["Awaiting release", status.revoked, status.revoked > 0 ? "warn" : undefined],
        ["Unowned", status.unowned, status.unowned > 0 ? "bad" : undefined],
        ...status.durable ? [["Stored states", status.states] as [string, number]] : []]),
      memberTable(context, group, status.members),
      viewTable(context, views),
    ]),
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { rows, partial } = await context.ui.collect<Summary>(context, "list", "groups");
  return { partial, figures: [
    { label: "Groups", count: rows.length },
    { label: "Members", count: rows.reduce((sum, { size }) => sum + size, 0) },
    { label: "Rebalancing", count: rows.filter(({ revoked }) => revoked > 0).length },
  ] };
}

const page: Page = {
  title: "Groups",
  icon: "M9 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8M2 21v-1a5 5 0 0 1 5-5h4a5 5 0 0 1 5 5v1" +
    "M16 4.2a4 4 0 0 1 0 7.6M19 15.4a5 5 0 0 1 3 4.6v1",
  tile,
  repairHref: (context, _, { name }) => context.href("group", name),
  render(context) {
    const { ui, route: [view, name = ""] } = context;
    if (view === undefined || view === "after") return listView(context);
    if (view === "group" && name) return groupView(context, name);
    return [ui.header("Groups"),
      ui.empty("No such page", ui.link(context.href(), "Show all groups"))];
  },
};
export default page;
