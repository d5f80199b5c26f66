// The busiest clients, paths and mounts of this member, or of all members.
import type { Child } from "troupe/console";
import { json } from "../api";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit, href, sessionHref, treeHref } from "../visit";
import { protocolNames } from "./sessions";

interface Rates {
  requests_per_second: number;
  bytes_in_per_second: number;
  bytes_out_per_second: number;
}

interface Caller {
  protocol?: string;
  session?: string;
  address?: string;
  user?: string;
}

interface Client extends Rates, Caller {}

interface Path {
  path: string;
  below: boolean;
  reads_per_second: number;
  writes_per_second: number;
  clients: (Caller & { requests_per_second: number })[];
}

interface Mount extends Rates {
  mount: string;
  stored_bytes?: number;
}

interface Top {
  member: number;
  window_ms: number;
  privileged: boolean;
  unresponsive: string[];
  clients: Client[];
  mounts: Mount[];
  /** Only for privileged callers. */
  paths?: Path[];
}

interface TopOfMembers {
  members: Top[];
  missing: { member: number; reason: string }[];
}

type Column<Row> = [string, (row: Row) => Child, "right"?];

const { h, format } = ui;
const maxClients = 20;
const maxPaths = 10;

function rateColumns(requests: string): [string, (row: Rates) => Child, "right"][] {
  return [
    [requests, row => format.count(row.requests_per_second), "right"],
    ["In/s", row => format.bytes(row.bytes_in_per_second), "right"],
    ["Out/s", row => format.bytes(row.bytes_out_per_second), "right"],
  ];
}

function sessionCell({ session }: Caller, privileged: boolean): Child {
  if (!session) return muted("no session");
  const id = mono(format.hex(session));
  return privileged ? ui.link(sessionHref(session), id) : id;
}

function topHref(visit: Visit, changes: Record<string, string>): string {
  const query = Object.entries({ ...Object.fromEntries(visit.query), ...changes });
  const text = new URLSearchParams(query.filter(([, value]) => value)).toString();
  return href("top") + (text && "?" + text);
}

const requestsOf = (row: Path): number => row.reads_per_second + row.writes_per_second;

const pathColumns: Column<Path>[] = [
  ["Path", ({ path, below }) =>
    ui.link(treeHref(path), mono(below ? path.replace(/\/?$/, "/*") : path))],
  ["Reads/s", row => format.count(row.reads_per_second), "right"],
  ["Writes/s", row => format.count(row.writes_per_second), "right"],
  ["Busiest clients", row => row.clients.map(client => h("div", { class: "row" },
    `${Math.round(100 * client.requests_per_second / requestsOf(row))} %`,
    sessionCell(client, true), mono(client.address), client.user))],
];

function draw(visit: Visit, { members, missing }: TopOfMembers): Child {
  const byBytes = visit.query.get("sort") === "bytes";
  const weight = (row: Rates): number =>
    (byBytes ? row.bytes_in_per_second + row.bytes_out_per_second : row.requests_per_second);
  const table = <Row>(columns: Column<Row>[], rowsOf: (top: Top) => Row[],
                      rank: (row: Row) => number, limit: number, empty: string): Child => {
    const rows = members.flatMap(top => rowsOf(top).map(row => ({ ...row, member: top.member })));
    const memberColumn: Column<{ member: number }>[] =
      visit.query.has("members") ? [["Member", ({ member }) => String(member)]] : [];
    return ui.table<Row & { member: number }>([...memberColumn, ...columns],
      rows.sort((a, b) => rank(b) - rank(a)).slice(0, limit), empty);
  };
  const gaps = [
    ...missing.map(({ member, reason }) => `member ${member} ` +
      (reason === "not_connected" ? "is not connected" : "did not answer in time")),
    ...members.filter(top => top.unresponsive.length > 0)
      .map(top => `no answer from ${top.unresponsive.join(", ")} of member ${top.member}`),
  ].map(gap => ui.notice("warn", `Incomplete: ${gap}.`));
  if (members.length === 0) return gaps;
  const [{ window_ms: windowMs, privileged }] = members;
  const subject = (members.length > 1 ? "members " : "member ") +
    members.map(top => top.member).join(", ");
  return [
    gaps,
    ui.card(`Clients of ${subject}, averaged over ${format.duration(windowMs)}`,
      table<Client>([
        ["Session", client => sessionCell(client, privileged)],
        ["Protocol", ({ protocol = "" }) => ui.badge(protocolNames[protocol] ?? protocol)],
        ["Address", ({ address }) => (address ? mono(address) : muted("–"))],
        ["User", ({ user }) => user ?? muted("–")],
        ...rateColumns("Requests/s"),
      ], top => top.clients, weight, maxClients, "No recent traffic."),
      ui.link(topHref(visit, { sort: byBytes ? "" : "bytes" }),
        byBytes ? "Sort by requests" : "Sort by bytes")),
    privileged && ui.card("Paths, estimated from a sample",
      table(pathColumns, top => top.paths ?? [], requestsOf, maxPaths, "No recent requests.")),
    ui.card("Mounts", table<Mount>([
      ["Mount", ({ mount }) => ui.link(treeHref(mount), mono(mount))],
      ...rateColumns("Calls/s"),
      ["Stored", ({ stored_bytes }) =>
        (stored_bytes === undefined ? muted("–") : format.bytes(stored_bytes)), "right"],
    ], top => top.mounts, weight, Infinity, "No recipe is mounted.")),
  ];
}

export function topView(visit: Visit): Child {
  const ofAll = visit.query.has("members");
  const options = { signal: visit.signal };
  const load = async (): Promise<TopOfMembers> => (ofAll
    ? json<TopOfMembers>("/v1/members/top", options)
    : { members: [await json<Top>("/v1/top", options)], missing: [] });
  return [
    ui.header("Top clients", { subtitle: "Each member counts the requests of its own clients." }),
    ui.tabs([["This member", topHref(visit, { members: "" })],
             ["All members", topHref(visit, { members: "all" })]],
    ofAll ? "All members" : "This member"),
    visit.live(load, top => draw(visit, top)),
  ];
}
