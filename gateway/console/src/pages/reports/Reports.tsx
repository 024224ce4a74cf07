/** The reports, and the computed traits. The questions outlast a reload. */
import type { SavedReport } from 'openapi';
import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { type Catalogue, readCatalogue } from '../../core/catalogue';
import { countedOrderOf } from '../../core/guesses';
import { useKept } from '../../core/kept';
import { useLoad } from '../../core/load';
import { go, type PageProps } from '../../core/route';
import { salesWords } from '../../core/sales';
import { sentences, texts } from '../../core/texts';
import { Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { Dashboard } from './Dashboard';
import { type Audience, exprOf, worded } from './inputs';
import { audienceOf, type Drafts, isKind, ReportOfKind, shopsOf, USUAL } from './kinds';
import { Points } from './Points';
import { UNSORTED } from './Report';
import './reports.css';
import { Saved } from './Saved';
import { Traits } from './Traits';
import { tabNames } from './words';

const t = texts({
  hint: ['Exact figures from live data.', '基于实时数据的精确统计。'],
});

const TABS = [
  'dashboard', 'sales', 'cohorts', 'funnel', 'rfm', 'report', 'trend', 'flows', 'points', 'traits',
] as const;
/** The catalogue has today's date, and others may change definitions. */
const REFRESH_MS = 300_000;

export default function Reports({ parts }: PageProps): JSX.Element {
  const load = useLoad(readCatalogue, [], { every: REFRESH_MS });
  const order = load.data && countedOrderOf(load.data.schema);
  const tab = TABS.find((name) => name === parts[0]) ?? (load.data && !order ? 'report' : 'sales');
  const [audience, setAudience] = useKept<Audience>('audience', {});
  const [changed, setDrafts] = useKept<Partial<Drafts>>('drafts', {});
  const drafts = { ...USUAL, ...changed };
  const shops = parts.slice(1);
  const onShops = (chosen: string[]): void => go('reports', 'sales', ...chosen);
  const question = isKind(tab)
    ? { kind: tab, expr: exprOf(audience), options: { ...drafts[tab], shops: shops.length > 0 ? shops : undefined } }
    : undefined;
  const currency = tab !== 'points' && load.data?.schema.currency;
  const hint = sentences(t.hint, currency && salesWords.currency(currency));

  const open = (report: SavedReport): boolean => {
    const { kind, expr, options } = report;
    if (!isKind(kind)) return false;
    setAudience(audienceOf(expr, load.data?.segments));
    setDrafts({ ...drafts, [kind]: { ...USUAL[kind], ...options } });
    go('reports', kind, ...shopsOf(report));
    return true;
  };
  const showReport = (by: string): void => {
    setDrafts({ ...drafts, report: { ...drafts.report, ...UNSORTED, by } });
    go('reports', 'report');
  };
  const show = (catalogue: Catalogue): JSX.Element => {
    const shared = { catalogue, audience, onAudience: setAudience };
    if (tab === 'dashboard') return <Dashboard catalogue={catalogue} onOpen={open} />;
    if (tab === 'points') return <Points {...shared} />;
    if (tab === 'traits') return <Traits catalogue={catalogue} onChange={load.reload} onReport={showReport} />;
    const props = { ...shared, drafts, shops, onShops };
    return <ReportOfKind {...props} kind={tab} onDrafts={setDrafts} onDefined={load.reload} />;
  };
  return (
    <Page title={titles.reports} hint={hint} actions={<Saved report={question} onOpen={open} />}>
      <Tabs label={titles.reports} tabs={worded(TABS, tabNames)} value={tab} onChange={(name) => go('reports', name)} />
      <Loaded load={load}>{show}</Loaded>
    </Page>
  );
}
