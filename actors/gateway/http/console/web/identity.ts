// Finds out who the user is, and whether the server wants a login.
import { credentials, isError, isOutage, json, request } from "./api";

export interface Identity {
  /** The user's name; undefined without credentials. */
  name?: string;
  /** The credentials belong to one of the server's users. */
  verified?: boolean;
  /** The administrative routes are open to the user. */
  admin: boolean;
  /** "advised": the server hides something from the user. "required": it serves nothing. */
  login: "unnecessary" | "advised" | "required";
}

interface Caller {
  identities: { scheme: string; id: string }[];
  admin: boolean;
  has_admins: boolean;
}

/** Uses the stored credentials, or else `authorization`. Rejects for invalid ones. */
export async function loadIdentity(authorization?: string): Promise<Identity> {
  const headers = authorization ? { Authorization: authorization } : undefined;
  const caller = await json<Caller>("/v1/identity", { headers });
  const user = caller.identities.find(({ scheme }) => scheme === "user");
  const subject = user ?? caller.identities.filter(({ scheme }) => scheme !== "ip").pop();
  const name = subject?.scheme === "digest" ? subject.id.split(":")[0] : subject?.id;
  let login: Identity["login"] = caller.has_admins && !caller.admin ? "advised" : "unnecessary";
  try {
    await request("/v1/tree/?children&limit=1&consistency=local", { headers });
  } catch (error) {
    if (isError(error, "auth_failed")) login = "required";
    else if (isError(error, "no_auth")) login = "advised";
    else if (!isOutage(error) && !isError(error, "unimplemented")) throw error;
  }
  return { name, verified: user !== undefined, admin: caller.admin, login };
}

/** Drops stored credentials that the server no longer accepts. */
export async function currentIdentity(): Promise<Identity> {
  try {
    return await loadIdentity();
  } catch (error) {
    if (!isError(error, "auth_failed") || !credentials.get()) throw error;
    credentials.clear();
    return loadIdentity();
  }
}
