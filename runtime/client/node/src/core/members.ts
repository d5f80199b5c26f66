import dns from "node:dns";
import http from "node:http";
import https from "node:https";
import type { LookupFunction } from "node:net";
import { createSecureContext, type SecureContext } from "node:tls";
import { TroupeError } from "../errors.ts";
import { isTlsSwitchedOff, withTrust } from "./login.ts";
import type { ConnectOptions } from "./options.ts";

const IDLE_CONNECTION_MS = 20_000; // The server allows 30 s.
const LOOKUP_PATIENCE_MS = 1000;

function rotated<T>(items: T[], steps: number): T[] {
  return items.map((_, index) => items[(index + steps) % items.length]);
}

/** One entry of `servers`. It may stand for several members: a name, or a load balancer. */
export class Server {
  readonly url: string;
  readonly isSecure: boolean;
  readonly host: string;
  readonly port: number;
  readonly prefix: string;
  /** From the last successful lookup. New connections try them in order. */
  addresses: dns.LookupAddress[] = [];

  constructor(entry: string, number: number, hasTls: boolean, hasLogin: boolean) {
    const hasScheme = entry.includes("://");
    const url = URL.parse(hasScheme ? entry : `${hasTls ? "https" : "http"}://${entry}`);
    this.prefix = url?.pathname.replace(/\/+$/, "") ?? "";
    if (
      !url ||
      !/^https?:$/.test(url.protocol) ||
      this.prefix === "/v1" ||
      url.username + url.password + url.search + url.hash
    ) {
      throw new TroupeError(
        "bad_request",
        `entry ${number} of servers must be ` +
          "http[s]://HOST:PORT[/PREFIX], without /v1 and without credentials",
      );
    }
    this.url = url.origin + this.prefix;
    this.isSecure = url.protocol === "https:";
    this.host = url.hostname.replace(/^\[|\]$/g, "");
    this.port = Number(url.port) || (this.isSecure ? 443 : 80);
    if (hasTls && !this.isSecure) {
      throw new TroupeError("bad_request", `the option tls needs https:// instead of ${this.url}`);
    }
    const isLocal = /^(localhost|127\.\d+\.\d+\.\d+|::1)$/.test(this.host);
    if (!this.isSecure && hasLogin && !isLocal && !hasScheme && !isTlsSwitchedOff()) {
      throw new TroupeError(
        "bad_request",
        `a token or password is not sent to ${url.host} ` +
          `without TLS, because it could be read on the network; write https://${url.host}, or ` +
          `allow plain text with http://${url.host} or TROUPE_TLS=false`,
      );
    }
  }

  /** Keeps the order of the known addresses, and uses them while the name server fails. */
  lookup(skip: number): LookupFunction {
    return (host, _options, callback) => {
      let isAnswered = false;
      const answer = (error: Error | null) => {
        if (isAnswered) return;
        isAnswered = true;
        clearTimeout(timer);
        callback(this.addresses.length ? null : error, rotated(this.addresses, skip));
      };
      const timer = this.addresses.length
        ? setTimeout(answer, LOOKUP_PATIENCE_MS, null)
        : undefined;
      dns.lookup(host, { all: true }, (error, found) => {
        if (!error) {
          const known = this.addresses.map((each) => each.address);
          const rank = (each: dns.LookupAddress) =>
            known.includes(each.address) ? known.indexOf(each.address) : known.length;
          this.addresses = found.toSorted((a, b) => rank(a) - rank(b));
        }
        answer(error);
      });
    };
  }

  /** Makes new connections start at the address that has accepted one. */
  prefer(address: string | undefined): void {
    const index = this.addresses.findIndex((each) => each.address === address);
    if (index > 0) this.addresses = rotated(this.addresses, index);
  }
}

/** The destination of attempts, from one failover to the next. */
export interface Route {
  readonly server: Server;
  readonly agent: http.Agent;
  /** The client has moved to another member. */
  isLeft: boolean;
  /** The start of the first aborted attempt since the member's last answer. */
  unansweredSince?: number;
  /** Aborts when the member turns out to be silent. */
  readonly silence: AbortController;
}

/** Sends all requests to one member until that member fails. */
export class Members {
  readonly servers: Server[];
  current: Route;
  readonly #secureContext?: SecureContext;
  #turn = 0;

  constructor(options: ConnectOptions, hasLogin: boolean) {
    const given = options.servers ?? "127.0.0.1:2180";
    const entries = String(given).split(",");
    this.servers = entries.map(
      (entry, index) => new Server(entry.trim(), index + 1, options.tls !== undefined, hasLogin),
    );
    if (this.servers.some((server) => server.isSecure)) {
      this.#secureContext = createSecureContext(withTrust(options.tls));
    }
    this.current = this.#route(0, 0, true);
  }

  /** The number of known addresses, and at least one for each server. */
  get count(): number {
    return this.servers.reduce((sum, server) => sum + (server.addresses.length || 1), 0);
  }

  /** Returns the route for a session's spare keepalive with this number, counted from 1. */
  spare(number: number): Route {
    return this.#route(this.#turn + number, Math.floor(number / this.servers.length), false);
  }

  /** Moves on, unless another attempt has done so. The failed server gets its next address. */
  failOver(failed: Route, isSilent: boolean): void {
    failed.isLeft ||= this.count > 1;
    if (failed === this.current) {
      failed.server.addresses = rotated(failed.server.addresses, 1);
      this.closeIdleConnections();
      this.current = this.#route(++this.#turn, 0, true);
    }
    if (isSilent) failed.silence.abort();
  }

  /** The route's other connections close when their requests end. */
  closeIdleConnections(): void {
    const { agent } = this.current;
    agent.maxFreeSockets = 0;
    for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
  }

  #route(turn: number, skip: number, keepAlive: boolean): Route {
    const server = this.servers[turn % this.servers.length];
    const settings = {
      keepAlive,
      timeout: IDLE_CONNECTION_MS,
      autoSelectFamily: true,
      lookup: server.lookup(skip),
    };
    const agent = server.isSecure
      ? new https.Agent({ ...settings, secureContext: this.#secureContext })
      : new http.Agent(settings);
    return { server, agent, isLeft: false, silence: new AbortController() };
  }
}
