import { readFileSync, statSync } from "node:fs";
import { TroupeError } from "../errors.ts";
import { checkOptions } from "./checks.ts";
import { type ConnectOptions, TLS_OPTIONS, type TlsOptions } from "./options.ts";

export function isTlsSwitchedOff(): boolean {
  return process.env.TROUPE_TLS === "false" || process.env.TROUPE_TLS === "0";
}

/** The error omits the file's name, which may be a misplaced token. */
function read(file: string, subject: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    throw new TroupeError(
      "bad_request",
      `${subject} cannot be read: ${String((error as NodeJS.ErrnoException).code)}`,
    );
  }
}

function bearer(token: string): string {
  if (/^[!-~]+$/.test(token.trim())) return `Bearer ${token.trim()}`;
  throw new TroupeError("bad_request", "a token must be one word of printable ASCII characters");
}

/** Adds the CAs of TROUPE_TLS_CA, unless the options have some. */
export function withTrust(tls: TlsOptions = {}): TlsOptions {
  checkOptions("tls", tls, TLS_OPTIONS);
  if (tls.ca && !String(tls.ca).includes("-----BEGIN ")) {
    throw new TypeError("tls.ca has no PEM certificate; pass the file's contents, not its name");
  }
  const file = process.env.TROUPE_TLS_CA;
  if (tls.ca || !file || isTlsSwitchedOff()) return tls;
  const ca = read(file, "the file of TROUPE_TLS_CA");
  if (ca.includes("-----BEGIN CERTIFICATE-----")) return { ...tls, ca };
  throw new TroupeError(
    "bad_request",
    `TROUPE_TLS_CA: ${file} has no PEM certificate; name the CA's file`,
  );
}

/** The client's password or token. The fields are private, so `console.log` omits them. */
export class Login {
  readonly #file?: string;
  #header = "";

  constructor({ token, tokenFile, user, password }: ConnectOptions) {
    const count = [token, tokenFile, user].filter(Boolean).length;
    if (count > 1) {
      throw new TroupeError("bad_request", "set only one of token, tokenFile and user");
    }
    if (password && !user) throw new TroupeError("bad_request", "a password needs a user");
    if (count === 0) {
      token = process.env.TROUPE_AUTH_TOKEN;
      tokenFile = process.env.TROUPE_AUTH_TOKEN_FILE;
    }
    if (token) {
      this.#header = bearer(token);
    } else if (tokenFile) {
      this.#file = tokenFile;
      this.#header = bearer(read(tokenFile, "the token file"));
    } else if (user) {
      this.#header = `Basic ${Buffer.from(`${user}:${password ?? ""}`).toString("base64")}`;
    }
  }

  /** The value of Authorization; empty without credentials. */
  get header(): string {
    return this.#header;
  }

  /** Reads the token file again, and returns whether it has another token than the rejected one. */
  renew(rejected: string): boolean {
    try {
      if (!this.#file || !statSync(this.#file).isFile()) return false; // A pipe could block.
      this.#header = bearer(read(this.#file, "the token file"));
      return this.#header !== rejected;
    } catch {
      return false;
    }
  }
}
