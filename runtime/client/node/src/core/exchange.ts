import http from "node:http";
import https from "node:https";
import type { Route } from "./members.ts";
import { now } from "./time.ts";

export interface Reply {
  status: number;
  headers: http.IncomingHttpHeaders;
  body: Buffer;
  /** Instead of `body`. The caller must destroy it. */
  stream?: http.IncomingMessage;
}

export interface Outgoing {
  method: string;
  target: string;
  headers: Record<string, string>;
  body?: Buffer;
  isStream: boolean;
}

/** One request on one connection. It calls `onEnd` once, unless it is dropped before. */
export class Exchange {
  readonly startedAt = now();
  /** The request may have reached the member. */
  wasSent = false;
  /** When the last part of the response has arrived. */
  receivedAt = -Infinity;
  readonly #request: http.ClientRequest;
  #isOver = false;

  constructor(route: Route, outgoing: Outgoing, onEnd: (result: Reply | Error) => void) {
    const end = (result: Reply | Error) => {
      if (this.#isOver) return;
      this.#isOver = true;
      onEnd(result);
    };
    const { server, agent } = route;
    const request = (this.#request = (server.isSecure ? https : http).request({
      agent,
      host: server.host,
      port: server.port,
      method: outgoing.method,
      path: server.prefix + outgoing.target,
      headers: outgoing.headers,
    }));
    request.on("error", end).on("socket", (socket) => {
      this.wasSent = request.reusedSocket;
      if (this.wasSent) return;
      socket.once(server.isSecure ? "secureConnect" : "connect", () => {
        this.wasSent = true;
        if (request.shouldKeepAlive && !route.isLeft) server.prefer(socket.remoteAddress);
      });
    });
    request.on("response", (response) => {
      const { statusCode: status = 0, headers } = response;
      const chunks: Buffer[] = [];
      this.receivedAt = now();
      response.on("error", end);
      if (outgoing.isStream && status < 300) {
        end({ status, headers, body: Buffer.alloc(0), stream: response });
        return;
      }
      response.on("data", (chunk: Buffer) => {
        chunks.push(chunk);
        this.receivedAt = now();
      });
      response.on("end", () => {
        end({ status, headers, body: Buffer.concat(chunks) });
      });
    });
    request.end(outgoing.body);
  }

  drop(): void {
    if (!this.#isOver) this.#request.destroy();
    this.#isOver = true;
  }
}
