// Users, roles and tokens, and the mode of access control.
import type { Child, Tone } from "troupe/console";
import { json } from "../api";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit, href } from "../visit";
import * as actions from "./access_actions";

interface Status {
  mode: string;
  users: number;
  roles: number;
  grants: number;
  tokens: number;
}

interface Token {
  id: string;
  created_ms: number;
  expires_ms: number | null;
  expired: boolean;
}

interface User {
  name: string;
  admin: boolean;
  identities: string[];
  roles: string[];
  tokens: Token[];
}

interface Role {
  name: string;
  users: string[];
  grants: actions.Grant[];
}

const { h } = ui;
/** The lists can have a thousand users, so they are loaded less often than other views. */
const intervalMs = 5000;
const maxGrantsInRow = 3;
const trail = [["Access", href("access")]] as const;
const modeTones: Record<string, Tone> = { on: "good", "audit-only": "warn", off: "bad" };

function link(list: "users" | "roles", name: string): Child {
  return ui.link(href("access", list, name), name);
}

function links(list: "users" | "roles", names: string[]): Child {
  return names.length === 0 ? muted("none")
    : names.map((name, index) => [index > 0 && ", ", link(list, name)]);
}

function grantLines({ grants }: Role): Child {
  return [
    grants.slice(0, maxGrantsInRow).map(({ path, permissions }) =>
      h("div", null, mono(path), " ", muted(permissions.join(", ")))),
    grants.length > maxGrantsInRow && muted(`and ${grants.length - maxGrantsInRow} more`)];
}

function drawPolicy([status, { users }, { roles }]:
                    [Status, { users: User[] }, { roles: Role[] }]): Child {
  return [
    status.mode !== "on" && ui.notice("warn", "Grants are not enforced: only ACLs apply."),
    ui.card(null, ui.stats([["Mode", status.mode, modeTones[status.mode]], ["Users", status.users],
      ["Roles", status.roles], ["Grants", status.grants], ["Tokens", status.tokens]])),
    ui.card("Users", ui.table<User>([
      ["User", ({ name, admin }) =>
        [link("users", name), admin && [" ", ui.badge("admin", "info")]]],
      ["Roles", user => links("roles", user.roles)],
      ["Identities", ({ identities }) => identities.map(text => h("div", null, mono(text)))],
      ["Valid tokens", ({ tokens }) => tokens.filter(({ expired }) => !expired).length, "right"],
    ], users, "There is no user."), ui.button("Add user", actions.addUser)),
    ui.card("Roles", ui.table<Role>([
      ["Role", ({ name }) => link("roles", name)],
      ["Grants", grantLines],
      ["Users", role => role.users.length, "right"],
    ], roles, "There is no role."), ui.button("Add role", () => actions.addGrant())),
  ];
}

function drawUser({ name, admin, identities, roles, tokens }: User): Child {
  return [
    admin && ui.notice("info", "This user is an administrator."),
    ui.card("Roles", ui.table<string>([
      ["Role", role => link("roles", role)],
      ["", role => ui.button("Take away", () => actions.unassignRole(name, role)), "right"],
    ], roles, "The user has no role."), ui.button("Give role", () => actions.assignRole(name))),
    ui.card("Tokens", ui.table<Token>([
      ["Id", ({ id }) => mono(id)],
      ["Created", token => ui.time(token.created_ms)],
      ["Expires", ({ expires_ms, expired }) => expired ? ui.badge("expired", "warn")
        : expires_ms === null ? "never" : ui.time(expires_ms)],
      ["", ({ id }) => ui.button("Revoke", () => actions.revokeToken(id)), "right"],
    ], tokens, "The user has no token."), ui.button("New token", () => actions.createToken(name))),
    ui.card("Identities", ui.table<string>([
      ["Identity", mono],
      ["", text => ui.button("Remove", () => actions.removeIdentity(name, text)), "right"],
    ], identities, "No certificate or SASL name logs in as this user."),
    ui.button("Add identity", () => actions.addIdentity(name))),
  ];
}

function drawRole({ name, users, grants }: Role): Child {
  return [
    ui.card("Grants", ui.table<actions.Grant>([
      ["Path", ({ path }) => mono(path)],
      ["Permissions", ({ permissions }) => permissions.join(", ")],
      ["", grant => ui.button("Revoke", () => actions.revokeGrant(name, grant)), "right"],
    ], grants, "The role has no grant."), ui.button("Add grant", () => actions.addGrant(name))),
    ui.card("Users", links("users", users)),
  ];
}

export function accessView(visit: Visit): Child {
  const load = <Value>(path: string) => json<Value>(path, { signal: visit.signal });
  const [list, name] = visit.route;
  if (list === "users" && name) {
    return [
      ui.header(name, { subtitle: "User", trail, actions: [
        ui.button("Explain", () => actions.explain(name)),
        ui.button("Remove user", () => actions.removeUser(name), "danger")] }),
      visit.live(() => load<User>(actions.route("users", name)), drawUser, intervalMs)];
  }
  if (list === "roles" && name) {
    return [
      ui.header(name, { subtitle: "Role", trail, actions:
        ui.button("Remove role", () => actions.removeRole(name), "danger") }),
      visit.live(() => load<Role>(actions.route("roles", name)), drawRole, intervalMs)];
  }
  return [
    ui.header("Access", { subtitle: "Users, and the roles that grant them permissions on subtrees",
                          actions: ui.button("Change mode", actions.changeMode) }),
    visit.live(() => Promise.all([load<Status>("/v1/auth"), load<{ users: User[] }>("/v1/users"),
                                  load<{ roles: Role[] }>("/v1/roles")]), drawPolicy, intervalMs)];
}
