// The clients' sessions, and those that have ended against their will.
import type { Child } from "troupe/console";
import { json, request, unlessMissing } from "../api";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit, href, sessionHref, treeHref } from "../visit";

interface Session {
  id: string;
  timeout_ms: number;
  ephemeral_count: number;
  member?: number;
  protocol?: string;
  address?: string;
  connected_to?: number;
  client?: string;
  user?: string;
  watch_count?: number;
  ephemerals?: string[];
  watches?: string[];
}

interface SessionPage {
  sessions: Session[];
  more: boolean;
  privileged: boolean;
  unanswered_members: number[];
}

interface EndedSession {
  id: string;
  cause: string;
  time_ms: number;
  user?: string;
}

const { h, format } = ui;
const pageSize = 100;
export const protocolNames: Record<string, string> =
  { zookeeper: "ZooKeeper", native: "native", http: "HTTP" };

function closeButton(session: Session): Child {
  return ui.button("Close", () => ui.form({
    title: `Close session ${format.hex(session.id)}?`,
    body: "Its client loses its ephemeral znodes and locks at once, even if it is still working " +
      "under one of them.",
    action: "Close session", danger: true,
  }, [], async () => {
    await request(`/v1/sessions/${session.id}`, { method: "DELETE" });
    ui.toast(`Closed session ${format.hex(session.id)}`);
  }), "danger");
}

function clientName({ client, user }: Session): Child {
  return client || user ? [client && h("div", null, client), user && muted(user)] : muted("–");
}

function member(id?: number): Child {
  return id ? `member ${id}` : muted("–");
}

function connection({ protocol, address }: Session): Child {
  return protocol ? h("div", { class: "row" }, ui.badge(protocolNames[protocol]), mono(address))
    : muted("unknown");
}

function cause({ cause: name }: EndedSession): Child {
  return name === "expired" ? [ui.badge("expired", "warn"), " No heartbeat within its timeout"]
    : [ui.badge("closed", "info"), " An administrator closed it"];
}

async function loadEnded(visit: Visit): Promise<EndedSession[]> {
  return (await json<{ sessions: EndedSession[] }>("/v1/sessions/ended", { signal: visit.signal }))
    .sessions;
}

function sessionList(visit: Visit): Child {
  const after = visit.query.get("after");
  const route = `/v1/sessions?limit=${pageSize}` +
    (after ? `&after=${encodeURIComponent(after)}` : "");
  const draw = ({ sessions, more, privileged, unanswered_members }: SessionPage): Child => [
    unanswered_members.length > 0 && ui.notice("warn", unanswered_members.map(id =>
      `Member ${id} has not answered, so its clients are unknown. `)),
    ui.table<Session>([
      ["Session", ({ id }) =>
        (privileged ? ui.link(sessionHref(id), mono(format.hex(id))) : mono(format.hex(id)))],
      ["Client", clientName],
      ["Connection", connection],
      ["Connected to", session => member(session.connected_to)],
      ["Timeout", session => format.duration(session.timeout_ms), "right"],
      ["Ephemerals", session => format.count(session.ephemeral_count), "right"],
      ["Watches", session => session.watch_count ?? muted("–"), "right"],
      ["", session => privileged && closeButton(session), "right"],
    ], sessions, ui.empty("No open sessions", "Every connected client has one. Open one with:",
      "troupe shell")),
    ui.pages(after ? href("sessions") : "",
      more ? `${href("sessions")}?after=${sessions[sessions.length - 1].id}` : ""),
  ];
  return [
    ui.header("Sessions", { subtitle: "All sessions of the ensemble. " +
      "Watches are known for the ZooKeeper clients of this server." }),
    ui.card("Open", visit.live(() => json<SessionPage>(route, { signal: visit.signal }), draw)),
    ui.card("Recently expired or closed", visit.live(() => loadEnded(visit), ended =>
      ui.table<EndedSession>([
        ["Session", ({ id }) => mono(format.hex(id))],
        ["User", ({ user }) => user ?? muted("–")],
        ["Cause", cause],
        ["Ended", ({ time_ms }) => ui.time(time_ms), "right"],
      ], ended, "None since this server started."))),
  ];
}

function pathList(paths: string[], total: number): Child {
  if (total === 0) return muted("None.");
  return [
    h("ul", { class: "list scroll mono" },
      paths.map(path => h("li", null, ui.link(treeHref(path), path)))),
    total > paths.length && muted(`${format.count(paths.length)} of ${format.count(total)}`),
  ];
}

function sessionDetails(session: Session): Child {
  return [
    ui.card("Client", ui.properties([
      ["Name", session.client ?? muted("–")],
      ["Login", session.user ?? muted("none")],
      ["Connection", connection(session)],
      ["Connected to", member(session.connected_to)],
      ["Timeout", format.duration(session.timeout_ms)],
      ["Last write via", member(session.member)],
      ["Decimal id", mono(session.id)],
    ]), closeButton(session)),
    h("div", { class: "columns" },
      ui.card("Ephemeral znodes", pathList(session.ephemerals ?? [], session.ephemeral_count)),
      ui.card("Data watches", session.watches ? pathList(session.watches, session.watches.length)
        : muted("Known only for ZooKeeper clients of this server, up to max_list_entries."))),
  ];
}

export function sessionsView(visit: Visit): Child {
  if (visit.route.length === 0) return sessionList(visit);
  if (!/^(\d+|0x[0-9a-f]+)$/i.test(visit.route[0]))
    throw new Error("a session's id is a number, in decimal or with 0x");
  const id = BigInt(visit.route[0]).toString();
  const load = async () => {
    const open = await unlessMissing(json<Session>(`/v1/sessions/${id}`, { signal: visit.signal }));
    return { open, ended: open ? undefined : (await loadEnded(visit)).find(one => one.id === id) };
  };
  return [
    ui.header(`Session ${format.hex(id)}`, { trail: [["Sessions", href("sessions")]] }),
    visit.live(load, ({ open, ended }) => (open ? sessionDetails(open) : ui.card(null,
      ui.empty("This session is not open", ended && [cause(ended), " ", ui.time(ended.time_ms),
        ended.user && h("div", null, `Its user was ${ended.user}.`)])))),
  ];
}
