/** Reports, trends, flows and computed traits. The questions last while the page is open. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { type Catalogue, readCatalogue } from '../../core/catalogue';
import { useLoad } from '../../core/load';
import { go, type PageProps } from '../../core/route';
import { texts } from '../../core/texts';
import { Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { type FlowDraft, Flows } from './Flows';
import type { Audience } from './inputs';
import { Report, type ReportDraft } from './Report';
import './reports.css';
import { Traits } from './Traits';
import { Trend, type TrendDraft } from './Trend';

const t = texts({
  hint: ['Exact figures from live data.', '基于实时数据的精确统计。'],
  report: ['Report', '分组报表'],
  trend: ['Trend', '趋势'],
  flows: ['Flows', '阶段流转'],
  traits: ['Computed traits', '标签工厂'],
});

const TABS = ['report', 'trend', 'flows', 'traits'] as const;
/** The catalogue has today's date, and others may change definitions. */
const REFRESH_MS = 300_000;

export default function Reports({ parts }: PageProps): JSX.Element {
  const tab = TABS.find((name) => name === parts[0]) ?? 'report';
  const load = useLoad(readCatalogue, [], { every: REFRESH_MS });
  const [audience, setAudience] = useState<Audience>({});
  const [report, setReport] = useState<ReportDraft>({});
  const [trend, setTrend] = useState<TrendDraft>({ by: '', unit: 'week' });
  const [flow, setFlow] = useState<FlowDraft>({ days: 30 });

  const showReport = (by: string): void => {
    setReport({ measure: report.measure, by });
    go('reports', 'report');
  };
  const show = (catalogue: Catalogue): JSX.Element => {
    const shared = { catalogue, audience, onAudience: setAudience };
    if (tab === 'trend') return <Trend {...shared} draft={trend} onDraft={setTrend} />;
    if (tab === 'flows') return <Flows {...shared} draft={flow} onDraft={setFlow} />;
    if (tab === 'traits') return <Traits catalogue={catalogue} onChange={load.reload} onReport={showReport} />;
    return <Report {...shared} draft={report} onDraft={setReport} />;
  };
  return (
    <Page title={titles.reports} hint={t.hint}>
      <Tabs
        label={titles.reports}
        tabs={TABS.map((name) => [name, t[name]])}
        value={tab}
        onChange={(name) => go('reports', name)}
      />
      <Loaded load={load}>{show}</Loaded>
    </Page>
  );
}
