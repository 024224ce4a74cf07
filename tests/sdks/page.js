// A page with RudderStack's browser SDK, in jsdom. Each line of standard input is a call, as a JSON
// list of the method and its arguments. The page can reach nothing but the gateway.
// Usage: NODE_PATH=build/sdks/node_modules node page.js URL KEY [beacon]
'use strict';

const fs = require('fs');
const path = require('path');
const {JSDOM} = require('jsdom');

const [url, key, transport] = process.argv.slice(2);
const {window} = new JSDOM('', {url: 'http://shop.example/', runScripts: 'outside-only'});

function ofGateway(to) {
  if (!to.startsWith(`${url}/`)) throw new Error(`the SDK asks for ${to}`);
  return to;
}

const {open} = window.XMLHttpRequest.prototype;
window.XMLHttpRequest.prototype.open = function (method, to, ...rest) {
  open.call(this, method, ofGateway(to), ...rest);
};
Object.assign(window, {Blob, TextEncoder, TextDecoder}); // Node's, for its fetch
window.navigator.sendBeacon = (to, body) => Boolean(fetch(ofGateway(to), {method: 'POST', body}));

const bundle = '@rudderstack/analytics-js/dist/npm/modern/bundled/umd/index.js';
window.eval(fs.readFileSync(path.join(process.env.NODE_PATH, bundle), 'utf8'));
const analytics = new window.rudderanalytics.RudderAnalytics();
const inPage = (value) => window.JSON.parse(JSON.stringify(value));
analytics.load(key, url, inPage({
  configUrl: url, polyfillIfRequired: false,
  useBeacon: transport === 'beacon', beaconQueueOptions: {flushQueueInterval: 50},
}));

require('readline').createInterface({input: process.stdin}).on('close', () => process.exit(0)).on('line', (line) => {
  const [method, ...args] = JSON.parse(line);
  analytics[method](...args.map(inPage));
});
