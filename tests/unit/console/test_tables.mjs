// The names of the rows of look-up tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.mjs';

const ROWS = Array.from({ length: 3000 }, (_, i) => ({ key: `${i}`, name: `店${i}` }));
const searches = [];
function answerOf({ keys, q, limit }) {
  if (q) searches.push(q);
  if (limit) return { rows: ROWS.slice(0, limit), cursor: 'more' };
  return { rows: ROWS.filter(({ key, name }) => (keys ? keys.includes(key) : name.includes(q))) };
}
Object.defineProperty(globalThis, 'navigator', { value: { language: 'zh' } });
Object.assign(globalThis, {
  document: { documentElement: { dataset: {} } },
  matchMedia: () => ({}),
  fetch: async (_, { body }) => new Response(JSON.stringify(answerOf(JSON.parse(body)))),
});
const { ApiError, forgetNames, groupNamer, noteTables, readGrouped, valueName, withCodes, withNames } = await load([
  'core/api',
  'core/tables',
  'core/words',
  'editor/values',
  'pages/reports/cells',
  'pages/reports/sold',
]);

const schema = {
  traits: [{ name: 'store', type: 'enum', table: 'shops' }],
  events: [{ name: 'order', fields: [{ name: 'shop', type: 'enum', table: 'shops' }], lines: [] }],
  tables: [{ name: 'shops', for: ['store', 'order.shop'], columns: [{ name: 'region', type: 'enum' }], copied: true }],
  identities: [],
  levels: [],
  functions: [],
};

function begin(changes = {}) {
  forgetNames();
  noteTables({ ...schema, ...changes }, []);
}

test('an account that reads no column of the table sees the names of its field', async () => {
  begin({ tables: [] });
  assert.equal(await withNames(() => valueName('store', '7')), '店7');
});

test('the value of a column is not named like the row with that key', async () => {
  begin();
  const keys = ['last(order.shop)', 'last(order.shop).region', 'top(order.shop, 30d).region', 'store.region'];
  const names = await withNames(() => keys.map((key) => groupNamer({ traits: [] }, key)('1')));
  assert.deepEqual(names, ['店1', '1', '1', '1']);
});

test('of a long list of values, only the names are searched', async () => {
  begin();
  const keys = ROWS.slice(2000, 2200).map(({ key }) => `"${key}"`).join(', ');
  const text = await withCodes(`store in (${keys}, 店2999)`, { schema, computed: [], segments: [] });
  assert.equal(text, `store in (${keys}, "2999")`);
  assert.deepEqual(searches, ['店2999']);
});

test('a range without orders has no groups, however many its base has', async () => {
  const order = { name: 'order', fields: [], lines: [], counted: true };
  const by = { kind: 'order', field: 'shop', text: 'order.shop' };
  const q = { expr: 'true', order, rows: 'order', where: [], days: { from: '2026-02-01', to: '2026-02-28' }, by };
  const asked = [];
  const rows = async (query) => {
    asked.push(query.by);
    if (query.by !== by.text) return [];
    throw Object.assign(new ApiError(400, 'invalid', ''), { parts: [{ code: 'too_many_groups', args: [] }] });
  };
  const reader = { rows, series: async () => ({ rows: [], groups: 0 }) };
  const { groups } = await readGrouped({ ...q, figure: 0 }, [{ from: '2026-01-01', to: '2026-01-31' }], reader);
  assert.deepEqual([groups, asked], [[], ['', by.text]]);
});
