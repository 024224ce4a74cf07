// The matcher, with all formats of the servers, and the build step that collects them.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { filled, FORMATS, matched } from './probe.mjs';

let state = 80;
const below = (n) => (state = (state * 48271) % 2147483647) % n;
const pick = (list) => list[below(list.length)];
const english = (arg) => (Array.isArray(arg) ? arg.map(({ text }) => text).join('') : arg);
const codesOf = (text) => matched([text])[0].text_parts?.map((part) => part.code ?? part.text);

function seeded(letter, _, before) {
  if (letter !== 's') return { c: 'q', x: '1f', f: '2.5', g: '2.5' }[letter] ?? `${2 + below(9000)}`;
  if (/(^| )'$/.test(before)) return pick(['城市', 'a; b: c, d', 'x: out of memory; busy', "Anna's shop", '$1 %s']);
  // Nothing tells where the first of two adjacent arguments ends.
  return /%[a-z]'?$/.test(before) ? '' : pick(['zq_7', '门店', 'zq-x']);
}

test('each format gives its code and its arguments back', () => {
  const cases = [...FORMATS, ...FORMATS, ...FORMATS].map((row) => ({ ...row, ...filled(row.format, seeded) }));
  const wrong = matched(cases.map(({ text }) => text)).filter(({ text_parts: parts }, i) => {
    const shown = (args) => args.map(english).filter(Boolean).join('|');
    return parts?.length !== 1 || parts[0].code !== cases[i].code || parts[0].args.length !== cases[i].args.length ||
      shown(parts[0].args) !== shown(cases[i].args);
  });
  assert.ok(FORMATS.length > 700);
  assert.deepEqual(wrong.map((answer) => JSON.stringify(answer)), []);
});

test('codes.txt lists each code with its number of arguments: add new ones, and never change a line', () => {
  const listed = readFileSync(new URL('codes.txt', import.meta.url), 'utf8').trimEnd().split('\n');
  assert.deepEqual(FORMATS.map(({ code, format }) => `${code} ${filled(format, seeded).args.length}`), listed);
});

test('no byte is lost of joined, cut, repeated or broken texts', () => {
  const one = () => filled(pick(FORMATS).format, seeded).text + pick([': ', '; ', '. ', ', ', ' ', '', " '", '\0']);
  const texts = Array.from({ length: 600 }, () => Buffer.from(one() + one() + one()).subarray(0, below(300)));
  for (const unit of ['busy; ', 'the key is blocked: ', 'expected ', "'", ', ', 'expected a, found ']) {
    texts.push(...[6, 20, 100, 2048, 5000].map((n) => unit.repeat(n)));
  }
  const formats = new Map(FORMATS.map(({ code, format }) => [code, format]));
  const coded = matched(texts).filter(({ text_parts }) => text_parts);
  assert.ok(coded.length > 300);
  for (const { text, text_parts } of coded) {
    assert.equal(english(text_parts), text);
    for (const part of text_parts.filter(({ code }) => code)) {
      assert.ok(filled(formats.get(part.code), (_, i) => english(part.args[i])).text.startsWith(part.text), text);
    }
  }
});

test('a code covers whole clauses, outside quotes', () => {
  assert.deepEqual(codesOf('zq: the password is wrong; zq zq'), ['zq: ', 'wrong_password', '; zq zq']);
  for (const text of ['the password is wrongly set', 'zq the password is wrong', 'the password is wrong today',
    'zq zq since 1970', 'this is zq', "zq 'a. the password is wrong; b'", "zq 'a; the password is wrong"]) {
    assert.equal(codesOf(text), undefined, text);
  }
});

test('a cut text keeps its code if it has all its arguments', () => {
  const text = 'more than 20 rows stand for fewer than five people each, which needs the ri';
  assert.deepEqual(matched([text])[0].text_parts, [{ code: 'too_many_small_groups', args: ['20'], text }]);
  assert.equal(codesOf(`${'z'.repeat(60)}: version 3 of the schema is in for`), undefined);
});

test('the build keeps an unchanged table, and refuses marks that contradict each other', (t) => {
  const folder = mkdtempSync(`${tmpdir()}/oneid-codes-`);
  t.after(() => rmSync(folder, { recursive: true }));
  const script = fileURLToPath(new URL('../../../client/internal/formats/codes/collect.cmake', import.meta.url));
  const collect = (source) => {
    writeFileSync(`${folder}/a.c`, source);
    writeFileSync(`${folder}/list`, `${folder}/a.c\n`);
    const run = spawnSync(process.argv[3], [`-DLIST=${folder}/list`, `-DTABLE=${folder}/table`, '-P', script]);
    return run.status === 0 ? '' : `${run.stderr}`.replace(/\s+/g, ' ');
  };
  assert.equal(collect('CODED(a, "rows; %" PRIu64\n " more")'), '');
  utimesSync(`${folder}/table`, 1, 1);
  assert.equal(collect('CODED(a, "rows; %d more") CODED(a, "rows; %zu more")'), '');
  assert.equal(statSync(`${folder}/table`).mtimeMs, 1000);
  assert.match(collect('CODED(a, "one") CODED(a, "two")'), /the code a has another format/);
  assert.match(collect('CODED(a, "one") CODED(b, "one")'), /has the code a already/);
  assert.match(collect('CODED(a, "one" MORE)'), /only literals/);
  assert.equal(collect('f(CODE(a), ENCODE(b)); CODED(a, "one")'), '');
  assert.match(collect('{CODE(a), CODE(b)}; CODED(a, "one")'), /a.c: b: no mark has this code/);
});
