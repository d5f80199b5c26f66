// The results of the scheduler's methods (scheduler.capnp), and the colours of states.

import type { Child, Context, Tone } from "troupe/console";

export interface Placement {
  labels: string[];
  costs: { name: string; amount: number }[];
  patience_ms: number;
}

export interface Run {
  run: string;
  state: string;
  due_ms: number;
  started_ms: number;
  ended_ms: number;
  tasks: number;
  overdue: boolean;
  revision: number;
  archived: boolean;
  waiting: string;
  started_by: string;
  repaired_by: string;
  key: string;
  tenant: string;
  priority: number;
  in_backlog: boolean;
  placement?: Placement;
}

export interface Backlog {
  runs: number;
  scheduled: number;
  postponed: number;
  oldest_ms: number;
  deleting: number;
  tenants: { name: string; amount: number }[];
}

export interface Job {
  job: string;
  revision: number;
  paused: boolean;
  quarantined: boolean;
  schedule: string;
  timezone: string;
  tasks: number;
  next_ms: number;
  active_runs: number;
  runs: Run[];
  failing: boolean;
  last_success_ms: number;
  held_fire_times: number;
  backlog?: Backlog;
  recently_succeeded: number;
  recently_failed: number;
  by_program: boolean;
  repairable_runs: number;
}

export interface Environment {
  env: { name: string; value: string }[];
  secrets: string[];
}

export interface TaskDefinition extends Environment {
  name: string;
  command: string;
  depends_on: string[];
  rule: string;
  timeout_ms: number;
  for_each: string;
  shards: number;
  max_attempts: number;
  labels: string[];
}

export interface JobDefinition extends Environment {
  tasks: TaskDefinition[];
  overlap: string;
  backlog: number;
  tenant_limit: number;
  follows: string[];
  parameters?: string;
  parameters_base64?: string;
  skip_dates: string[];
  on_failure?: { receiver: string; webhook: string; queue: string; topic: string; job: string };
  job_set: string;
}

export interface JobDetails {
  summary: Job;
  definition: JobDefinition;
}

export interface Attempt {
  attempt: number;
  worker: string;
  assigned_ms: number;
  started_ms: number;
  ended_ms: number;
  reason: string;
  error: string;
  log: string;
}

export interface Task {
  task: string;
  state: string;
  reason: string;
  ready_ms: number;
  overdue: boolean;
  attempts: Attempt[];
}

const TONES: Record<string, Tone> = {
  active: "info", assigned: "info", running: "info", succeeded: "good", failed: "bad", dead: "bad",
  ready: "warn", retry_wait: "warn", lost: "warn", paused: "warn", cancelling: "warn",
  waiting: "warn",
};

/** Returns the colour of a run's or task's state. */
export const toneOf = (state: string): Tone => TONES[state] ?? "neutral";

/** Turns an identifier such as `retry_wait` into words. */
export const words = (identifier: string): string => identifier.replace(/_/g, " ");

/** The API reports a run that waits its turn as active. */
export const shownState = ({ state, waiting }: { state: string; waiting?: string }): string =>
  waiting ? "waiting" : state;

export function stateBadge({ ui }: Context, subject: Run | Task): Child {
  const [state, overdue] = [shownState(subject), subject.overdue];
  return [ui.badge(words(state), toneOf(state)), overdue && [" ", ui.badge("overdue", "warn")]];
}

/** Returns the time between two moments, or a dash unless both have passed. */
export function elapsed({ ui }: Context, fromMs: number, untilMs: number): string {
  return fromMs > 0 && untilMs > 0 ? ui.format.duration(Math.max(0, untilMs - fromMs)) : "–";
}

/** Names a run as the commands accept it: by its key, also if its own name is a hash. */
export const runLabel = ({ run, key }: Run): string => (key ? `k-${key}` : run);

export function runLink(context: Context, job: string, run: Run): Child {
  return context.ui.link(runHref(context, job, run.run), runLabel(run));
}

export function runHref(context: Context, job: string, run: string, task?: string): string {
  return context.href("job", job, run, ...task ? [task] : []);
}
