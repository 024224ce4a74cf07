// Display names as typed values, and in an export.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.mjs';

const USED = { guide: ['g1', 'g2', 'g3'], gender: ['female', '女', 'male'], tags: ['coupon', 'a;b'] };
Object.defineProperty(globalThis, 'navigator', { value: { language: 'zh' } });
Object.assign(globalThis, {
  document: { documentElement: { dataset: {} } },
  matchMedia: () => ({}),
  fetch: async (_, { body }) =>
    new Response(JSON.stringify({ groups: (USED[JSON.parse(body).by] ?? []).map((value) => ({ value, count: 1 })) })),
});
const { labels, readable, withCodes } = await load(['core/labels', 'editor/values', 'pages/audiences/readable']);

labels.set({
  'guide.g1': { zh: '王芳', en: 'Wang Fang' },
  'guide.g2': { zh: '李娜' },
  'guide.g3': { zh: '李娜' },
  'guide.007': { zh: '新人' },
  'guide.g5': { zh: 'g1' },
});
const schema = {
  traits: [{ name: 'guide', type: 'enum' }, { name: 'gender', type: 'enum' }, { name: 'name', type: 'string' }],
  events: [{ name: 'order', fields: [{ name: 'guide', type: 'enum' }], lines: [] }],
  identities: [{ name: 'phone', normalize: 'phone' }, { name: 'us', normalize: 'phone', abroad: true }],
  levels: [{ name: 'gold' }],
  functions: [],
};
const NAMES = { schema, computed: [], segments: [] };

test('names become codes wherever a value stands', async () => {
  for (const [typed, meant] of [
    ['guide=王芳', 'guide=g1'],
    ['case level = 金卡: "金卡", guide = 王芳: "王芳", else "王芳"', 'case level = gold: "金卡", guide = g1: "王芳", else "王芳"'],
    ['coalesce(guide, "王芳")', 'coalesce(guide, "王芳")'],
    ['guide not in ("wang fang", 新人, 别人)', 'guide not in (g1, "007", 别人)'],
    ['tag(爱用券) and level >= 金卡 and gender = 男', 'tag(coupon) and level >= gold and gender = male'],
    ['count(order where guide = 王芳, 30d) > 0', 'count(order where guide = g1, 30d) > 0'],
  ]) assert.equal(await withCodes(typed, NAMES), meant);
});

test('a code wins, and other texts stay', async () => {
  const text = 'guide = g1 and gender = 女 and name = 王芳 and guide = " x" and segment(王芳)';
  assert.equal(await withCodes(text, NAMES), text);
});

test('a name of two values is told', () => assert.rejects(withCodes('guide = 李娜', NAMES), /g2、g3/));

test('an export has only names that lead back, and no formula of a member', async () => {
  const ids = { phone: ['+8613912345678', '+85251234567'], us: ['+8613912345678'] };
  const rows = [
    { one_id: '0e12', guide: 'g1', gender: 'male', tags: ['coupon', 'a;b'], name: '=f("x")', n: -1.5, ids },
    { one_id: 'ab', guide: 'g2', gender: 'female', tags: [], name: '=1+1', n: null },
  ];
  const bytes = Buffer.from(rows.map((row) => `${JSON.stringify(row)}\n`).join(''));
  const inPieces = new Blob([...bytes].map((byte) => Uint8Array.of(byte)));
  const file = await readable(inPieces, ['h'], ['guide', 'gender', 'tags', 'name', 'n'], ['phone', 'us'], NAMES);
  assert.deepEqual((await file.text()).split('\r\n').slice(1), [
    `"=""0e12""","王芳","男","爱用券;a\\;b","'=f(""x"")",-1.5,"=""13912345678;+85251234567""","=""+8613912345678"""`,
    '"ab","g2","female","","=""=1+1""",,,',
    '',
  ]);
});

test('neither a head nor a text behind a control character runs as a formula', async () => {
  const rows = ['\0=1', 'a,"b"\n=c'].map((name) => `${JSON.stringify({ one_id: 'a', name })}\n`);
  const file = await readable(new Blob(rows), ['=h'], ['name'], [], NAMES);
  assert.equal(await file.text(), `"'=h"\r\n"a","'\0=1"\r\n"a","a,""b""\n=c"\r\n`);
});
