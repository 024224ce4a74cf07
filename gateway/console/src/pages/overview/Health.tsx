/** Whether all is well, as a link to the page that has the details. */
import { CircleAlert, CircleCheck, CircleHelp, type LucideIcon, TriangleAlert } from 'lucide-preact';
import type { ClusterCheck as Check } from 'openapi';
import type { JSX } from 'preact';
import { get } from '../../core/api';
import { type Load, useLoad } from '../../core/load';
import { href } from '../../core/route';
import { texts } from '../../core/texts';
import type { Tone } from '../../ui/states';

const t = texts({
  well: ['All is well', '一切正常'],
  problems: [(n: number) => (n === 1 ? '1 problem' : `${n} problems`), (n: number) => `${n} 个问题`],
  warnings: [(n: number) => (n === 1 ? '1 warning' : `${n} warnings`), (n: number) => `${n} 条提醒`],
  checking: ['Checking…', '检查中…'],
  unknown: ['Health unknown', '运行状态未知'],
});

/** After a failure, the answer before it may be untrue. */
function verdictOf({ data, error }: Load<Check>): [Tone, LucideIcon, string] {
  if (error) return ['warn', CircleHelp, t.unknown];
  if (!data) return ['plain', CircleHelp, t.checking];
  if (!data.ok) return ['bad', CircleAlert, t.problems(data.cluster.length)];
  if (data.warnings.length) return ['warn', TriangleAlert, t.warnings(data.warnings.length)];
  return ['good', CircleCheck, t.well];
}

export function Health(): JSX.Element {
  const load = useLoad((signal) => get<Check>('/v1/check', signal), [], { every: 15_000 });
  const [tone, Icon, text] = verdictOf(load);
  return (
    <div role="status" aria-busy={load.isLoading}>
      <a class={`overview-health ${tone}`} href={href('cluster')}>
        <Icon size={16} />
        {text}
      </a>
    </div>
  );
}
