/** A saved audience's size over time: its stored daily sizes, or while those are few, sizes computed with `at`. */
import { ChartLine } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get, post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { readSchema } from '../../core/schema';
import { isScoped } from '../../core/session';
import { texts } from '../../core/texts';
import { Chart } from '../../ui/chart';
import { Tabs } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import { type Count, isRefusal } from './count';
import { pathOf } from './saving';

const t = texts({
  title: ['Trend', '人数趋势'],
  period: ['Period', '时间范围'],
  days: [(n: number) => `${n} days`, (n: number) => `${n} 天`],
  members: ['Members', '会员数'],
  stored: ['The size at the end of each day, and today so far.', '每天结束时的人数，以及今天的当前人数。'],
  computed: [
    'Computed from the members’ behaviour, until a week is stored.',
    '根据会员行为回溯计算；记录满一周后改用每日人数。',
  ],
  ofBehaviour: ['Computed from the behaviour of your present customers.', '根据您当前客户的行为回溯计算。'],
  redefined: [(days: string) => `The condition changed on ${days}.`, (days: string) => `条件曾于 ${days} 修改。`],
  none: ['The trend begins tomorrow.', '趋势将从明天开始显示。'],
  why: [
    'The size is stored each midnight. Earlier days can be computed only for conditions on kept behaviour: ' +
      'traits, tags and levels have no past.',
    '系统每天零点记录人数。只有基于保留期内行为的条件才能回溯，属性、标签和等级没有历史值。',
  ],
});

interface Sizes {
  isComputed?: boolean;
  days: string[];
  sizes: (number | null)[];
  redefined: string[];
  partial: boolean;
}

const ENOUGH_DAYS = 7;
const STEPS = 6;

/** undefined: the condition has no such past. */
async function computedSizes(
  expr: string,
  today: string,
  days: number,
  signal: AbortSignal,
): Promise<Sizes | undefined> {
  const backs = Array.from({ length: STEPS + 1 }, (_, i) => Math.floor(days / STEPS) * (STEPS - i));
  const dates = backs.map((back) => format.dateBefore(today, back));
  const measure = dates.map((date) => `count((${expr}) at ${date})`);
  try {
    const report = await post<Count & { rows: number[][] }>('/v1/segments/report', { expr: 'true', measure }, signal);
    const sizes = report.rows[0] ?? [];
    return { isComputed: true, days: dates, sizes, redefined: [], partial: report.partial };
  } catch (error) {
    if (isRefusal(error)) return undefined;
    throw error;
  }
}

async function readSizes(name: string, expr: string, days: number, signal: AbortSignal): Promise<Sizes> {
  type Row = [segment: string, day: string, members: number | null, redefined: number];
  const [{ rows }, { today }] = await Promise.all([
    isScoped() ? { rows: [] } : get<{ rows: Row[] }>(`${pathOf(name)}/sizes?days=${days}`, signal),
    readSchema(signal),
  ]);
  // A long window may leave room for only a short look back.
  for (const back of rows.filter((row) => row[2] !== null).length < ENOUGH_DAYS ? new Set([days, 30]) : []) {
    const computed = await computedSizes(expr, today, back, signal);
    if (computed) return computed;
  }
  const now = rows.length > 0 ? await post<Count>('/v1/segments/count', { expr }, signal) : undefined;
  return {
    days: [...rows.map((row) => row[1]), today],
    sizes: [...rows.map((row) => row[2]), now?.count ?? null],
    redefined: rows.filter((row) => row[3]).map((row) => row[1]),
    partial: now?.partial ?? false,
  };
}

export function Trend({ name, expr }: { name: string; expr: string }): JSX.Element | null {
  const [days, setDays] = useState(30);
  const load = useLoad((signal) => readSizes(name, expr, days, signal), [name, expr, days]);
  const hasNone = load.data?.days.length === 1;
  if (hasNone && isScoped()) return null;
  const tabs = [30, 90, 365].map((n): [number, string] => [n, t.days(n)]);
  return (
    <Card
      title={t.title}
      hint={load.data && !hasNone && (isScoped() ? t.ofBehaviour : load.data.isComputed ? t.computed : t.stored)}
      actions={!hasNone && <Tabs label={t.period} tabs={tabs} value={days} onChange={setDays} />}
    >
      <Loaded load={load}>
        {({ days: steps, sizes, redefined }) =>
          hasNone ? (
            <Empty icon={ChartLine} title={t.none}>
              {t.why}
            </Empty>
          ) : (
            <>
              <Chart label={t.title} kind="lines" steps={steps} series={[{ name: t.members, values: sizes }]} />
              {redefined.length > 0 && <p class="muted small">{t.redefined(redefined.join(', '))}</p>}
            </>
          )
        }
      </Loaded>
    </Card>
  );
}
