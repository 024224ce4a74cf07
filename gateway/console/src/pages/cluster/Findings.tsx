/** The verdict, and each kind of finding or warning with its remedies. */
import { CircleAlert, CircleCheck, TriangleAlert } from 'lucide-preact';
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { operatorText } from '../../core/refusals';
import { textOf, texts } from '../../core/texts';
import { Badge } from '../../ui/data';
import { WithManualLinks } from '../../ui/manual';
import type { Check, Remark } from './answers';
import { Commands } from './Commands';
import { kinds } from './kinds';

const t = texts({
  health: ['Health', '运行状况'],
  well: ['All is well', '一切正常'],
  warnings: [
    (n: number) => `The cluster runs, with ${n === 1 ? '1 warning' : `${n} warnings`}`,
    (n: number) => `集群运行中，有 ${n} 条提醒`,
  ],
  problems: [
    (n: number) => (n === 1 ? '1 problem needs attention' : `${format.number(n)} problems need attention`),
    (n: number) => `有 ${format.number(n)} 个问题需要处理`,
  ],
  scope: [
    'This covers routers, nodes, shards and webhooks. To check the stored data too, run `oneidctl check`.',
    '以上检查涵盖路由、节点、分片和 Webhook。如需校验已存储的数据，请运行 `oneidctl check`。',
  ],
  problem: ['Problem', '问题'],
  warning: ['Warning', '提醒'],
  remedy: ['Remedy', '处理方法'],
  more: [(n: string) => `${n} more of this kind`, (n: string) => `还有 ${n} 个同类问题`],
});

const SHOWN = 2;

function Detail({ text, text_parts, remedy, remedy_parts }: Remark): JSX.Element {
  return (
    <div class="cluster-detail">
      <p title={text}>
        <WithManualLinks text={operatorText(text, text_parts)} />
      </p>
      <p class="muted">
        <strong>{t.remedy}</strong>
        <span title={remedy}>
          <Commands text={operatorText(remedy, remedy_parts)} />
        </span>
      </p>
    </div>
  );
}

function Group({ kind, remarks, isWarning }: { kind: string; remarks: Remark[]; isWarning?: boolean }): JSX.Element {
  const details = remarks.map((remark, i) => <Detail key={i} {...remark} />);
  return (
    <li>
      <div class="row">
        <Badge tone={isWarning ? 'warn' : 'bad'}>{isWarning ? t.warning : t.problem}</Badge>
        <h3>{textOf(kinds, kind)}</h3>
        <span class="muted small mono wide-only">{kind}</span>
      </div>
      {details.slice(0, SHOWN)}
      {remarks.length > SHOWN && (
        <details>
          <summary>{t.more(format.number(remarks.length - SHOWN))}</summary>
          {details.slice(SHOWN)}
        </details>
      )}
    </li>
  );
}

export function Findings({ check: { ok, cluster, warnings } }: { check: Check }): JSX.Element {
  const [tone, Icon, verdict] = !ok
    ? (['bad', CircleAlert, t.problems(cluster.length)] as const)
    : warnings.length
      ? (['warn', TriangleAlert, t.warnings(warnings.length)] as const)
      : (['good', CircleCheck, t.well] as const);
  const found = [...new Set(cluster.map((f) => f.finding))];
  return (
    <section class="card cluster-health" aria-label={t.health}>
      <header class={tone}>
        <Icon size={26} />
        <div class="grow">
          <h2 aria-live="polite">{verdict}</h2>
          <p class="muted small">
            <Commands text={t.scope} />
          </p>
        </div>
      </header>
      {found.length + warnings.length > 0 && (
        <ul>
          {found.map((kind) => (
            <Group key={kind} kind={kind} remarks={cluster.filter((f) => f.finding === kind)} />
          ))}
          {warnings.map((w) => (
            <Group key={w.warning} kind={w.warning} remarks={[w]} isWarning />
          ))}
        </ul>
      )}
    </section>
  );
}
