// The edits of the programme's forms, and their conditions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.mjs';

const { addRule, chooseBasis, draftOf, isUnfinished, newRanking, removeCard, removeLevel, replaceRule, setOf, testsOf,
  textOfTest } = await load(['pages/programme/draft', 'pages/programme/where']);

const RULE = { counter: 'points', from: '2026-01-01', of: 'amount', rate: 1, later_key: 7 };
const ORDER = { key: 'no', fields: { amount: 'number', no: 'text' }, keep_days: 400 };
const TRAITS = ['points', 'growth'].map((name) => ({ name, type: 'counter' }));
const LEVELS = { by: 'growth', steps: { gold: 5000, silver: 1000 }, later_key: 7 };

function workOf(earn, order = ORDER) {
  const programme = { traits: TRAITS, events: { order: { ...order, earn } }, levels: LEVELS };
  return { saved: draftOf(programme), draft: draftOf(programme), today: '2026-12-31' };
}

const sent = (work) => JSON.parse(JSON.stringify(setOf(work)));

function replaced(old, next, unused = []) {
  const work = { ...workOf([old]), unused };
  replaceRule(work, 'order', old, next && { ...old, ...next });
  return sent(work).events.order.earn;
}

test('a rule in force ends today, and its successor keeps unknown keys', () => {
  const ended = { ...RULE, until: '2026-12-31' };
  assert.deepEqual(replaced(RULE, { rate: 2 }), [ended, { ...RULE, rate: 2, from: '2027-01-01' }]);
  assert.deepEqual(replaced(RULE), [ended]);
});

test('a new last day, or a rule that has not begun, needs no successor', () => {
  const later = { ...RULE, from: '2027-01-01' };
  assert.deepEqual(replaced(RULE, { until: '2027-05-01' }), [{ ...RULE, until: '2027-05-01' }]);
  assert.deepEqual(replaced(later, { rate: 2 }), [{ ...later, rate: 2 }]);
  assert.deepEqual(replaced(later), []);
});

test('without stored orders, a changed rule replaces the one in force', () => {
  assert.deepEqual(replaced(RULE, { rate: 0.1 }, ['order']), [{ ...RULE, rate: 0.1 }]);
  assert.deepEqual(replaced(RULE, undefined, ['order']), []);
});

test('a chosen first day moves a rule in force, or begins its successor', () => {
  const next = { rate: 2, from: '2027-03-01' };
  assert.deepEqual(replaced(RULE, { from: '2026-12-01' }), [{ ...RULE, from: '2026-12-01' }]);
  assert.deepEqual(replaced(RULE, next), [{ ...RULE, until: '2027-02-28' }, { ...RULE, ...next }]);
  assert.deepEqual(replaced(RULE, { rate: 2, from: '2025-01-01' }), [{ ...RULE, rate: 2, from: '2025-01-01' }]);
});

test('only thresholds that pass each other change the ranking', () => {
  const work = workOf([RULE]);
  Object.assign(work.draft.levels.steps, { gold: 2000, bronze: 1 });
  assert.equal(newRanking(work), undefined);
  work.draft.levels.steps.gold = 500;
  assert.deepEqual(newRanking(work), ['bronze', 'gold', 'silver']);
});

test('a rule that began and ended today can be deleted', () => {
  assert.deepEqual(replaced({ ...RULE, from: '2026-12-31', until: '2026-12-31' }), []);
});

test('a rule declares its birthday, and the key of an order that lacks one', () => {
  const work = workOf([], { fields: { amount: 'money' }, keep_days: 400, history_days: 30 });
  addRule(work.draft, { ...RULE, birthday: { of: 'birth', in: 'day' } });
  const { traits, events: { order } } = sent(work);
  assert.deepEqual(traits, [{ name: 'birth', type: 'date' }]);
  assert.deepEqual([order.key, order.history_days], ['order_no', 400]);
  assert.deepEqual(order.fields, { amount: 'money', order_no: 'text' });
});

test('a basis brings its counter and rule, and a change of mind takes them back', () => {
  const work = workOf([RULE]);
  chooseBasis(work, 'year_spend');
  const { traits, events, levels } = sent(work);
  assert.deepEqual(traits,
    [{ name: 'year_spend', type: 'counter', ledger: true, expires: { months: 12, at: 'month_end' } }]);
  assert.deepEqual(events.order.earn, [RULE, { counter: 'year_spend', of: 'amount', rate: 1, from: '2025-01-01' }]);
  assert.deepEqual(levels, { ...LEVELS, by: 'year_spend', keep: 'rolling' });
  chooseBasis(work, 'growth');
  assert.deepEqual(sent(work), { traits: [], events: {} });
});

test('another basis leaves reviewed levels reviewed', () => {
  const work = workOf([RULE]);
  work.saved.levels = { ...work.saved.levels, keep: true };
  chooseBasis(work, 'year_spend');
  assert.equal(sent(work).levels.keep, true);
});

test('the bonus of a deleted level does not go to everybody', () => {
  const work = workOf([RULE, { ...RULE, level: ['gold'] }, { ...RULE, level: ['gold', 'silver'] }]);
  removeLevel(work, 'gold');
  assert.deepEqual(sent(work).events.order.earn, [RULE, { ...RULE, level: ['silver'] }]);
});

test('a deleted card or level takes along the rules that give it or need it', () => {
  const gift = (grant) => ({ grant, from: '2026-01-01' });
  const work = workOf([RULE, { ...RULE, card: ['plus'] }, gift({ card: 'plus' }), gift({ level: 'gold' })]);
  work.draft.levels.cards = ['plus'];
  removeCard(work, 'plus');
  assert.deepEqual(sent(work).events.order.earn, [RULE, gift({ level: 'gold' })]);
  assert.equal(sent(work).levels, undefined);
  removeLevel(work, 'gold');
  assert.deepEqual(sent(work).events.order.earn, [RULE]);
});

test('a condition is read whole, or not at all', () => {
  const rewritten = (text) =>
    testsOf(text, { shop: {}, tag: {}, qty: { isNumber: true } })?.map(textOfTest).join(' and ');
  assert.equal(rewritten(`shop not in (旗舰店, 'a, b and "c"') and qty>=2.5 and not tag(staff) and shop = s-1`),
    `shop not in ('旗舰店', 'a, b and "c"') and qty >= 2.5 and not tag('staff') and shop in ('s-1')`);
  assert.equal(rewritten(`shop = "Sam's"`), `shop in ("Sam's")`);
  assert.equal(rewritten(undefined), '');
  for (const text of ['shop = a or qty = 1', 'not shop = a', 'qty in (1, 2)', 'shop > a', 'city = a']) {
    assert.equal(rewritten(text), undefined, text);
  }
  assert.ok(isUnfinished(`qty = 1 and ${textOfTest({ field: 'shop', sign: 'in', values: [] })}`));
});
