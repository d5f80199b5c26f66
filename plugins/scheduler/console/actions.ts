// The buttons that control jobs and runs.

import type { Child, Context } from "troupe/console";
import type { Job, Run } from "./model";

async function start(context: Context, job: string): Promise<void> {
  const { ui } = context;
  let run = "";
  const started = await ui.form({ title: `Run ${job}`, action: "Start" }, [
    { name: "key", label: "Key", value: `manual-${Date.now().toString(36)}`, required: true,
      help: "Names the run. The key can start another run once this one is in the history." },
    { name: "parameters", label: "Parameters", kind: "multiline" },
  ], async ({ key, parameters }) => {
    const reply = await context.call<{ run: string; started: boolean }>(
      "start_run", { job, key: key.trim(), parameters });
    if (!reply.started) throw new Error(`The run ${reply.run} exists already. Choose another key.`);
    run = reply.run;
  });
  if (started) context.go("job", job, run);
}

export function jobButtons(context: Context, { job, paused }: Job): Child {
  const { ui } = context;
  const action = paused ? "resume_job" : "pause_job";
  return [
    !paused && [ui.button("Run", () => start(context, job)), " "],
    ui.button(paused ? "Resume" : "Pause", () => context.call("control", { action, job })),
  ];
}

export function runButton(context: Context, job: string, { run, state }: Run): Child {
  const { ui } = context;
  const control = (action: string, label: string, body: string) => async () => {
    const danger = action === "cancel_run";
    if (await ui.confirm({ title: `${label}: ${job} ${run}?`, body, action: label, danger })) {
      await context.call("control", { action, job, run });
    }
  };
  if (state === "active") {
    return ui.button("Cancel run", control("cancel_run", "Cancel run",
      "Waiting tasks are cancelled, and workers stop the running ones."), "danger");
  }
  return state !== "succeeded" && ui.button("Rerun", control("rerun", "Rerun",
    "The tasks that did not succeed run again. The others keep their results."));
}
