// The days that sales are compared with, at month ends and around a leap day.
import assert from 'node:assert/strict';
import { load } from './load.mjs';

const { COMPARISONS, comparedDays, dateAfter, daysOf, stepsOf, windowOf } = await load(['pages/reports/dates']);

for (const [today, range, ...expected] of [
  ['2027-01-02', 'this_month', '2026-01-01..2026-01-02', '2026-12-01..2026-12-02'],
  ['2027-01-02', 'this_quarter', '2026-01-01..2026-01-02', '2026-10-01..2026-10-02'],
  ['2027-01-02', 'this_year', '2026-01-01..2026-01-02', '2026-01-01..2026-01-02'],
  ['2027-01-02', 'this_week', '2025-12-28..2026-01-02', '2026-12-21..2026-12-26'],
  ['2027-01-02', '12_month', '2025-02-01..2026-01-02', '2025-02-01..2026-01-02'],
  ['2027-01-02', 'last_quarter', '2025-10-01..2025-12-31', '2026-07-01..2026-09-30'],
  ['2027-03-30', 'this_month', '2026-03-01..2026-03-30', '2027-02-01..2027-02-28'],
  ['2027-04-30', '30d', '2026-04-01..2026-04-30', '2027-03-02..2027-03-31'],
  ['2028-02-28', 'this_month', '2027-02-01..2027-02-28', '2028-01-01..2028-01-28'],
  ['2028-02-29', 'this_day', undefined, '2028-02-28..2028-02-28'],
  ['2028-03-05', 'last_month', '2027-02-01..2027-02-28', '2028-01-01..2028-01-31'],
  ['2029-03-05', 'last_month', '2028-02-01..2028-02-29', '2029-01-01..2029-01-31'],
  ['2029-03-01', 'last_day', '2028-02-28..2028-02-28', '2029-02-27..2029-02-27'],
  ['2029-01-01', '2027-03-01..2027-04-30', '2026-03-01..2026-04-30', '2027-01-01..2027-02-28'],
  ['2029-01-01', '2027-11-01..2027-11-11', '2026-11-01..2026-11-11', '2027-10-21..2027-10-31'],
]) {
  const bases = COMPARISONS.map((kind) => comparedDays(daysOf(range, today), range, kind));
  assert.deepEqual(bases.map((base) => base && windowOf(base)), expected, `${range} on ${today}`);
}

// One report reads the bases of all steps, so they must rise without an overlap.
for (let today = '2027-12-01'; today < '2029-05-01'; today = dateAfter(today, 1)) {
  for (const [unit, range] of [['day', '3d'], ['week', '20d'], ['month', '70d']]) {
    for (const kind of COMPARISONS) {
      let end = '';
      for (const step of stepsOf(daysOf(range, today), unit)) {
        const base = comparedDays(step, `this_${unit}`, kind);
        if (!base) continue;
        assert.ok(end < base.from && base.from <= base.to && base.to < step.from, `${kind} of ${windowOf(step)}`);
        end = base.to;
      }
    }
  }
}
