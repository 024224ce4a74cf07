/** The members, and the period's sums against those of the period before. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { isScoped } from '../../core/session';
import { common, texts } from '../../core/texts';
import { Stat } from '../../ui/layout';
import { beforeText, Change } from '../reports/Compared';
import { type Figure, FIGURES, type Period } from './activity';
import { words } from './words';

const t = texts({
  once: ['Each person counts once', '跨渠道去重后的人数'],
  dated: ['By their join date', '按入会日期统计'],
  undated: [(n: string) => `By their join date, which ${n} lack`, (n: string) => `按入会日期统计，另有 ${n} 人未登记`],
  imported: ['Without a join date, imported members count too', '没有入会日期，导入的老会员也计入'],
});

function hintOf(figure: Figure, { sums, before, range }: Period): string {
  if (sums[figure] === null) return sums.newMembers === null ? words.unknown : words.hidden;
  return before ? beforeText(format.number(before[figure] ?? 0), range) : words.noComparison;
}

const written = (value?: number | null): string => (typeof value === 'number' ? format.number(value) : '–');

function Joined({ now, before, undated, range }: NonNullable<Period['joined']> & { range: string }): JSX.Element {
  const note = undated > 0 ? t.undated(format.number(undated)) : t.dated;
  return (
    <Stat label={words.newMembers} hint={<>{beforeText(format.number(before), range)}<div>{note}</div></>}>
      <div class="overview-figure">
        <span>{format.number(now)}</span>
        {before > 0 && <Change now={now} before={before} />}
      </div>
    </Stat>
  );
}

export function Headlines({ members, period }: { members?: number; period?: Period }): JSX.Element {
  const { sums, before, joined } = period ?? {};
  const figures = isScoped() ? [] : FIGURES.filter((name) => !joined || name !== 'newMembers');
  return (
    <div class="stats">
      <Stat label={common.members} hint={t.once}>
        {written(members)}
      </Stat>
      {period && joined && <Joined {...joined} range={period.range} />}
      {figures.map((name) => (
        <Stat key={name} label={words[name]}
          hint={period && <>{hintOf(name, period)}{name === 'newMembers' && <div>{t.imported}</div>}</>}>
          <div class="overview-figure">
            <span>{written(sums?.[name])}</span>
            {!!before?.[name] && <Change now={sums?.[name]} before={before[name]} isNeutral={name === 'merges'} />}
          </div>
        </Stat>
      ))}
    </div>
  );
}
