/** The words that several reports share. */
import { texts } from '../../core/texts';

export const words = texts({
  others: ['(others)', '（其他）'],
  total: ['Total', '合计'],
  table: ['Table', '明细'],
  people: [(n: string) => n, (n: string) => `${n} 人`],
  by: ['Group by', '分组维度'],
  whole: ['No split', '不分组'],
  figure: ['Figure', '指标'],
  unit: ['Interval', '时间粒度'],
  day: ['Day', '日'],
  week: ['Week', '周'],
  month: ['Month', '月'],
  dayColumn: ['Day', '日期'],
  weekColumn: ['Week from', '周（起始日）'],
  monthColumn: ['Month', '月份'],
  title: [(what: string, by: string) => `${what} by ${by}`, (what: string, by: string) => `${what}（按${by}）`],
  click: ['Click a figure to see its members.', '点击数字可查看对应的会员。'],
  coarser: ['The range is long, so it is shown in longer intervals.', '日期范围较长，已改用更粗的时间粒度。'],
  noOrder: ['There are no orders on these days.', '该时段内没有订单。'],
});
