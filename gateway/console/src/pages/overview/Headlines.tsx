/** The members, and the period's sums against those of the period before. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { isScoped } from '../../core/session';
import { common, texts } from '../../core/texts';
import { Stat } from '../../ui/layout';
import { beforeText, Change } from '../reports/Compared';
import { type Figure, FIGURES, type Period } from './activity';
import { words } from './words';

const t = texts({ once: ['Each person counts once', '跨渠道去重后的人数'] });

function hintOf(figure: Figure, { sums, before, range }: Period): string {
  if (sums[figure] === null) return sums.newMembers === null ? words.unknown : words.hidden;
  return before ? beforeText(format.number(before[figure] ?? 0), range) : words.noComparison;
}

interface HeadlineProps {
  label: string;
  hint?: string;
  value?: number | null;
  before?: number | null;
  isNeutral?: boolean;
}

function Headline({ label, hint = '\u00a0', value, before, isNeutral }: HeadlineProps): JSX.Element {
  return (
    <Stat label={label} hint={hint}>
      <div class="overview-figure">
        <span data-value={value}>{typeof value === 'number' ? format.number(value) : '–'}</span>
        {!!before && <Change now={value} before={before} isNeutral={isNeutral} />}
      </div>
    </Stat>
  );
}

export function Headlines({ members, period }: { members?: number; period?: Period }): JSX.Element {
  return (
    <div class="stats">
      <Headline label={common.members} hint={t.once} value={members} />
      {(isScoped() ? [] : FIGURES).map((figure) => (
        <Headline
          key={figure}
          label={words[figure]}
          hint={period && hintOf(figure, period)}
          value={period?.sums[figure]}
          before={period?.before?.[figure]}
          isNeutral={figure === 'merges'}
        />
      ))}
    </div>
  );
}
