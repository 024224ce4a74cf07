// Runs an in-memory DuckDB database inside this process.
// Each line of standard input is {"sql": ..., "runs": n}. The statement is prepared once and run n times.
// Each line of standard output is {"rows": [...], "ms": [...]}: the last result and the time of each run.
// A failed statement ends the process with status 1.
const readline = require('node:readline');
const { DuckDBInstance } = require('@duckdb/node-api');

async function measure(connection, { sql, runs }) {
  const statement = await connection.prepare(sql);
  const ms = [];
  let result;
  for (let i = 0; i < runs; i++) {
    const begin = performance.now();
    result = await statement.runAndReadAll();
    ms.push(performance.now() - begin);
  }
  return { rows: result.getRowsJson(), ms };
}

async function main() {
  const connection = await (await DuckDBInstance.create(':memory:')).connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await measure(connection, JSON.parse(line))));
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
