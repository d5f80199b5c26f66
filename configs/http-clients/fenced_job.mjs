// Takes a lock, makes a fenced write and starts a job. Usage: node fenced_job.mjs URL


const url = process.argv[2];
const headers = { "Content-Type": "application/json" };

async function call(method, route, parameters = {}) {
  const response = await fetch(`${url}/v1/${route}`, {
    method, headers, body: JSON.stringify(parameters), signal: AbortSignal.timeout(60_000),
  });
  if (!response.ok) throw new Error(`${route}: ${await response.text()}`);
  return response.status === 204 ? null : response.json();
}

const session = await call("POST", "sessions");
headers["Troupe-Session"] = session.token;
const keepalive = setInterval(() => call("POST", "sessions/keepalive").catch(console.error),
                              session.timeout_ms / 3);
try {
  const path = "/troupe/locks/report";
  const granted = await call("POST", "recipes/locks/acquire",
                             { locks: [{ path }], wait_ms: 30_000 });
  const { token } = granted.locks[0]; // A string, because a Number cannot hold 64 bits.

  // The guard fails the transaction if the lock has been lost.
  await call("POST", "txn", { operations: [
    { op: "guard", path, token },
    { op: "create", path: `/reports/${token}`, data: "javascript", parents: true },
  ] });

  const { run } = await call("POST", "recipes/tasks/start_run", { job: "report", key: token });
  console.log(`token ${token} started run ${run}`);
} finally {
  clearInterval(keepalive);
  await call("DELETE", "sessions"); // Also releases the lock.
}
