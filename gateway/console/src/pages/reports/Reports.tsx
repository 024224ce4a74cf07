/** The reports, and the computed traits. The questions outlast a reload. */
import type { SavedReport } from 'openapi';
import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { type Catalogue, readCatalogue } from '../../core/catalogue';
import { countedOrderOf, moneyOf } from '../../core/guesses';
import { useKept } from '../../core/kept';
import { useLoad } from '../../core/load';
import { RFM_DAYS } from '../../core/rfm';
import { go, type PageProps } from '../../core/route';
import { salesWords } from '../../core/sales';
import { texts } from '../../core/texts';
import { Tabs } from '../../ui/controls';
import { Card, Page } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import { type CohortDraft, Cohorts } from './Cohorts';
import { type FlowDraft, Flows } from './Flows';
import { Funnel, type FunnelDraft } from './Funnel';
import { type Audience, exprOf, worded } from './inputs';
import { Points } from './Points';
import { Report, type ReportDraft, UNSORTED } from './Report';
import './reports.css';
import { RfmGrid } from './RfmGrid';
import { Sales, type SalesDraft } from './Sales';
import { Saved } from './Saved';
import { Traits } from './Traits';
import { Trend, type TrendDraft } from './Trend';

const t = texts({
  hint: ['Exact figures from live data.', '基于实时数据的精确统计。'],
  sales: ['Sales', '销售'],
  cohorts: ['Cohorts', '同期群'],
  funnel: ['Funnel', '漏斗'],
  rfm: ['RFM', 'RFM'],
  report: ['Report', '分组报表'],
  trend: ['Trend', '趋势'],
  flows: ['Flows', '阶段流转'],
  points: ['Points', '积分'],
  traits: ['Computed traits', '标签工厂'],
  needsOrders: ['This needs an event “order” that is counted.', '需要带计数指标的订单事件。'],
  needsMoney: ['This needs the orders’ summed amount.', '需要订单金额的合计指标。'],
  needsEvents: ['This needs an event that is counted.', '需要带计数指标的事件。'],
  lacks: ['The schema lacks it, or it is hidden from your account.', '数据模型中没有该项，或您的账号无权查看。'],
});

const TABS = ['sales', 'cohorts', 'funnel', 'rfm', 'report', 'trend', 'flows', 'points', 'traits'] as const;
/** The catalogue has today's date, and others may change definitions. */
const REFRESH_MS = 300_000;

const lacking = (title: string): JSX.Element => (
  <Card>
    <Empty title={title}>{t.lacks}</Empty>
  </Card>
);

function audienceOf(expr: string, segments: string[] = []): Audience {
  const choices: Audience[] = [{}, ...segments.map((segment) => ({ segment }))];
  return choices.find((choice) => exprOf(choice) === expr) ?? { condition: expr };
}

const usual = <Draft,>(draft: Draft): Draft => draft;
const USUAL = {
  sales: usual<SalesDraft>({ range: '30d' }),
  cohorts: usual<CohortDraft>({ range: '12_month', unit: 'month', figure: 'share' }),
  funnel: usual<FunnelDraft>({ range: '90d', limit: 30 }),
  rfm: { range: `${RFM_DAYS}d` },
  report: usual<ReportDraft>({ range: '90d' }),
  trend: usual<TrendDraft>({ range: '12_week', by: '', unit: 'week' }),
  flows: usual<FlowDraft>({ range: '30d' }),
};
type Drafts = typeof USUAL;

const isKind = (name: string): name is keyof Drafts => Object.hasOwn(USUAL, name);

export default function Reports({ parts }: PageProps): JSX.Element {
  const load = useLoad(readCatalogue, [], { every: REFRESH_MS });
  const order = load.data && countedOrderOf(load.data.schema);
  const tab = TABS.find((name) => name === parts[0]) ?? (load.data && !order ? 'report' : 'sales');
  const [audience, setAudience] = useKept<Audience>('audience', {});
  const [changed, setDrafts] = useKept<Partial<Drafts>>('drafts', {});
  const drafts = { ...USUAL, ...changed };
  const draftOf = <K extends keyof Drafts>(kind: K) => ({
    draft: drafts[kind],
    onDraft: (change: Partial<Drafts[K]>) => setDrafts({ ...drafts, [kind]: { ...drafts[kind], ...change } }),
  });
  const shops = parts.slice(1);
  const onShops = (chosen: string[]): void => go('reports', 'sales', ...chosen);
  const question = isKind(tab)
    ? { kind: tab, expr: exprOf(audience), options: { ...drafts[tab], shops: shops.length > 0 ? shops : undefined } }
    : undefined;
  const currency = tab !== 'points' && load.data?.schema.currency;
  const hint = `${t.hint} ${currency ? salesWords.currency(currency) : ''}`;

  const open = ({ kind, expr, options }: SavedReport): boolean => {
    if (!isKind(kind)) return false;
    setAudience(audienceOf(expr, load.data?.segments));
    setDrafts({ ...drafts, [kind]: { ...USUAL[kind], ...options } });
    go('reports', kind, ...(Array.isArray(options?.shops) ? options.shops.map(String) : []));
    return true;
  };
  const showReport = (by: string): void => {
    draftOf('report').onDraft({ ...UNSORTED, by });
    go('reports', 'report');
  };
  const show = (catalogue: Catalogue): JSX.Element => {
    const shared = { catalogue, audience, onAudience: setAudience };
    if (tab === 'trend') return <Trend {...shared} {...draftOf('trend')} />;
    if (tab === 'flows') return <Flows {...shared} {...draftOf('flows')} />;
    if (tab === 'points') return <Points {...shared} />;
    if (tab === 'traits') return <Traits catalogue={catalogue} onChange={load.reload} onReport={showReport} />;
    if (tab === 'report') return <Report {...shared} {...draftOf('report')} />;
    if (tab === 'funnel') {
      const hasEvents = catalogue.schema.events.some(({ counted }) => counted);
      return hasEvents ? <Funnel {...shared} {...draftOf('funnel')} /> : lacking(t.needsEvents);
    }
    if (!order) return lacking(t.needsOrders);
    if (tab === 'sales') return <Sales {...shared} {...{ order, shops, onShops }} {...draftOf('sales')} />;
    if (tab === 'cohorts') return <Cohorts {...shared} order={order} {...draftOf('cohorts')} />;
    if (!moneyOf(order)) return lacking(t.needsMoney);
    return <RfmGrid {...shared} order={order} {...draftOf('rfm')} onDefined={load.reload} />;
  };
  return (
    <Page title={titles.reports} hint={hint} actions={<Saved report={question} onOpen={open} />}>
      <Tabs label={titles.reports} tabs={worded(TABS, t)} value={tab} onChange={(name) => go('reports', name)} />
      <Loaded load={load}>{show}</Loaded>
    </Page>
  );
}
