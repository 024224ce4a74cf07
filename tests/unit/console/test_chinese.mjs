// The servers' texts in Chinese. It reads their sources, so a new finding or error code fails until it has its Chinese.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from './load.mjs';
import { filled, FORMATS, matched } from './probe.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'zh-CN' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}) });
const { CHINESE, fieldName, headings, labels, operatorText, pathOfKey, serverText, valueName, WORDING } = await load(
  ['core/chinese/codes', 'core/refusals', 'core/labels', 'core/words', 'editor/tokens', 'pages/data/wording']);

const allInChinese = (texts) => matched(texts).map(({ text, text_parts }) => operatorText(text, text_parts));
const inChinese = (text) => allInChinese([text])[0];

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
      .replace(/%%|%[-.*\d]*[lz]*[sudgfcx]/g, (found) => (found === '%%' ? '%' : '7')));
}

/** Two words in a row, outside commands and code. */
const englishOf = (text) => text.replace(/`[^`]*`|oneid(ctl|-\w+)( [a-z]+){0,2}( [-\dA-Z'][^ ]*( start)?)*/g, '')
  .match(/\b[A-Za-z][a-z']*(,? [a-z][a-z']+)+/g) ?? [];

/** A marked text has its Chinese by another test. Any other must consist of marked ones. */
const MARKED = new Set(FORMATS.map(({ format }) => filled(format, () => '7').text));
const lacking = (paths) => allInChinese(paths.flatMap(textsOf).filter((text) => !MARKED.has(text)))
  .filter((text) => englishOf(text).length > 0);

test('each finding, warning and remedy has its Chinese', () => {
  const paths = sourcesIn('client/internal/health').filter((path) => /\/(health\w*|warnings|majority)\.c$/.test(path));
  assert.ok(paths.flatMap(textsOf).length > 150);
  assert.deepEqual(lacking(paths), []);
});

test('each effect of a change of the schema has its Chinese', () => {
  const paths = sourcesIn('proto/cluster').filter((path) => path.includes('/schema_change'));
  assert.deepEqual(lacking([...paths, 'client/internal/formats/answer/schema_preview.c']), []);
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
  const texts = read('base/include/base/error.h').match(/(?<=[1-9]\d*, (true|false),[\s\\]+(CODED\(\w+,[\s\\]+)?")[^"]+/g);
  assert.ok(codes.includes('over_allowance') && texts.includes('disk full'));
  assert.deepEqual(codes.filter((code) => !/\p{sc=Han}/u.test(headings[code])), []);
  assert.deepEqual(allInChinese(texts).filter((text) => /[a-z]/.test(text)), []);
});

test('each code has one Chinese text, and each Chinese text has a code', () => {
  assert.deepEqual(CHINESE.map(([code]) => code).sort(), FORMATS.map(({ code }) => code).sort());
  assert.deepEqual(CHINESE.filter(([, text]) => !/\p{sc=Han}/u.test(text) && englishOf(text).length > 0), []);
});

const FORMAT_OF = new Map(FORMATS.map(({ code, format }) => [code, format]));
const numbersIn = (wording) => (wording.match(/(?<=\$)\d+/g) ?? []).map(Number);

test('no wording names an argument that its format lacks', () => {
  const wrong = [...CHINESE, ...Object.entries(WORDING)].filter(([code, wording]) => !FORMAT_OF.has(code) ||
    numbersIn(wording).some((n) => n < 1 || n > filled(FORMAT_OF.get(code), () => '').args.length));
  assert.deepEqual(wrong, []);
});

/** Their Chinese leaves out an argument that is English grammar, or that the page does not need. */
const SHORTENED = `adjustment_over_balance choose_sheet clock_off entry_changed entry_exists
  import_has_stops job_tag_denied order_key_incomplete other_person_unknown over_allowance
  people_missed ref_expired replica_stuck start_silent_nodes task_waits_for_node yaml_invalid`.split(/\s+/);

test('the Chinese has each argument, except plural endings', () => {
  const shortened = CHINESE.filter(([code, chinese]) => filled(FORMAT_OF.get(code) ?? '', (letter, i, before) =>
    numbersIn(chinese).includes(i + 1) || (letter === 's' && /[a-z]{2}$/.test(before))).args.includes(false));
  assert.deepEqual(shortened.map(([code]) => code).sort(), SHORTENED);
});

test('a code of a later release stays in English', () => {
  const parts = [{ code: 'wrong_password', args: [], text: 'the password is wrong' }, { text: '; ' },
    { code: 'constructor', args: ['3'], text: '3 tries are left' }];
  assert.equal(serverText('the password is wrong; 3 tries are left', parts), '密码不正确；3 tries are left');
});

test('a page can leave out the place at the beginning', () => {
  for (const [place, text, chinese] of [['mapping:3:6: ', 'the password is wrong', '密码不正确'],
    ['refused: ', 'the password is wrong', '密码不正确']]) {
    assert.equal(serverText(text, matched([place + text])[0].text_parts), chinese);
  }
  const [{ text, text_parts }] = matched(["by: column 12: unknown trait 'x'"]);
  assert.equal(serverText(text, text_parts), '未定义的属性“x”');
});

test('the reason of refused rows follows the sentence of their stop', async () => {
  const { reasonPartsOf } = await load(['pages/data/stops']);
  const reason = 'a row of more than 64 KiB';
  for (const { text_parts } of matched([`a large part of the file would be refused: ${reason}`,
    `line 2 and 4 more: 'a large part of the file' would refuse a large part of the file: a and b: ${reason}`])) {
    assert.deepEqual(reasonPartsOf({ kind: 'refused_rows', text_parts }).map(({ code }) => code), ['row_too_long']);
  }
});

test('names, commands and unknown clauses stay as they are', () => {
  for (const [text, chinese = text] of [
    ["column 1: unknown trait 'ctiy'; did you mean 'city'?", '第 1 个字符：未定义的属性“ctiy”；是否想写“city”？'],
    ["column 9: unknown segment 'a text; $1: busy'", '第 9 个字符：未定义的人群“a text; $1: busy”'],
    ["column 9: expected 'and', 'or' or the end, found 'level'", '第 9 个字符：应为“and”、“or”或结尾，实际为“level”'],
    ['column 9: expected a date such as 2026-01-31, found a text', '第 9 个字符：应为日期（如 2026-01-31），实际为文本'],
    ['start it: oneid-node -c FILE -n 3; if it runs, see its log', '请启动它：oneid-node -c FILE -n 3；若已在运行，请查看其日志'],
    ['feed orders cannot go on: all brokers are down', '数据流 orders 无法继续：all brokers are down'],
    ['trait skin is new.', '新增属性 skin。'],
    ['3 cells, but the head has 2; put cells with a separator in quotes', '该行有 3 个单元格，应为 2 个。请给含分隔符的单元格加上引号。'],
    ['node 2 does not answer: zq, at tcp://127.0.0.1:7002', '节点 2 无响应：zq，地址 tcp://127.0.0.1:7002'],
    ['no such person was erased', '没有该客户的删除记录'],
    ["refused: event: a track call needs the event's name", '无法应用：track 调用缺少事件名称'],
    ['9 things of a later release, at most 8 are allowed'],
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
