// The results of the lock recipe's `list`, and names for their parts.

import type { Context } from "troupe/console";

export interface Claim {
  node: string;
  kind: string;
  holds: boolean;
  token: string;
  session: string;
  data?: string;
  since_ms: number;
  native: boolean;
  ghost: boolean;
  party: string;
  deadlocked: boolean;
}

export interface Lock {
  path: string;
  semaphore: boolean;
  permits: number;
  claims: Claim[];
  problem: string;
}

export interface Listing {
  locks: Lock[];
  truncated: boolean;
}

export const holders = (lock: Lock): Claim[] => lock.claims.filter(claim => claim.holds);
export const waiters = (lock: Lock): Claim[] => lock.claims.filter(claim => !claim.holds);

/** Returns the lock's path below the mount. */
export function lockName({ recipe }: Context, lock: Lock): string {
  return lock.path.slice(recipe.mount.length + 1);
}

/** Clients usually store their host name in a claim. The fallback is the session id. */
export function clientName({ ui }: Context, claim: Claim): string {
  if (claim.ghost) return "expired holder";
  return claim.data && claim.data !== "__REVOKE__" ? claim.data : ui.format.hex(claim.session);
}
