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
const { ApiError, dimensionsOf, forgetNames, groupNamer, nameOf, noteTables, readGrouped, valueName, withCodes,
  withNames } = await load([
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

test('a grouping says whose field it is, and a category is that of each line', () => {
  begin();
  const enums = (...names) => names.map((name) => ({ name, type: 'enum' }));
  const order = { name: 'order', fields: enums('category', 'shop'), lines: enums('category'), carry: ['shop'] };
  const catalogue = { schema: { ...schema, traits: enums('store', 'city') }, traits: [] };
  const labels = (all) => Object.fromEntries(all.map(({ text, label }) => [text, label]));
  const all = dimensionsOf(catalogue, { ...order, spread: 'paid' });
  assert.deepEqual(['order.category', 'order.line.category', 'store', 'city'].map((text) => labels(all)[text]),
    [undefined, '商品品类', '会员所属门店', '会员城市']);
  assert.equal(nameOf(catalogue, all.find(({ replaces }) => replaces === 'order.category'), { value: null }), '（未分配）');
  assert.equal(labels(dimensionsOf(catalogue, order))['order.category'], '订单主要品类');
});

test('walk-ins have their own row, also if they are not among the greatest groups', async () => {
  const order = { name: 'order', fields: [], lines: [], counted: true };
  const q = { expr: 'true', order, rows: 'order', where: [], days: { from: '2026-02-01', to: '2026-02-28' } };
  const answers = { '': [[16, 15]], 'city = "a"': [[1, 10, 10], [0, 5, 5], ['(walk-ins)', 1, 0]] };
  const reader = { rows: async ({ by }) => answers[by], figures: async () => ({ rows: [['a', 10, 10]], groups: 4 }) };
  const { groups } = await readGrouped({ ...q, by: { kind: 'member', text: 'city' }, figure: 0, most: 1 }, [], reader);
  assert.deepEqual(groups.map(({ key, values }) => [key.value ?? key, values[0]]),
    [['a', 10], ['others', 5], ['(walk-ins)', 1]]);
});
