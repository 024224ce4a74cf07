// The servers' texts in Chinese. It reads their sources, so a new finding or error code fails until it has its Chinese.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from './load.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'zh-CN' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}) });
const { fieldName, headings, inChinese, labels, pathOfKey, PATTERNS, valueName } = await load(
  ['core/chinese/translate', 'core/refusals', 'core/labels', 'core/words', 'editor/tokens']);

const ROOT = new URL('../../../', import.meta.url);
const read = (path) => readFileSync(new URL(path, ROOT), 'utf8');
const sourcesIn = (folder) => readdirSync(new URL(folder, ROOT), { withFileTypes: true }).flatMap((entry) => {
  if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourcesIn(`${folder}/${entry.name}`);
  return entry.name.endsWith('.c') ? `${folder}/${entry.name}` : [];
});

/** The texts of a C file, with 7 for each argument. */
function textsOf(path) {
  const code = read(path).replace(/\/\*.*?\*\/|'"'|_Static_assert\([^;]*/gs, '').replace(/PRI\w+/g, '"u"');
  return (code.match(/(?:"(?:[^"\\\n]|\\.)*"[\s\\]*)+/g) ?? []).map((run) =>
    run.match(/"(?:[^"\\\n]|\\.)*"/g).map((one) => one.slice(1, -1)).join('').replaceAll('\\"', '"')
      .replace(/%[-.*\d]*[lz]*[sudgfcx]/g, '7'));
}

/** Two words in a row, outside commands and code. */
const englishOf = (text) => text.replace(/`[^`]*`|oneid(ctl|-\w+)( [a-z]+){0,2}( [-\dA-Z'][^ ]*( start)?)*/g, '')
  .match(/\b[A-Za-z][a-z']*(,? [a-z][a-z']+)+/g) ?? [];

/** A server joins some texts from pieces. Each piece must be part of a pattern. */
const lacking = (paths) => paths.flatMap(textsOf).filter((text) =>
  englishOf(inChinese(text)).some((words) => !PATTERNS.some(([pattern]) => pattern.includes(words))));

test('each finding, warning and remedy has its Chinese', () => {
  const paths = sourcesIn('client/internal/health').filter((path) => /\/(health\w*|warnings|majority)\.c$/.test(path));
  assert.ok(paths.flatMap(textsOf).length > 150);
  assert.deepEqual(lacking(paths), []);
});

test('each effect of a change of the schema has its Chinese', () => {
  assert.deepEqual(lacking(['proto/cluster/schema_change.c', 'client/internal/formats/answer/schema_preview.c']), []);
});

test('the refusals of a summed trait and of an impossible day have their Chinese', () => {
  const summed = textsOf('gateway/ingest/tag.c').find((text) => text.includes('adds up'));
  const day = textsOf('router/prepare/prepare.c').find((text) => text.includes('date that exists'));
  for (const text of [summed, `traits: '7' expects ${day}`]) assert.doesNotMatch(inChinese(text), /[a-z]/);
  const birthdays = textsOf('router/prepare/prepare.c').filter((text) => text.includes('a birthday'));
  assert.equal(birthdays.length, 2);
  for (const text of birthdays) assert.match(inChinese(`traits: '7' expects ${text}`), /生日.*农历/);
});

test('each error code has its Chinese', () => {
  const codes = sourcesIn('gateway').flatMap((path) => read(path).match(/(?<=\b[45]\d\d,\s+")\w+(?=")/g) ?? []);
  const texts = read('base/include/base/error.h').match(/(?<=[1-9]\d*, (true|false), ")[^"]+/g);
  assert.ok(codes.includes('over_allowance') && texts.includes('disk full'));
  assert.deepEqual(codes.filter((code) => !/\p{sc=Han}/u.test(headings[code])), []);
  assert.deepEqual(texts.filter((text) => /[a-z]/.test(inChinese(text))), []);
});

test('no pattern is hidden by another, or names a part that it lacks', () => {
  const wrong = PATTERNS.filter(([pattern, chinese]) => {
    let n = 0;
    return inChinese(pattern.replace(/[%~@]/g, () => `$${++n}`)) !== chinese || chinese.includes(`$${n + 1}`);
  });
  assert.deepEqual(wrong, []);
});

test('names, commands and unknown clauses stay as they are', () => {
  for (const [text, chinese = text] of [
    ["column 1: unknown trait 'ctiy'; did you mean 'city'?", '第 1 个字符：未定义的属性“ctiy”；是否想写“city”？'],
    ["unknown segment 'a text; $1: busy'", '未定义的人群“a text; $1: busy”'],
    ["expected 'and', 'or' or the end, found 'level'", '应为“and”、“or”或结尾，实际为“level”'],
    ['expected a date such as 2026-01-31, found a text', '应为日期（如 2026-01-31），实际为文本'],
    ['start it: oneid-node -c FILE -n 3; if it runs, see its log', '请启动它：oneid-node -c FILE -n 3；若已在运行，请查看其日志'],
    ['feed orders cannot go on: all brokers are down', '数据流 orders 无法继续：all brokers are down'],
    ['trait skin is new.', '新增属性 skin。'],
    ['something else: of a later release.'],
    [''],
  ]) assert.equal(inChinese(text), chinese);
});

test('a label comes before the usual word, and any other value stays', () => {
  labels.set({ 'level.gold': { zh: '黄金会员' }, 'order.shop': { zh: '柜台' }, 'channel.pos': { zh: '专柜' },
    'gender.male': { en: 'Man' } });
  assert.deepEqual(['order.shop', 'view.shop', 'constructor'].map(fieldName), ['柜台', '店铺', 'constructor']);
  for (const [key, value, name] of [['level', 'gold', '黄金会员'], ['gender', 'male', '男'], ['name', 'gold', 'gold'],
    ['channels', 'pos', '专柜'], ['top("order".channel, 30d)', 'pos', '专柜'], ['order.channel(7d)', 'tmall', '天猫'],
    ['constructor', 'name', 'name']]) assert.equal(valueName(pathOfKey(key), value), name);
});
