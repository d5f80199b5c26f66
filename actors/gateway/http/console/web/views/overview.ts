// The applications' work, the members of the ensemble, and the health and load of this server.
import type { Child, Tone } from "troupe/console";
import { json } from "../api";
import { Health, Trial, loadHealth } from "../health";
import { Identity } from "../identity";
import { Recipe } from "../recipes";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit } from "../visit";
import { Measure, Sample, loadSample, meanMs, perSecond } from "./metrics";
import { workSummary } from "./work";

interface Member {
  id: number;
  role: string;
  state: string;
  lag?: number;
  address: string;
  client_address?: string;
}

const { h, format } = ui;
const historyMs = 300000;
/** Samples that are further apart enclose a time in which the page was not looking. */
const maxStepMs = 5000;
/** The history outlasts navigation. */
let samples: Sample[] = [];

async function addSample(signal: AbortSignal): Promise<number> {
  const sample = await loadSample(signal);
  // A refresh can follow a poll at once, and a rate over milliseconds is only noise.
  if (samples.length === 0 || sample.atMs - samples[samples.length - 1].atMs > 500)
    samples = [...samples.filter(({ atMs }) => sample.atMs - atMs < historyMs), sample];
  return sample.atMs;
}

function current(name: string): number | undefined {
  return samples[samples.length - 1].values.get(name);
}

function trialCard(trial: Trial): Child {
  return ui.card("Trial beside ZooKeeper", [
    ui.stats([
      ["Lag", trial.serving ? format.duration(trial.lag_ms) : "–"],
      ["Verified transactions", format.count(trial.verified)],
      ["Mismatches", format.count(trial.mismatches), trial.mismatches > 0 ? "bad" : "good"],
    ]),
    ui.properties([["Leader", mono(trial.leader)], ["Members", mono(trial.members || "unknown")]]),
    muted("ZooKeeper decides every write, so this console can only read."),
  ]);
}

function summary(health: Health): Child {
  const count = (name: string): string => format.count(current(name) ?? 0);
  const serving = health.status === "serving";
  const starting = health.trial ? "no copy" : "no quorum";
  const started = 1000 * (current("process_start_time_seconds") ?? 0);
  return [
    ui.stats([
      ["Health", health.status === "starting" ? starting : health.status.replace("_", "-"),
        serving ? "good" : "bad"],
      ["Role", health.mode === "starting" ? "–" : health.mode ?? "–"],
      ["Znodes", count("troupe_tree_znodes")],
      ["Sessions", count("troupe_tree_sessions")],
      ["Watches", count("troupe_tree_watches")],
      ["Uptime", format.duration(Math.max(1, Math.round((Date.now() - started) / 1000)) * 1000)],
    ]),
    health.trial && trialCard(health.trial),
  ];
}

function memoryCard(): Child {
  const used = current("troupe_tree_size_bytes") ?? 0;
  const limit = current("troupe_tree_max_bytes") ?? 0;
  const bytes = (name: string): string => {
    const value = current(name);
    return value === undefined ? "–" : format.bytes(value);
  };
  return ui.card("Memory and disk", [
    h("div", null, "The tree takes ", h("strong", null, format.bytes(used)),
      limit > 0 ? ` of ${format.bytes(limit)} (${Math.round(100 * used / limit)} %)`
        : ", without a limit"),
    limit > 0 && ui.meter(used, limit, current("troupe_tree_nearly_full") ? "bad" : "info"),
    ui.properties([["Resident memory", bytes("process_resident_memory_bytes")],
      ["Transaction log", bytes("troupe_storage_log_bytes")],
      ["Free disk space", bytes("troupe_storage_free_bytes")]]),
  ]);
}

function chart(title: string, series: [label: string, measure: Measure][],
               label: (value: number) => string): Child {
  const later = samples.slice(1);
  const valuesOf = (measure: Measure): number[] => later.map((sample, index) =>
    (sample.atMs - samples[index].atMs > maxStepMs ? NaN : measure(samples[index], sample)));
  return ui.chart(title, later.map(({ atMs }) => atMs),
    series.map(([name, measure]) => [name, valuesOf(measure)]), label);
}

function charts(): Child {
  const { rate } = format;
  return h("div", { class: "columns pairs" },
    chart("Requests", [["ZooKeeper", perSecond("troupe_zookeeper_requests_total")],
      ["Native and HTTP", perSecond("troupe_rpc_operations_total")],
      ["Recipe calls", perSecond("troupe_rpc_recipe_calls_total")]], rate),
    chart("Latency", [["ZooKeeper request", meanMs("troupe_zookeeper_request_seconds")],
      ["Disk sync", meanMs("troupe_storage_sync_seconds")]], format.duration),
    chart("Disk syncs", [["Syncs", perSecond("troupe_storage_sync_seconds_count")],
      ["Transactions", perSecond("troupe_storage_transactions_total")]], rate),
    memoryCard());
}

function transferTo({ id }: Member): Promise<boolean> {
  return ui.form({
    title: `Make member ${id} the leader?`,
    body: "Writes pause briefly during the handover. This needs the credentials of a super user.",
    action: "Transfer", danger: true,
  }, [], async () => {
    await json("/v1/members/transfer-leader", { body: { id } });
    ui.toast(`The leader is handing over to member ${id}`);
  });
}

function membersTable(members: Member[], identity: Identity): Child {
  const tones: Record<string, Tone> = { synced: "good", unreachable: "bad", unknown: "neutral" };
  const canLead = (member: Member): boolean =>
    identity.admin && member.role === "follower" && member.state === "synced";
  return ui.table<Member>([
    ["Member", member => h("strong", null, member.id)],
    ["Role", member => ui.badge(member.role, member.role === "leader" ? "info" : "neutral")],
    ["State", member => ui.badge(member.state.replace("_", " "), tones[member.state] ?? "warn")],
    ["Peer address", member => mono(member.address)],
    ["Lag (transactions)", ({ lag }) => (lag === undefined ? muted("–") : format.count(lag)),
      "right"],
    ["", member => canLead(member) && ui.button("Make leader", () => transferTo(member)), "right"],
  ], members, ["This server runs alone. To try three members, run ", mono("./dev run ensemble"),
    "."]);
}

export function overviewView(visit: Visit, identity: Identity,
                             recipes: () => Recipe[] | undefined): Child {
  const { signal } = visit;
  let health: Health | null | undefined;
  const updateHealth = (): Promise<Health> => loadHealth(signal).then(
    loaded => (health = loaded),
    error => {
      health = null;
      throw error;
    });
  // Both live elements share one request for each sample.
  let sampling: Promise<number> | undefined;
  const sample = (): Promise<number> => (sampling ??= addSample(signal).finally(() => {
    setTimeout(() => (sampling = undefined), 500);
  }));
  const loadMembers = async (): Promise<Member[]> => (health?.mode === "standalone" ? []
    : (await json<{ members: Member[] }>("/v1/members", { signal })).members);
  return [
    ui.header("Overview", { subtitle: `The server at ${location.host}` }),
    workSummary(visit, identity.admin, () => health, recipes),
    visit.live(() => Promise.all([updateHealth(), sample()]), ([loaded]) => summary(loaded), 1000),
    ui.card("Members", visit.live(loadMembers, members => membersTable(members, identity), 1000)),
    visit.live(sample, charts, 1000),
  ];
}
