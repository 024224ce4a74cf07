// The gateway's two measured routes as a Node service over ../postgresql/schema.sql.
//
//     node server.js PORT KEY POSTGRESQL_PORT WRITERS
const http = require('node:http');
const {Pool} = require('pg');

const [port, key, databasePort, writerCount] = process.argv.slice(2);
const database = {host: '127.0.0.1', port: +databasePort, user: 'postgres', idleTimeoutMillis: 0};
const writers = new Pool({...database, max: +writerCount});
const readers = new Pool({...database, max: 8});
const NAMESPACES = ['phone', 'openid', 'tmall', 'douyin', 'jd', 'weibo', 'card'];
const RETRIED = ['40001', '40P01']; // serialisation failure, deadlock

const PROFILE = `
  select p.pid, p.points, p.city, p.gender, p.birth_year, o.count, o.cents,
         array(select name from tag_dict where id = any (p.tags)) as tags,
         array(select z.ns || z.val from identity z where z.pid = p.pid) as ids
  from identity i join profile p on p.pid = i.pid,
       lateral (select count(*), sum(cents) as cents from orders where pid = p.pid) o
  where i.val = $1 and i.ns = $2`;

async function profile(id) {
  const colon = id.indexOf(':');
  const values = [id.slice(colon + 1), NAMESPACES.indexOf(id.slice(0, colon))];
  const [p] = (await readers.query({name: 'profile', text: PROFILE, values})).rows;
  if (!p) return [404, {error: {code: 'not_found'}}];
  const identities = {};
  for (const text of p.ids) (identities[NAMESPACES[text[0]]] ??= []).push(text.slice(1));
  return [200, {
    one_id: p.pid, identities, tags: p.tags, counters: {points: +p.points},
    traits: {city: p.city, gender: p.gender, birth_year: p.birth_year},
    metrics: +p.count ? {order: {count: +p.count, sums: {amount: p.cents / 100}}} : {},
  }];
}

// PostgreSQL parses the lines. One batch is one transaction, synced before the answer.
async function events(request) {
  let body = '';
  for await (const part of request.setEncoding('utf8')) body += part;
  const lines = body.split('\n').filter(Boolean);
  const query = {name: 'ingest', text: `select ingest($1::jsonb, ${writerCount > 1})`, values: [`[${lines}]`]};
  const client = await writers.connect();
  try {
    client.ready ??= await client.query('select ingest_setup()');
    for (;;) {
      try {
        const accepted = (await client.query(query)).rows[0].ingest;
        return [200, {accepted, duplicates: lines.length - accepted}];
      } catch (e) {
        if (!RETRIED.includes(e.code)) throw e;
      }
    }
  } finally {
    client.release();
  }
}

async function route(request) {
  if (request.headers.authorization !== `Bearer ${key}`) return [401, {error: {code: 'unauthorized'}}];
  if (request.method === 'POST' && request.url === '/v1/events') return events(request);
  if (request.url.startsWith('/v1/profiles/')) return profile(decodeURIComponent(request.url.slice(13)));
  return [404, {error: {code: 'not_found'}}];
}

http.createServer(async (request, response) => {
  const [status, answer] = await route(request).catch((e) => [500, {error: {message: e.message}}]);
  const text = JSON.stringify(answer);
  response.writeHead(status, {'Content-Type': 'application/json', 'Content-Length': Buffer.byteLength(text)}).end(text);
}).listen(+port, '127.0.0.1');
