// The dialogs that change users, roles, tokens and the mode of access control.
import type { Child, Field } from "troupe/console";
import { json, request } from "../api";
import { ui } from "../toolkit/index";
import { mono } from "../toolkit/widgets";
import { href } from "../visit";

export interface Grant {
  path: string;
  permissions: string[];
}

const dayMs = 86400000;
const identityField: Field =
  { name: "identity", label: "Identity", help: "Such as x509:CN=ann or sasl:ann." };
const pathField: Field = { name: "path", label: "Path", required: true };

export function route(...names: string[]): string {
  // Such a name would select another route.
  if (names.some(name => /^\.\.?$|\//.test(name)))
    throw new Error("a name cannot be . or .., nor contain a slash");
  return "/v1/" + names.map(encodeURIComponent).join("/");
}

/** Asks for a confirmation, and then sends the request. */
function withdraw(title: string, body: Child, action: string, path: string,
                  fields?: object): Promise<boolean> {
  return ui.form({ title, body, action, danger: true }, [],
    () => request(path, fields ? { body: fields } : { method: "DELETE" }));
}

export async function changeMode(): Promise<void> {
  const current = await json<{ mode: string }>("/v1/auth");
  await ui.form({ title: "Change the mode", action: "Set mode", danger: true }, [{
    name: "mode", label: "Mode", choices: ["on", "audit-only", "off"], value: current.mode,
    help: "Only the mode on denies requests without a grant. The mode audit-only logs them.",
  }], ({ mode }) => request("/v1/auth", { method: "PUT", body: { mode } }));
}

export function addUser(): Promise<boolean> {
  return ui.form({ title: "Add a user", action: "Add" }, [
    { name: "user", label: "Name", required: true },
    { ...identityField, label: "Identity (optional)" },
  ], ({ user, identity }) =>
    request(route("users", user), { body: { identities: identity ? [identity] : [] } }));
}

export async function removeUser(user: string): Promise<void> {
  if (await withdraw(`Remove the user ${user}?`, "The user's tokens and connections end at once.",
    "Remove", route("users", user))) location.assign(href("access"));
}

export function addIdentity(user: string): Promise<boolean> {
  return ui.form({ title: `Add an identity to ${user}`, action: "Add" },
    [{ ...identityField, required: true }],
    ({ identity }) => request(route("users", user), { body: { identities: [identity] } }));
}

export function removeIdentity(user: string, identity: string): Promise<boolean> {
  return withdraw("Remove this identity?", [mono(identity), ` no longer logs in as ${user}.`],
    "Remove", route("users", user, "remove-identities"), { identities: [identity] });
}

export async function assignRole(user: string): Promise<void> {
  const { roles } = await json<{ roles: { name: string }[] }>("/v1/roles");
  if (roles.length === 0) throw new Error("there is no role; add one on the page Access");
  await ui.form({ title: `Give a role to ${user}`, action: "Give" },
    [{ name: "role", label: "Role", choices: roles.map(({ name }) => name) }],
    ({ role }) => request(route("users", user, "roles", role), { method: "PUT" }));
}

export function unassignRole(user: string, role: string): Promise<boolean> {
  return withdraw(`Take the role ${role} from ${user}?`, "Its grants stop applying at once.",
    "Take away", route("users", user, "roles", role));
}

export async function createToken(user: string): Promise<void> {
  let token = "";
  const created = await ui.form({ title: `Create a token for ${user}`, action: "Create" }, [{
    name: "days", label: "Lifetime in days", kind: "number", value: "30",
    help: "Without a lifetime, the token is valid until it is revoked.",
  }], async ({ days }) => {
    if (days !== "" && Number(days) <= 0) throw new Error("the lifetime must be positive");
    const body = days === "" ? {} : { lifetime_ms: Math.ceil(Number(days) * dayMs) };
    ({ token } = await json<{ token: string }>(route("users", user, "tokens"), { body }));
  });
  if (!created) return;
  await ui.show(`The new token of ${user}`,
    [ui.code(token), "Copy it now. The server keeps only its hash, and cannot show it again."]);
}

export function revokeToken(id: string): Promise<boolean> {
  return withdraw("Revoke this token?", ["The connections that use ", mono(id), " end at once."],
    "Revoke", route("tokens", id));
}

/** Without `role`, the dialog asks for the name of a new one. */
export function addGrant(role?: string): Promise<boolean> {
  const nameFields: Field[] = role ? [] : [{ name: "role", label: "Role", required: true }];
  return ui.form({ title: role ? `Add a grant to ${role}` : "Add a role", action: "Grant" }, [
    ...nameFields,
    { ...pathField, help: "A znode with its subtree. The last part may end in *." },
    { name: "permissions", label: "Permissions",
      choices: ["read", "read,write", "write", "admin"] },
  ], values => request(route("roles", role ?? values.role, "grant"),
    { body: { path: values.path, permissions: values.permissions.split(",") } }));
}

export function revokeGrant(role: string, { path, permissions }: Grant): Promise<boolean> {
  return withdraw("Revoke this grant?",
    [`The role ${role} loses ${permissions.join(", ")} on `, mono(path), "."],
    "Revoke", route("roles", role, "revoke"), { path, permissions });
}

export async function removeRole(role: string): Promise<void> {
  if (await withdraw(`Remove the role ${role}?`, "Only a role that no user has can be removed.",
    "Remove", route("roles", role))) location.assign(href("access"));
}

export async function explain(user: string): Promise<void> {
  let verdict = { allowed: false, reason: "" };
  const answered = await ui.form({ title: `Explain a request of ${user}`, action: "Explain" },
    [{ name: "permission", label: "Permission", choices: ["read", "write", "admin"] }, pathField],
    async values => {
      const query = Object.entries({ user, ...values })
        .map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&");
      verdict = await json(`/v1/auth/explain?${query}`);
    });
  if (!answered) return;
  await ui.show(`${verdict.allowed ? "Allowed" : "Denied"} with the mode on`,
    ui.notice(verdict.allowed ? "good" : "bad", verdict.reason));
}
