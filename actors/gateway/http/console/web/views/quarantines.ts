// The recipe handlers that have crashed, hung or stalled.
import type { Child } from "troupe/console";
import { json } from "../api";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit } from "../visit";

interface Quarantine {
  mount: string;
  plugin: string;
  version: string;
  handler: string;
  kind: string;
  cause: string;
  state: string;
  message: string;
  member: number;
  time_ms: number;
  faults: number;
}

const { h } = ui;

function resume({ mount }: Quarantine): Promise<boolean> {
  return ui.form({
    title: `Resume the recipe at ${mount}?`,
    body: "All its handlers run again. Unless the cause is fixed, one can stop another member.",
    action: "Resume recipe", danger: true,
  }, [{
    name: "force", kind: "checkbox",
    label: "Force: resume even if a voter is missing and the quorum is at risk",
  }], async ({ force }) => {
    await json("/v1/quarantines/resume", { body: { name: mount, force: force === "true" } });
    ui.toast(`Resumed ${mount}`);
  });
}

function draw({ quarantines }: { quarantines: Quarantine[] }): Child {
  return ui.card(null, ui.table<Quarantine>([
    ["Recipe", ({ mount, plugin, version }) =>
      [h("div", null, mono(mount)), muted(`${plugin} ${version}`)]],
    ["Handler", ({ kind, handler }) => [h("div", null, mono(handler)), muted(kind)]],
    ["State", ({ state }) =>
      ui.badge(state.replace("_", " "), state === "quarantined" ? "bad" : "warn")],
    ["Last fault", ({ cause, member, time_ms }) =>
      [h("div", null, `${cause} on member ${member}`), ui.time(time_ms)]],
    ["Faults", ({ faults }) => faults, "right"],
    ["Details", ({ message }) => message],
    ["", entry => ui.button("Resume", () => resume(entry)), "right"],
  ], quarantines, "No handler is quarantined."));
}

export function quarantinesView(visit: Visit): Child {
  return [
    ui.header("Quarantines", { subtitle: "Recipe handlers that have crashed, hung or stalled" }),
    visit.live(() => json<{ quarantines: Quarantine[] }>("/v1/quarantines",
      { signal: visit.signal }), draw),
  ];
}
