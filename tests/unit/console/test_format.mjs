// Prices, sending hours, and sentences in a row.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'en' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}) });
const { isNowWithin, price, sentences, session } = await load(['core/format', 'core/session', 'core/texts']);

test('a price is whole, or has at least two decimals', () => {
  assert.deepEqual([36.9, 19732.4, -0.5, 1250, 36.999].map((n) => price(n, 'CNY')),
    ['¥36.90', '¥19,732.40', '-¥0.50', '¥1,250', '¥37']);
  assert.equal(price(0.045, 'CNY', 4), '¥0.045');
  assert.equal(price(19732.4, 'CNY', 0), '¥19,732');
});

test('hours are those of the cluster, end before their last minute, and may cross midnight', () => {
  session.set({ timezone: 'Asia/Shanghai' });
  const openAt = (hours) => ['00:00', '08:59', '09:00', '19:59', '20:00', '23:59'].filter((time) => {
    Date.now = () => Date.parse(`2027-01-01T${time}:00+08:00`);
    return isNowWithin(hours);
  });
  assert.deepEqual(openAt('09:00..20:00'), ['09:00', '19:59']);
  assert.deepEqual(openAt('20:00..09:00'), ['00:00', '08:59', '20:00', '23:59']);
  assert.equal(openAt('00:00..24:00').length, 6);
});

test('only English sentences have a space between them', () => {
  assert.equal(sentences('One.', false, '', undefined, 0, 'Two.'), 'One. Two.');
  assert.equal(sentences(null, '第一句。', '第二句。'), '第一句。第二句。');
});
