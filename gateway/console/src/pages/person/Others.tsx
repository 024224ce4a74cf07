/** The people whose link to this one was refused, such as a second card with her phone. */
import type { ComponentChildren, JSX } from 'preact';
import { texts } from '../../core/texts';
import { Notice } from '../../ui/states';
import type { Graph, OtherPerson } from './answers';
import { Brief } from './Brief';
import { labelOf } from './identity';

const t = texts({
  gave: [(id: string) => `Also gave ${id}`, (id: string) => `也登记过${id}`],
  holds: [(id: string) => `Holds ${id}, which this person also gave`, (id: string) => `持有${id}，当前客户也登记过`],
  hidden: ['a hidden identity', '同一识别号'],
  partial: ['Other profiles with the same phone may be missing here.', '使用同一号码的其他档案可能未全部列出。'],
});

export const Shared = ({ other: { id, holds } }: { other: OtherPerson }): JSX.Element => (
  <span class="small">{(holds ? t.holds : t.gave)(id ? labelOf(id) : t.hidden)}</span>
);

interface OthersProps {
  of?: Pick<Graph, 'refused' | 'refused_partial'>;
  text: string;
  action?: (oneId: string) => ComponentChildren;
}

export function Others({ of, text, action }: OthersProps): JSX.Element | null {
  const partial = of?.refused_partial && <p class="muted small">{t.partial}</p>;
  if (!of?.refused) return partial || null;
  return (
    <Notice tone="warn">
      <div class="stack tight">
        {text}
        <div class="person-briefs">
          {of.refused.map((other) => (
            <div key={other.one_id} class="person-row">
              <Brief oneId={other.one_id}><Shared other={other} /></Brief>
              {action?.(other.one_id)}
            </div>
          ))}
        </div>
        {partial}
      </div>
    </Notice>
  );
}
