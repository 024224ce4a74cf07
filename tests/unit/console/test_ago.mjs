// How long ago a moment was.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'en' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}) });
const { ago, session } = await load(['core/format', 'core/session']);

test('days are those of the cluster’s calendar', () => {
  Date.now = () => Date.parse('2027-01-01T01:00:00+08:00');
  const then = Date.parse('2026-12-30T20:00:00+08:00');
  session.set({ timezone: 'Asia/Shanghai' });
  assert.equal(ago(then), '2 days ago');
  assert.equal(ago(Date.now() - 7_200_000), '2 hours ago');
  session.set({ timezone: 'UTC' });
  assert.equal(ago(then), '1 day ago');
});
