// Asks for a password or a bearer token.
import type { Child, Field } from "troupe/console";
import { credentials, messageOf } from "../api";
import { Identity, loadIdentity } from "../identity";
import { fieldElement, valuesOf, whileDisabled } from "../toolkit/actions";
import { h, redraw } from "../toolkit/dom";
import { ui } from "../toolkit/index";
import { Visit } from "../visit";

const passwordFields: Field[] = [
  { name: "user", label: "User", required: true },
  { name: "password", label: "Password", kind: "password", required: true },
];
const tokenFields: Field[] = [
  { name: "token", label: "Bearer token", kind: "password", required: true,
    help: "A token from troupe token create, or from the server's tokens_file." },
];

function authorizationOf({ user, password, token }: Record<string, string>): string {
  if (token === undefined)
    return "Basic " + btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)));
  if (/[^ -~]/.test(token.trim())) throw new Error("a token has only ASCII characters");
  return "Bearer " + token.trim();
}

async function signIn(values: Record<string, string>): Promise<void> {
  const authorization = authorizationOf(values);
  const identity = await loadIdentity(authorization);
  if (identity.login === "required")
    throw new Error("this server accepts only a token, a certificate or a super user's password");
  credentials.set(authorization);
  if (identity.verified) return;
  if (identity.login === "advised" && values.token === undefined) {
    ui.toast(`${identity.name} has limited access. A wrong password has the same effect, ` +
      "because the server stores no passwords.", "warn");
  } else if (values.token === undefined) {
    ui.toast("The server stores no passwords. A wrong one shows only as missing permissions.");
  }
}

/** Calls `done` with the URL to go on to, after a login or if the user declines one. */
export function loginView(visit: Visit, identity: Identity, done: (next: string) => void): Child {
  const wanted = visit.section === "login" ? visit.query.get("next") : location.hash;
  const next = wanted?.startsWith("#/") && !wanted.startsWith("#/login") ? wanted : "#/";
  const withToken = visit.query.has("token");
  const fields = withToken ? tokenFields : passwordFields;
  const here = "#/login?next=" + encodeURIComponent(next);
  const problem = h("div");
  const accept = h("button", { class: "primary" }, "Sign in");
  const form = h("form", { class: "stack" }, fields.map(fieldElement), problem, accept);
  form.addEventListener("submit", event => {
    event.preventDefault();
    whileDisabled(accept, () => signIn(valuesOf(form, fields)))
      .then(() => done(next), error => redraw(problem, ui.notice("bad", messageOf(error))));
  });
  return h("div", { class: "login stack" },
    ui.header("Sign in", { subtitle: "The console shows what your identity may see." }),
    !isSecureContext && ui.notice("warn", "This connection is not encrypted."),
    ui.card(null, [
      ui.tabs([["Password", here], ["Token", here + "&token"]], withToken ? "Token" : "Password"),
      form]),
    identity.login !== "required" && ui.button(
      identity.name ? `Continue as ${identity.name}` : "Continue without signing in",
      () => done(next)));
}
