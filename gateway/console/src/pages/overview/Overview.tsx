/** The first page: the sales, the members, what happened on the last days, and whether all is well. */
import type { Count } from 'openapi';
import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { useKept } from '../../core/kept';
import { type Load, useLoad } from '../../core/load';
import { countedOrderOf, hasJoinDate } from '../../core/guesses';
import { go, href, type PageProps } from '../../core/route';
import { salesWords } from '../../core/sales';
import { readSchema, type Schema } from '../../core/schema';
import { isScoped, may } from '../../core/session';
import { texts } from '../../core/texts';
import { Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Failure, Loading, Notice, PartialNotice } from '../../ui/states';
import { AllPauses } from '../automations/Pauses';
import { RangeInput } from '../reports/RangeInput';
import { ShopInput } from '../reports/ShopInput';
import { words as reportWords } from '../reports/words';
import { KEPT_DAYS, readPeriod } from './activity';
import { FirstRun } from './FirstRun';
import { Levels, Segments } from './Groups';
import { Headlines } from './Headlines';
import { Health } from './Health';
import { Sales } from './Sales';
import { Channels, Trend } from './Trends';
import { words } from './words';
import './overview.css';

const t = texts({
  dashboard: ['Dashboard', '看板'],
  period: ['Period', '时段'],
  other: ['Other', '其他时段'],
  allShops: ['The figures below are of all shops.', '以下数据不受店铺筛选影响。'],
  cut: [`The figures below reach back only ${KEPT_DAYS} days.`, `以下每日统计只保留最近 ${KEPT_DAYS} 天。`],
  incomplete: [
    (day: string) => `Counting began on ${day}, with an upgrade. Figures up to that day are unknown or incomplete.`,
    (day: string) => `每日统计自 ${day} 升级后开始，当天及之前的数据未知或不完整。`,
  ],
});

const PERIODS = ['7d', '30d', '90d'];

interface FiguresProps {
  range: string;
  setRange: (range: string) => void;
  shops: string[];
  schema: Load<Schema>;
  members: Load<Count>;
}

function Figures({ range, setRange, shops, schema, members }: FiguresProps): JSX.Element {
  const today = schema.data?.today ?? format.today();
  const isDated = !!schema.data && hasJoinDate(schema.data);
  const read = isScoped() ? null : (signal: AbortSignal) => readPeriod(range, today, isDated, signal);
  const activity = useLoad(read, [range, today, isDated], { every: 60_000, keep: true });
  const order = schema.data && countedOrderOf(schema.data);
  const period = activity.data;
  const hasTrends = !isScoped() && (period !== undefined || !activity.error);
  const failed = [members, activity, schema].filter(({ error }) => error);
  const levels = schema.data?.levels ?? [];
  return (
    <>
      <div class="reports-question wide">
        <div class="stack reports-inputs">
          <RangeInput today={today} value={range} onChange={setRange} />
          {order && <ShopInput order={order} shops={shops} onShops={(chosen) => go('overview', ...chosen)} />}
        </div>
      </div>
      {failed[0]?.error && <Failure error={failed[0].error} onRetry={() => failed.forEach((load) => load.reload())} />}
      {members.data?.partial && <PartialNotice />}
      {schema.data && order && (
        <Sales schema={schema.data} {...{ order, range, shops }} isWarned={members.data?.partial ?? false} />
      )}
      {shops.length > 0 && <Notice tone="plain">{t.allShops}</Notice>}
      {!order && period?.days.at(-1) === today && <p class="muted small">{reportWords.running}</p>}
      {period?.isCut && <Notice tone="plain">{t.cut}</Notice>}
      {period?.incompleteUntil && <Notice tone="accent">{t.incomplete(period.incompleteUntil)}</Notice>}
      <Headlines members={members.data?.count} period={period} />
      <div class="overview-split" aria-busy={activity.isLoading || schema.isLoading}>
        {hasTrends && <Trend figure="newMembers" period={period} />}
        {levels.length > 0 && <Levels levels={levels} />}
      </div>
      {hasTrends && (
        <div class="columns">
          <Trend figure="events" period={period} />
          <Trend figure="merges" period={period} />
        </div>
      )}
      <div class="overview-split">
        {hasTrends && <Channels period={period} />}
        <Segments />
      </div>
    </>
  );
}

export default function Overview({ parts: shops }: PageProps): JSX.Element {
  const [range, setRange] = useKept('overview.range', '30d');
  const schema = useLoad(readSchema, [], { every: 60_000 });
  const currency = schema.data?.currency;
  const members = useLoad((signal) => post<Count>('/v1/segments/count', { expr: 'true' }, signal), [], {
    every: 10_000,
  });
  const isEmpty = !isScoped() && members.data?.count === 0 && !members.data.partial;
  const isUndecided = [members, schema].some(({ isLoading, data }) => isLoading && !data);
  const tabs = PERIODS.map((days): [string, string] => [days, words.days(parseInt(days))]);
  if (!PERIODS.includes(range)) tabs.push([range, t.other]);
  const actions = (
    <>
      {may('status') && <Health />}
      {!isEmpty && <a class="button" href={href('reports', 'dashboard')}>{t.dashboard}</a>}
      {!isEmpty && <Tabs label={t.period} tabs={tabs} value={range} onChange={setRange} />}
    </>
  );
  return (
    <Page title={titles.overview} hint={!isEmpty && currency && salesWords.currency(currency)} actions={actions}>
      <AllPauses />
      {members.data && <FirstRun isEmpty={isEmpty} people={members.data.count} />}
      {!isEmpty && (isUndecided ? <Loading /> : <Figures {...{ range, setRange, shops, schema, members }} />)}
    </Page>
  );
}
