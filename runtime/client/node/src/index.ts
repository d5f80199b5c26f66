/// <reference types="node" preserve="true" />
/// <reference lib="esnext.disposable" preserve="true" />
export type { Bytes } from "./api/codec.ts";
export { connect } from "./client.ts";
export type { CreateOptions, Troupe, VersionOptions, Znode } from "./client.ts";
export type { ConnectOptions } from "./core/options.ts";
export type { Session } from "./core/session.ts";
export type { Duration } from "./core/time.ts";
export { hasCode, Permanent, RetryLater, TroupeError } from "./errors.ts";
export type { Format, HandleOptions, SignalOptions } from "./format.ts";
export type { Job, JobOptions } from "./jobs/job.ts";
export { RunFailed } from "./jobs/run.ts";
export type { ResultOptions, Run, RunStatus, WaitOptions } from "./jobs/run.ts";
export { StartError } from "./jobs/starts.ts";
export type { RunInput, RunOptions } from "./jobs/starts.ts";
export type { Lock, LockOptions } from "./lock.ts";
export type { ConsumeOptions, Message } from "./queue/consumer.ts";
export type { PutOptions, Queue } from "./queue/queue.ts";
export type { Instance, Registration } from "./service.ts";
export type { PublishOptions, Topic, TopicConsumerOptions, TopicRecord } from "./topic.ts";
export type { Watch, WatchEvent, WatchOptions } from "./watch.ts";
export type { Task, TaskHandler } from "./worker/task.ts";
export type { Worker, WorkerOptions, WorkerSettings } from "./worker/worker.ts";
