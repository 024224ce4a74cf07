// Sends one visit through a real SDK with a public key: a view, a login with a token, a city, another
// view and an order. The token comes from another library than ours. Prints nothing.
// Usage: NODE_PATH=build/sdks/node_modules node signed.js PACKAGE URL KEY SECRET USER
'use strict';

globalThis.crypto ??= require('crypto').webcrypto; // Node 18, of Debian 12

const [name, url, key, secret, userId] = process.argv.slice(2);
const anonymousId = crypto.randomUUID();
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function segment(client, token) {
  const call = (type, message) => new Promise((resolve, reject) =>
    client[type]({anonymousId, ...message}, (error) => (error ? reject(error) : resolve())));
  const user = () => ({userId, context: {oneid_token: token}});
  await call('track', {event: 'Product Viewed'});
  await call('identify', {...user(), traits: {city: 'Wuhan'}});
  await call('track', {...user(), event: 'Product Viewed'});
  await call('track', {...user(), event: 'Order Completed', properties: {order_id: 'A1', total: 5}});
}

// In jsdom, from where it can reach nothing but the gateway.
async function segmentPage(token) {
  const {window} = new (require('jsdom').JSDOM)('', {url: 'http://shop.example/'});
  const send = fetch;
  for (const part of ['document', 'location', 'navigator', 'localStorage']) {
    Object.defineProperty(global, part, {value: window[part]});
  }
  global.window = window;
  global.fetch = (to, ...rest) => (to.startsWith(`${url}/`) ? send(to, ...rest) : Promise.reject(new Error(to)));
  const [analytics] = await require(name).AnalyticsBrowser.load({writeKey: key, cdnURL: url});
  await analytics.track('Product Viewed');
  await analytics.addSourceMiddleware(({payload, next}) => {
    payload.obj.context.oneid_token = token;
    next(payload);
  });
  await analytics.identify(userId, {city: 'Wuhan'});
  await analytics.track('Product Viewed');
  await analytics.track('Order Completed', {order_id: 'A1', total: 5});
}

function sensorsNode(token) {
  const sdk = require(name);
  const sa = new (sdk.default || sdk)();
  const Submitter = require(`${name}/lib/Submitter`);
  const records = [];
  sa.subscribe((record) => records.push(record));
  sa.track(anonymousId, 'ViewProduct', {});
  sa.registerSuperProperties({oneid_token: token});
  sa.trackSignup(userId, anonymousId, {});
  sa.profileSet(userId, {city: 'Wuhan'});
  sa.track(userId, 'ViewProduct', {});
  sa.track(userId, 'PayOrder', {order_id: 'A1', order_amount: 5});
  return new (Submitter.default || Submitter)({url: `${url}/sa?project=${key}`}).submit(records);
}

async function miniProgram(token) {
  require('./send').standInForWx();
  const sa = require(name);
  sa.init({server_url: `${url}/sa?project=${key}`, batch_send: {send_timeout: 50, max_length: 99}});
  await sleep(100);
  sa.track('ViewProduct');
  sa.registerApp({oneid_token: token});
  sa.login(userId);
  sa.setProfile({city: 'Wuhan', oneid_token: token});
  sa.track('ViewProduct');
  sa.track('PayOrder', {order_id: 'A1', order_amount: 5});
  do await sleep(10); while (sa.store.mem.getLength() > 0);
}

const SDKS = {
  '@segment/analytics-node': (token) =>
    segment(new (require(name).Analytics)({writeKey: key, host: url, flushAt: 1}), token),
  '@rudderstack/rudder-sdk-node': (token) =>
    segment(new (require(name))(key, {dataPlaneUrl: url, flushAt: 1, logLevel: 'off'}), token),
  '@segment/analytics-next': segmentPage,
  'sa-sdk-node': sensorsNode,
  'sa-sdk-miniprogram': miniProgram,
  'old-sa-miniprogram': miniProgram,
};

new (require('jose').SignJWT)({sub: userId}).setProtectedHeader({alg: 'HS256'}).setExpirationTime('1h')
  .sign(Buffer.from(secret)).then(SDKS[name]).then(() => process.exit(0), (error) => {
    console.error(error);
    process.exit(1);
  });
