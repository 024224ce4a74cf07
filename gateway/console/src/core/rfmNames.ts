/** The names of the groups of rfm.ts. */
import { texts } from './texts';

export const rfmNames = texts({
  champions: ['Champions', '重要价值客户'],
  slipping: ['Need attention', '重要保持客户'],
  leaving: ['Must win back', '重要挽留客户'],
  promising: ['Promising', '重要发展客户'],
  cooling: ['Cooling', '一般保持客户'],
  risky: ['At risk', '一般挽留客户'],
  trying: ['Trying us', '一般发展客户'],
  drifting: ['Drifting', '低价值保持客户'],
  dormant: ['Drifted away', '低价值挽留客户'],
  earlier: ['Not in this period', '期内未购买'],
  never: ['Never bought', '从未购买'],
});
