// The busiest clients and mounts of this member.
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

interface Client extends Rates {
  protocol: string;
  session?: string;
  address?: string;
  user?: string;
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
}

const { format } = ui;
const maxClients = 20;

function rateColumns(requests: string): [string, (row: Rates) => Child, "right"][] {
  return [
    [requests, row => format.count(row.requests_per_second), "right"],
    ["In/s", row => format.bytes(row.bytes_in_per_second), "right"],
    ["Out/s", row => format.bytes(row.bytes_out_per_second), "right"],
  ];
}

function sessionCell({ session }: Client, privileged: boolean): Child {
  if (!session) return muted("no session");
  const id = mono(format.hex(session));
  return privileged ? ui.link(sessionHref(session), id) : id;
}

function draw(top: Top, byBytes: boolean): Child {
  const weight = (row: Rates): number =>
    (byBytes ? row.bytes_in_per_second + row.bytes_out_per_second : row.requests_per_second);
  const ranked = <Row extends Rates>(rows: Row[]): Row[] =>
    [...rows].sort((a, b) => weight(b) - weight(a));
  return [
    top.unresponsive.length > 0 &&
      ui.notice("warn", `Incomplete: no answer from ${top.unresponsive.join(", ")}.`),
    ui.card(`Clients of member ${top.member}, averaged over ${format.duration(top.window_ms)}`,
      ui.table<Client>([
        ["Session", client => sessionCell(client, top.privileged)],
        ["Protocol", ({ protocol }) => ui.badge(protocolNames[protocol] ?? protocol)],
        ["Address", ({ address }) => (address ? mono(address) : muted("–"))],
        ["User", ({ user }) => user ?? muted("–")],
        ...rateColumns("Requests/s"),
      ], ranked(top.clients).slice(0, maxClients), "No recent traffic."),
      byBytes ? ui.link(href("top"), "Sort by requests")
        : ui.link(`${href("top")}?sort=bytes`, "Sort by bytes")),
    ui.card("Mounts", ui.table<Mount>([
      ["Mount", ({ mount }) => ui.link(treeHref(mount), mono(mount))],
      ...rateColumns("Calls/s"),
      ["Stored", ({ stored_bytes }) =>
        (stored_bytes === undefined ? muted("–") : format.bytes(stored_bytes)), "right"],
    ], ranked(top.mounts), "No recipe is mounted.")),
  ];
}

export function topView(visit: Visit): Child {
  return [
    ui.header("Top clients", { subtitle: "Rates cover only the clients of this member. " +
      "Open another member's console to see its clients." }),
    visit.live(() => json<Top>("/v1/top", { signal: visit.signal }),
      top => draw(top, visit.query.get("sort") === "bytes")),
  ];
}
