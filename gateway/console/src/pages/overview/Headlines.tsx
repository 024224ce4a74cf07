/** The members, and the period's sums against those of the period before. */
import { ArrowDownRight, ArrowUpRight } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import * as format from '../../core/format';
import { common, texts } from '../../core/texts';
import { Badge } from '../../ui/data';
import { Stat } from '../../ui/layout';
import { type Figure, FIGURES, type Period } from './activity';
import { words } from './words';

const t = texts({
  once: ['Each person counts once', '跨渠道去重后的人数'],
  before: [
    (n: string, days: number) => `${n} in the ${days} days before`,
    (n: string, days: number) => `此前 ${days} 天：${n}`,
  ],
  noComparison: ['No whole period to compare', '暂无可对比的完整周期'],
  up: ['up', '上升'],
  down: ['down', '下降'],
});

/** More merges are neither good nor bad. */
function Change({ figure, now, before }: { figure: Figure; now: number; before: number }): JSX.Element {
  const rises = now > before;
  const change = (100 * Math.abs(now - before)) / before;
  const Icon = rises ? ArrowUpRight : ArrowDownRight;
  return (
    <Badge tone={figure === 'merges' ? 'plain' : rises ? 'good' : 'warn'}>
      <Icon size={13} />
      <span class="unseen">{rises ? t.up : t.down}</span>
      {now >= 10 * before ? `${format.number(now / before, 0)}×` : `${format.number(change, change < 10 ? 1 : 0)}%`}
    </Badge>
  );
}

function hintOf(figure: Figure, { sums, before, days }: Period): string {
  if (sums[figure] === null) return sums.newMembers === null ? words.unknown : words.hidden;
  return before ? t.before(format.number(before[figure] ?? 0), days.length) : t.noComparison;
}

interface HeadlineProps {
  label: string;
  hint?: string;
  value?: number | null;
  children?: ComponentChildren;
}

function Headline(props: HeadlineProps): JSX.Element {
  return (
    <Stat label={props.label} hint={props.hint ?? '\u00a0'}>
      <div class="overview-figure">
        <span>{typeof props.value === 'number' ? format.number(props.value) : '–'}</span>
        {props.children}
      </div>
    </Stat>
  );
}

export function Headlines({ members, period }: { members?: number; period?: Period }): JSX.Element {
  return (
    <div class="stats">
      <Headline label={common.members} hint={t.once} value={members} />
      {FIGURES.map((figure) => {
        const now = period?.sums[figure];
        const before = period?.before?.[figure];
        return (
          <Headline key={figure} label={words[figure]} hint={period && hintOf(figure, period)} value={now}>
            {typeof now === 'number' && before && now !== before ? <Change {...{ figure, now, before }} /> : null}
          </Headline>
        );
      })}
    </div>
  );
}
