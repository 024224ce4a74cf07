// A page shows no position, command, route or key of YAML. The test walks every sentence that has a code.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from './load.mjs';
import { filled, FORMATS, matched } from './probe.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'en' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}),
  localStorage: { getItem: () => null, setItem: () => undefined } });
const { editorText, language, operatorText, serverText } = await load(['core/refusals', 'core/settings']);

function inBoth(texts, word = serverText) {
  const all = matched(texts);
  return ['en', 'zh'].map((one) => {
    language.set(one);
    return all.map(({ text, text_parts }) => word(text, text_parts));
  });
}

const FOR_PROGRAMS = /oneidctl|\/v1\/|(^|[^\w-])--[a-z]|^\S+:\d+:\d+|(^|: )column \d+:|个字符：|[;；].*['`“]\w+: \w/;
const SENTENCES = FORMATS.map(({ format }) => filled(format, () => '7').text);

test('no sentence shows words that are meant for programs', () => {
  for (const place of ['', 'definition:1:29: ', '双11 预热:12:3: ', 'of: column 1: ']) {
    for (const shown of inBoth(SENTENCES.map((text) => place + text))) {
      assert.deepEqual(shown.filter((text) => FOR_PROGRAMS.test(text)), []);
    }
  }
});

/** Only programs and the operator's pages get these. Give any other one a wording in ON_PAGES. */
const NEVER_ON_PAGES = `accept_prediction as_of_malformed backup_stalled compare_key_lists correct_excludes_as_of
  fix_differing_replica key_needs_walk_ins mend_differing_rows release_restore_hold remove_default_birthday
  replace_lost_node resume_braked revoke_stray_key rewind_to_time see_failed_model see_uncomparable
  sheet_needs_workbook speed_up_pass window_in_event_report word_erased_beyond_keep`.split(/\s+/);

test('a sentence that a page can get still says what is wrong', () => {
  const [english, chinese] = inBoth(SENTENCES);
  const isLost = (text) => /^(; ask your operator|，请联系运维人员)?$/.test(text);
  const lost = FORMATS.filter((_, i) => SENTENCES[i].trim() && (isLost(english[i]) || isLost(chinese[i])));
  assert.deepEqual(lost.map(({ code }) => code).sort(), NEVER_ON_PAGES);
});

test("a form's refusal names no key of the definition", () => {
  const ofForms =
    /^(coupon_(kind_(days|past|fixed|shops)|claim|without)|claim_|grant_in|marketer_|link_|template_needs)/;
  for (const shown of inBoth(SENTENCES.filter((_, i) => ofForms.test(FORMATS[i].code)))) {
    assert.deepEqual(shown.filter((text) => /['“（][a-z_]+['”）]/.test(text)), []);
  }
});

test("a feed's command gives way to the operator", () => {
  const [english, chinese] = inBoth(SENTENCES.filter((text) => /oneid-feed -/.test(text)));
  assert.deepEqual(english.filter((text) => !text.endsWith('ask your operator')), []);
  assert.deepEqual(chinese.filter((text) => !text.endsWith('请联系运维人员')), []);
});

test('the rest of a sentence stays', () => {
  for (const [text, ...shown] of [
    ["definition:1:29: expected a 'from' that is not after 'until'",
      'the last day is before the first', '开始日期不能晚于截止日期'],
    ["step 'a': if: column 3: unknown trait 'x'", "step 'a': unknown trait 'x'", '步骤“a”：未定义的属性“x”'],
    ['no such campaign: see `oneidctl campaign list`', 'no such campaign', '没有这个活动'],
    ['it is held after a restore: oneidctl resume --release',
      'it is held after a restore; ask your operator', '数据恢复后已挂起，请联系运维人员'],
    ['row 3, column 2: zq', 'row 3, column 2: zq', '第 3 行第 2 列：zq'],
    ['since 2027-01-01 10:15:30: zq', 'since 2027-01-01 10:15:30: zq', 'since 2027-01-01 10:15:30: zq'],
  ]) assert.deepEqual(inBoth([text]).flat(), shown);
});

test('an editor keeps its place, and an operator the command', () => {
  assert.deepEqual(inBoth(['schema:3:6: zq'], editorText).flat(), ['schema:3:6: zq', '第 3 行第 6 列: zq']);
  for (const [text] of inBoth(['it is held after a restore: oneidctl resume --release'], operatorText)) {
    assert.match(text, /oneidctl resume --release/);
  }
});

const sourcesIn = (folder) => readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
  (entry.isDirectory() ? sourcesIn(new URL(`${entry.name}/`, folder)) : new URL(entry.name, folder)));

test("only the operator's pages name a command, or show a sentence as it is", () => {
  const naming = sourcesIn(new URL('../../../gateway/console/src/', import.meta.url)).filter((file) =>
    /oneidctl|operatorText/.test(readFileSync(file, 'utf8').replace(/\/\*.*?\*\/|^ *\/\/[^\n]*/gms, '')));
  const allowed = /\/src\/(core\/(chinese\/|refusals)|pages\/(cluster\/|data\/(Feeds|SqlFeed)))/;
  assert.deepEqual(naming.map(String).filter((path) => !allowed.test(path)), []);
});
