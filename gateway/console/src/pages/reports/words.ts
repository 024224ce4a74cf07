/** The words that several reports share. */
import { texts } from '../../core/texts';

export const tabNames = texts({
  dashboard: ['Dashboard', '看板'],
  sales: ['Sales', '销售'],
  cohorts: ['Cohorts', '同期群'],
  funnel: ['Funnel', '漏斗'],
  rfm: ['RFM', 'RFM'],
  report: ['Report', '分组报表'],
  trend: ['Trend', '趋势'],
  flows: ['Flows', '阶段流转'],
  points: ['Points', '积分'],
  traits: ['Computed traits', '标签工厂'],
});

export const words = texts({
  hidden: ['It uses fields that are hidden from your account.', '该报表用到了您无权查看的字段。'],
  shares: [
    (members: string, others: string) => `Members ${members} · Walk-ins ${others}. Only members count as buyers.`,
    (members: string, others: string) => `会员 ${members} · 散客 ${others}。购买人数只统计会员。`,
  ],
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
  first: [(n: number) => `The first ${n} rows of the table.`, (n: number) => `仅显示明细中的前 ${n} 行。`],
  click: ['Click a figure to see its members.', '点击数字可查看对应的会员。'],
  coarser: ['The range is long, so it is shown in longer intervals.', '日期范围较长，已改用更粗的时间粒度。'],
  year: ['Year on year', '同比'],
  previous: ['Period on period', '环比'],
  yearBase: ['A year before', '去年同期'],
  previousBase: ['The period before', '上期'],
  daysBefore: [
    (n: string, days: number) => `${n} in the ${days} days before`,
    (n: string, days: number) => `此前 ${days} 天：${n}`,
  ],
  periodBefore: [(n: string) => `${n} in the period before`, (n: string) => `上期：${n}`],
  running: ['Today is not over, while the compared days are whole.', '今天尚未结束，对比时段为完整天数。'],
  net: ['Net of refunds and cancellations', '已扣除退款和取消的订单'],
  once: [
    'A total counts each member once and computes its own averages, so it may not be the sum of its parts.',
    '合计中的人数已去重，平均值按整体计算，因此不一定等于各项之和。',
  ],
  cut: [
    (day: string) => `The days before ${day} are left out, because their events are not kept.`,
    (day: string) => `${day} 之前的事件已超出保留期，因此未统计。`,
  ],
  noOrder: ['There are no orders on these days.', '该时段内没有订单。'],
});
