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

const written = (value?: number | null): string => (typeof value === 'number' ? format.number(value) : '–');

export function Headlines({ members, period }: { members?: number; period?: Period }): JSX.Element {
  const { sums, before } = period ?? {};
  return (
    <div class="stats">
      <Stat label={common.members} hint={t.once}>
        {written(members)}
      </Stat>
      {(isScoped() ? [] : FIGURES).map((name) => (
        <Stat key={name} label={words[name]} hint={period && hintOf(name, period)}>
          <div class="overview-figure">
            <span>{written(sums?.[name])}</span>
            {!!before?.[name] && <Change now={sums?.[name]} before={before[name]} isNeutral={name === 'merges'} />}
          </div>
        </Stat>
      ))}
    </div>
  );
}
