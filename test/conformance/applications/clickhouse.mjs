// usage: node clickhouse.mjs CHDB_PACKAGE DATA_DIR CONFIG_FILE
// Runs embedded ClickHouse. Each input line is a query as a JSON string, and gets one line of JSON.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [chdb, dataDir, configFile] = process.argv.slice(2);
const { Session } = createRequire(import.meta.url)(chdb);
const session = new Session(dataDir, { connectionArgs: [`--config-file=${configFile}`] });

for await (const line of createInterface({ input: process.stdin })) {
  try {
    console.log(JSON.stringify({ rows: session.query(JSON.parse(line), "TabSeparated") }));
  } catch (error) {
    console.log(JSON.stringify({ error: error.message }));
  }
}
session.cleanup();
