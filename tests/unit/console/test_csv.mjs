// The texts that a report's file guards against a spreadsheet.
import assert from 'node:assert/strict';
import { load } from './load.mjs';

const { csvFile } = await load(['core/csv']);
const lineOf = async (...cells) => (await csvFile([cells]).text()).trim();

for (const text of ['1-2', '3/4', '1.10', '12:30', '1E5', '3月4日', '1,000', '50%', '001020', '6901234567890']) {
  assert.equal(await lineOf(text), `"=""${text}"""`);
}
for (const text of ['2027-01-04', '2027-01', '12', '1.5', '1号店', '1. 浏览', 's1-2']) {
  assert.equal(await lineOf(text), `"${text}"`);
}
assert.equal(await lineOf('=1+1', -1.5, null), `"'=1+1",-1.5,`);
