/** How many of the members have agreed to each purpose and channel. */
import type { JSX } from 'preact';
import { useLoad } from '../../core/load';
import { narrowest } from '../../core/schema';
import { texts } from '../../core/texts';
import { consentName } from '../../core/words';
import { Bars } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { countConsenting } from './count';
import type { InsightProps } from './Insight';

const t = texts({
  title: ['May be reached', '可触达人数'],
  hint: ['Members whose consent holds.', '当前已授权同意的会员。'],
});

/** They are counted in turn, so the audience's own count finds a free connection. */
async function readReach(expr: string, consents: string[], signal: AbortSignal) {
  const counts = [];
  for (const name of consents) counts.push({ name, ...(await countConsenting(expr, name, signal)) });
  return { counts, partial: counts.some(({ partial }) => partial) };
}

export function Reach({ expr, members, isOld, round, names }: InsightProps): JSX.Element | null {
  const consents = narrowest(names.schema.consents ?? []);
  const load = useLoad(
    expr ? async (signal) => ({ ...(await readReach(expr, consents, signal)), whole: members }) : null,
    [expr, members, round],
    { keep: true },
  );
  if (!expr || consents.length === 0) return null;
  return (
    <Card title={t.title} hint={t.hint}>
      <div
        class={`audiences-reach stack tight ${isOld || load.isLoading ? 'audiences-old' : ''}`}
        aria-busy={load.isLoading}
      >
        <Loaded load={load}>
          {({ counts, whole }) => (
            <Bars whole={whole} rows={counts.map(({ name, count }) => ({ label: consentName(name), value: count }))} />
          )}
        </Loaded>
      </div>
    </Card>
  );
}
