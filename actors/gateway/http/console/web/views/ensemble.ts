// What each member runs, and how the members differ.
import type { Child, Column } from "troupe/console";
import { json } from "../api";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit } from "../visit";

interface Component {
  type: string;
  plugin?: string;
  mount?: string;
  ready: boolean;
}

interface Member {
  id: number;
  connected: boolean;
  version?: string;
  report?: { age_ms: number; plugins: Record<string, string>; components: Component[] };
}

interface Difference {
  kind: string;
  subject: string;
  values: { value: string; members: number[] }[];
  advice: string;
}

interface Reports {
  members: Member[];
  differences: Difference[];
}

const { h, format } = ui;
/** A member that answers has a report that is younger than this. */
const currentMs = 2000;

function differencesCard({ members, differences }: Reports): Child {
  const values = (difference: Difference): Child => difference.values.map(entry =>
    h("div", null, mono(entry.value), " ",
      muted(`on ${entry.members.length > 1 ? "members" : "member"} ${entry.members.join(", ")}`)));
  const agreement = members.length === 1 ? "This server runs alone."
    : members.every(member => member.report) ? "The members agree."
      : "The members that have reported agree.";
  return ui.card("Differences", ui.table<Difference>([
    ["Kind", ({ kind }) => ui.badge(kind, "warn")],
    ["Subject", ({ subject }) => mono(subject)],
    ["Values", values],
    ["What to do", ({ advice }) => advice],
  ], differences, agreement));
}

function reportAge({ report }: Member): Child {
  if (!report) return muted("no report");
  return report.age_ms < currentMs ? "current"
    : `${format.duration(Math.round(report.age_ms / 1000) * 1000)} old`;
}

function membersCard(members: Member[]): Child {
  return ui.card("Members", ui.table<Member>([
    ["Member", ({ id }) => h("strong", null, id)],
    ["Link", ({ connected }) =>
      (connected ? ui.badge("connected", "good") : ui.badge("not connected", "bad"))],
    ["Troupe", ({ version }) => version ?? muted("unknown")],
    ["Report", reportAge],
  ], members));
}

function mountCell({ report }: Member, mount: string): Child {
  const recipe = report?.components.find(component => component.mount === mount);
  if (!report || !recipe) return muted(report ? "not mounted" : "–");
  return [recipe.type, " ", recipe.plugin && muted(report.plugins[recipe.plugin]), " ",
    !recipe.ready && ui.badge("not ready", "bad")];
}

function mountsCard(members: Member[]): Child {
  const mounts = new Set(members.flatMap(({ report }) =>
    report?.components.flatMap(({ mount }) => mount ?? []) ?? []));
  return ui.card("Mounts", ui.table<string>([
    ["Mount", mount => mono(mount)],
    ...members.map((member): Column<string> =>
      [`Member ${member.id}`, mount => mountCell(member, mount)]),
  ], [...mounts].sort(), "No recipe is mounted."));
}

export function ensembleView(visit: Visit): Child {
  return [
    ui.header("Ensemble", { subtitle: "What each member runs, as it has reported to this server" }),
    visit.live(() => json<Reports>("/v1/members/reports", { signal: visit.signal }), reports =>
      [differencesCard(reports), membersCard(reports.members), mountsCard(reports.members)], 3000),
  ];
}
