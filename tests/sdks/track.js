// Sends the calls of a JSON list on standard input through one real SDK, and ends once they are
// delivered. A call has userId, event, properties, and may have a timestamp in ms and a messageId.
// Usage: NODE_PATH=build/sdks/node_modules node track.js PACKAGE URL KEY
'use strict';

globalThis.crypto ??= require('crypto').webcrypto; // Node 18, of Debian 12

const [name, url, key] = process.argv.slice(2);
const calls = JSON.parse(require('fs').readFileSync(0, 'utf8'));

function segment(client) {
  return Promise.all(calls.map(({timestamp, ...call}) => new Promise((resolve, reject) =>
    client.track(timestamp ? {...call, timestamp: new Date(timestamp)} : call,
      (error) => (error ? reject(error) : resolve())))));
}

function sensors() {
  const sdk = require(name);
  const sa = new (sdk.default || sdk)();
  const Submitter = require(`${name}/lib/Submitter`);
  const records = [];
  sa.subscribe((record) => records.push(record));
  for (const call of calls) sa.track(call.userId, call.event, {...call.properties, $is_login_id: true});
  return new (Submitter.default || Submitter)({url: `${url}/sa?project=${key}`}).submit(records);
}

const SDKS = {
  '@segment/analytics-node': () =>
    segment(new (require(name).Analytics)({writeKey: key, host: url, flushAt: calls.length, flushInterval: 50})),
  '@rudderstack/rudder-sdk-node': () =>
    segment(new (require(name))(key, {dataPlaneUrl: url, flushInterval: 50, logLevel: 'off'})),
  'sa-sdk-node': sensors,
};

SDKS[name]().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
