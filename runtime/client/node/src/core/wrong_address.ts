import net from "node:net";
import { TroupeError } from "../errors.ts";
import type { Server } from "./members.ts";

const PROBE = "srvr / \r\n\r\n"; // A four-letter word for ZooKeeper, and invalid elsewhere.
const PROBE_TIMEOUT_MS = 1000;
const LOCAL_ENSEMBLE =
  "; a local ensemble, such as the demo, is at 127.0.0.1:2171,127.0.0.1:2172,127.0.0.1:2173";

/** No wait cures this error. */
export class WrongAddress extends TroupeError {}

function isLocal(server: Server): boolean {
  return server.host === "127.0.0.1" || server.host === "localhost";
}

/** Returns the advice for a client that no member has answered. */
export function addressHint(server: Server): string {
  return (
    "; check that the server runs, that this is its gateway.http port (not ZooKeeper's), " +
    "and whether that needs https://" +
    (isLocal(server) && server.port === 2180 ? LOCAL_ENSEMBLE : "")
  );
}

/** Returns "" for a port that just closes the connection, as an overloaded server may. */
async function portKind(server: Server): Promise<string> {
  if (server.isSecure) return "";
  const reply = await new Promise<string>((resolve) => {
    const socket = net.connect({ host: server.host, port: server.port, timeout: PROBE_TIMEOUT_MS });
    socket.on("data", (data) => {
      resolve(data.toString("latin1"));
      socket.destroy();
    });
    socket
      .on("timeout", () => socket.destroy())
      .on("error", () => {
        resolve("");
      });
    socket
      .on("close", () => {
        resolve("");
      })
      .write(PROBE);
  });
  if (/^(Zookeeper|This ZooKeeper|srvr is not)/.test(reply)) return "ZooKeeper";
  return reply.includes("Cap'n Proto") ? "native" : "";
}

/** Throws if the port of every server answers in another protocol. */
export async function checkPorts(servers: Server[]): Promise<void> {
  const kinds = await Promise.all(servers.map(portKind));
  if (kinds.includes("")) return;
  const [first] = servers;
  const host = net.isIPv6(first.host) ? `[${first.host}]` : first.host;
  throw new WrongAddress(
    "unavailable",
    `wrong address: ${first.url} is a ${kinds[0]} port; use ` +
      `the gateway.http port, by default http://${host}:2180` +
      (isLocal(first) ? LOCAL_ENSEMBLE : ""),
  );
}
