// Sends the calls of a JSON list on standard input through one real SDK, and ends once they are
// delivered. A call is the argument of Segment's method, which its `type` names: track by default.
// A timestamp is in ms, and {"$date": [1993, 4, 1]} is a Date. Sensors' own methods take `properties`.
// Usage: NODE_PATH=build/sdks/node_modules node track.js PACKAGE URL KEY [BATCH_SIZE]
'use strict';

globalThis.crypto ??= require('crypto').webcrypto; // Node 18, of Debian 12

const [name, url, key, batchSize] = process.argv.slice(2);
const calls = JSON.parse(require('fs').readFileSync(0, 'utf8'), (_, v) => (v?.$date ? new Date(...v.$date) : v));

function segment(client) {
  return Promise.all(calls.map(({type = 'track', timestamp, ...call}) => new Promise((resolve, reject) =>
    client[type](timestamp ? {...call, timestamp: new Date(timestamp)} : call,
      (error) => (error ? reject(error) : resolve())))));
}

function sensors() {
  const sdk = require(name);
  const sa = new (sdk.default || sdk)();
  const Submitter = require(`${name}/lib/Submitter`);
  const records = [];
  sa.subscribe((record) => records.push(record));
  for (const {type = 'track', userId, event, properties} of calls) {
    if (type === 'track') sa.track(userId, event, {...properties, $is_login_id: true});
    else sa[type](userId, properties);
  }
  const mode = process.env.SENSORS_MODE; // debug or dryRun
  return new (Submitter.default || Submitter)({url: `${url}/sa?project=${key}`, mode}).submit(records);
}

const SDKS = {
  '@segment/analytics-node': () => segment(new (require(name).Analytics)(
    {writeKey: key, host: url, flushAt: Number(batchSize ?? calls.length), flushInterval: 50})),
  '@rudderstack/rudder-sdk-node': () =>
    segment(new (require(name))(key, {dataPlaneUrl: url, flushInterval: 50, logLevel: 'off'})),
  'sa-sdk-node': sensors,
};

SDKS[name]().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
