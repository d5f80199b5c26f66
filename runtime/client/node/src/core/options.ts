import type { SecureContextOptions } from "node:tls";
import { type Kinds, SIGNAL } from "./checks.ts";
import type { Duration } from "./time.ts";

/** As for `tls.createSecureContext`: the contents of files, not their names. */
export type TlsOptions = Pick<SecureContextOptions, keyof typeof TLS_OPTIONS>;

export const TLS_OPTIONS = {
  ca: "any",
  cert: "any",
  key: "any",
  pfx: "any",
  passphrase: "a string",
  crl: "any",
  ciphers: "a string",
  minVersion: "a string",
} as const;

export interface ConnectOptions {
  /** The members' HTTP addresses, as a list or separated by commas; by default 127.0.0.1:2180. */
  servers?: string | readonly string[];
  /** With it, all servers use https. Without `ca`, https trusts TROUPE_TLS_CA or the system. */
  tls?: TlsOptions;
  /** Without a login, TROUPE_AUTH_TOKEN or TROUPE_AUTH_TOKEN_FILE supplies the token. */
  token?: string;
  /** The file is read again when the server rejects its token. */
  tokenFile?: string;
  /** A digest identity. */
  user?: string;
  password?: string;
  /** By default 10 s. A stated one above the server's maximum is refused. */
  sessionTimeout?: Duration;
  /** For the attempts of one call, beside its wait; by default 10 s. */
  timeout?: Duration;
  /** For the reconnection of a long-running call; by default unlimited. */
  maxOutage?: Duration;
  /** Makes `connect` wait through an outage, instead of failing after `timeout`. */
  waitForServer?: boolean;
  /** Receives warnings; by default `console.warn`. */
  log?: (message: string) => void;
  /** Limits only the connecting. */
  signal?: AbortSignal;
}

export const CONNECT_OPTIONS: Kinds<ConnectOptions> = {
  servers: "any",
  tls: "an object",
  token: "a string",
  tokenFile: "a string",
  user: "a string",
  password: "a string",
  sessionTimeout: "any",
  timeout: "any",
  maxOutage: "any",
  waitForServer: "true or false",
  log: "a function",
  ...SIGNAL,
};
