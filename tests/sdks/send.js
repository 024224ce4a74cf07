// Sends customers through one real SDK until standard input ends. Each customer views a product,
// logs in, and orders ORDERS times. Prints a line once the SDK has delivered a customer.
// Usage: NODE_PATH=build/sdks/node_modules node send.js PACKAGE URL KEY
'use strict';

globalThis.crypto ??= require('crypto').webcrypto; // Node 18, of Debian 12

const ORDERS = 10;
const CALLS = ORDERS + 2;
const [name, url, key] = process.argv.slice(2);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function segment(client) {
  const call = (type, message) => new Promise((resolve, reject) =>
    client[type](message, (error) => (error ? reject(error) : resolve())));
  return (userId, anonymousId) => Promise.all([
    call('track', {anonymousId, event: 'Product Viewed', properties: {category: 'tea'}}),
    call('identify', {userId, anonymousId, traits: {address: {city: name}, shoeSize: 42}}),
    ...Array.from({length: ORDERS}, () =>
      call('track', {userId, event: 'Order Completed', properties: {total: 2.5, products: [{}]}})),
  ]);
}

function segmentNode() {
  const {Analytics} = require(name);
  return segment(new Analytics({writeKey: key, host: url, flushAt: CALLS, maxRetries: 50}));
}

// RudderStack's SDK descends from Segment's old one.
function axiosBased() {
  const Analytics = require(name);
  return segment(new Analytics(key, {
    host: url, dataPlaneUrl: url, flushAt: CALLS, flushInterval: 50, logLevel: 'off',
    retryCount: 1000, axiosRetryConfig: {retryDelay: () => 200},
  }));
}

// This SDK never retries, so the application does.
function sensorsNode() {
  const sdk = require(name);
  const sa = new (sdk.default || sdk)();
  const submitter = new (require(`${name}/lib/Submitter`).default || require(`${name}/lib/Submitter`))(
    {url: `${url}/sa?project=default&token=${key}`});
  const records = [];
  sa.subscribe((record) => records.push(record));
  return async (user, anonymous) => {
    sa.track(anonymous, 'ViewProduct', {category: 'tea'});
    sa.trackSignup(user, anonymous, {});
    sa.profileSet(user, {city: name});
    for (let i = 0; i < ORDERS; i++) sa.track(user, 'PayOrder', {order_amount: 2.5, line: i});
    const batch = records.splice(0);
    while (!(await submitter.submit(batch).then(() => true, () => false))) await sleep(200);
  };
}

// As in WeChat, any HTTP answer is a success.
function standInForWx() {
  const storage = new Map();
  const answer = (value) => (o) => setImmediate(() => {
    o.success?.(value(o));
    o.complete?.(value(o));
  });
  const nothing = () => {};
  Object.assign(global, {App: nothing, Page: nothing, Component: nothing, getCurrentPages: () => []});
  global.wx = {
    request: (o) => void fetch(o.url, {method: o.method, headers: o.header, body: o.data})
      .then(async (r) => ({statusCode: r.status, data: await r.text()})).then(o.success, o.fail),
    getStorageSync: (k) => storage.get(k) ?? '',
    setStorageSync: (k, v) => storage.set(k, v),
    getStorage: answer((o) => ({data: storage.get(o.key)})),
    getNetworkType: answer(() => ({networkType: 'wifi'})),
    getSystemInfo: answer(() => ({
      brand: 'b', model: 'm', system: 'iOS 17', platform: 'ios', SDKVersion: '3.0.0', version: '8',
    })),
    getAccountInfoSync: () => ({miniProgram: {appId: 'wx0123', envVersion: 'release'}}),
    getLaunchOptionsSync: () => ({path: 'index', query: {}, scene: 1001}),
    onAppShow: nothing, onAppHide: nothing, onNetworkStatusChange: nothing,
  };
}

// All customers share one phone, and so one anonymous id. Only the first views before the login.
async function miniProgram() {
  standInForWx();
  const sa = require(name);
  sa.init({server_url: `${url}/sa?project=${key}`, batch_send: {send_timeout: 50, max_length: 99}});
  await sleep(100);
  let isFirst = true;
  return async (user) => {
    if (isFirst) sa.track('ViewProduct', {category: 'tea'});
    sa.login(user);
    if (!isFirst) sa.track('ViewProduct', {category: 'tea'});
    isFirst = false;
    sa.setProfile({city: name});
    for (let i = 0; i < ORDERS; i++) {
      // Within one millisecond, SDK 1.17.9 may give two calls one _track_id, which makes them copies.
      for (const then = Date.now(); Date.now() === then;);
      sa.track('PayOrder', {order_amount: 2.5});
    }
    sa.logout();
    do await sleep(10); while (sa.store.mem.getLength() > 0);
  };
}

const SDKS = {
  '@segment/analytics-node': segmentNode, 'segment-3.0': segmentNode, 'old-segment': axiosBased,
  '@rudderstack/rudder-sdk-node': axiosBased, 'old-rudder': axiosBased,
  'sa-sdk-node': sensorsNode, 'old-sa-node': sensorsNode,
  'sa-sdk-miniprogram': miniProgram, 'old-sa-miniprogram': miniProgram,
};

async function main() {
  let isOpen = true;
  process.stdin.on('end', () => (isOpen = false)).resume();
  const send = await SDKS[name]();
  for (let i = 0; isOpen; i++) {
    await send(`${name}-${i}`, `${name}-visitor-${i}`);
    console.log('delivered');
  }
  process.exit(0);
}

module.exports = {standInForWx};

if (require.main === module) {
  main().catch((error) => {
    console.error(error);
    process.exit(1);
  });
}
