// The rows of the audit log, their words and their search.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from './load.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'en' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}) });
Object.assign(globalThis, { location: new URL('http://localhost/console/'), addEventListener: () => {} });
const { actions, carriedOn, detailsOf, isFound, language, rowsOf } = await load(
  ['pages/settings/auditWords', 'pages/settings/auditJobs', 'core/settings']);

const ROOT = new URL('../../../', import.meta.url);
const read = (path) => readFileSync(new URL(path, ROOT), 'utf8');
const say = (text) => text;
const HER = '16254429ea7d13ff';
const gift = { source: 'account:cashier1', action: 'adjust', person: HER, reason: 'goodwill', changes: ['points +100'] };
const begun = { ...gift, time: '1', outcome: 'BEGUN' };
const done = { ...gift, time: '2', result: HER, outcome: 'OK' };

test('each action that a router writes has words in both languages', () => {
  const rows = read('proto/include/proto/request_list.h').replaceAll('\\\n', '').matchAll(/X\(\w+, \d+, "(\w+)",(?:\s*\w+,){5}\s*(\w+),/g);
  const requests = [...rows].filter(([, , audit]) => audit !== 'NO_LINE').map(([, name]) => name);
  const code = readdirSync(new URL('router/core', ROOT)).filter((name) => name.endsWith('.c')).map((name) => read(`router/core/${name}`));
  const calls = code.join('').match(/\b(audit_line_begin|begin_line)\(&l,[^;]*/g);
  const own = calls.flatMap((call) => [...call.matchAll(/"(\w+)"/g)].map(([, name]) => name.replace(/_(begin|end)$/, '')));
  const all = [...requests, ...own];
  for (const known of ['campaign_define', 'mend', 'sign_in', 'points_report']) assert.ok(all.includes(known), known);
  assert.deepEqual(all.filter((name) => !/^[A-Z]/.test(actions[name] ?? '')), []);
  assert.deepEqual(language.supposing('zh', () => all.filter((name) => !/\p{Script=Han}/u.test(actions[name]))), []);
});

test('a change that has ended takes one row, also across pages', () => {
  const outcomes = (lines, newer = []) => rowsOf(lines, newer).map((row) => row.outcome);
  assert.deepEqual(outcomes([done, begun]), ['OK']);
  assert.deepEqual(outcomes([begun], [done]), []);
  assert.deepEqual(outcomes([done, begun, begun]), ['OK', 'UNFINISHED']);
  assert.deepEqual(outcomes([{ ...gift, outcome: 'DENIED' }, { ...done, person: 'a' }, begun]), ['DENIED', 'OK', 'UNFINISHED']);
});

test('a job takes one row, also across pages and routers', () => {
  const first = { action: 'export_begin', job: 'j', outcome: 'BEGUN' };
  const last = { action: 'export_end', job: 'j', people: 3, outcome: 'OK' };
  assert.deepEqual(rowsOf([first, first], [last]), [{ action: 'export', job: 'j', people: 3, outcome: 'OK' }]);
  assert.deepEqual(rowsOf([first], [last, first]), []);
});

test('a long search keeps only the lines that older pages need', () => {
  const end = { action: 'export_end', job: 'j', outcome: 'OK' };
  const kept = carriedOn([end, ...Array(5000).fill({ action: 'reads' }), done]);
  assert.deepEqual([kept[0], kept.at(-1), kept.length], [end, done, 1001]);
});

test('a row names each person once', () => {
  assert.equal(detailsOf(done, say), `person ${HER} · Goodwill · Points +100`);
  assert.equal(detailsOf({ action: 'erase', person: `${HER} forever`, result: HER }, say), `person ${HER} for ever`);
  assert.equal(detailsOf({ action: 'unlink', person: HER, result: 'b' }, say), `person ${HER} · split off as b`);
});

test('the search finds the words of both languages, in any case', () => {
  for (const text of ['Points', 'GOODWILL', 'Cashier1', '积分', '客户关怀', 'done adjust', 'account:cashier1', HER]) {
    assert.ok(isFound(done, text, say), text);
  }
  for (const text of ['Erase', 'Points cashier2', 'outcome']) assert.ok(!isFound(done, text, say), text);
  assert.equal(language.value, 'en');
});
