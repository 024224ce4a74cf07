/** Who the members are: their number, and a breakdown. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { common, texts } from '../../core/texts';
import { columnsFirst } from '../../core/unsent';
import { fieldName, menuName, valueName } from '../../core/words';
import { behavioursOf, fieldOf, joinedFields, levelsOf, type Listing, type Names, traitsOf } from '../../editor/names';
import { pathOfKey, quoted } from '../../editor/tokens';
import { readGroups } from '../../editor/vocabulary';
import { Button } from '../../ui/controls';
import { Bars, Progress } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Failure, Loaded, Notes, PartialNotice } from '../../ui/states';
import { isRefusal, type LiveCount } from './count';
import { Select } from './inputs';

const t = texts({
  cut: ['Your account sees only the largest groups.', '您的账号只能查看人数最多的分组。'],
  size: ['Members in this audience', '人群规模'],
  share: [
    (part: string, all: string) => `${part} of all ${all}`,
    (part: string, all: string) => `占全部 ${all} 位会员的 ${part}`,
  ],
  old: ['The last complete condition gave this number.', '这是上一个完整条件的人数。'],
  breakdown: ['Breakdown', '人群分布'],
  by: ['Break down by', '分布维度'],
  rest: [(n: string) => `${n} more`, (n: string) => `另有 ${n} 项`],
  nobody: ['No member matches.', '没有符合条件的会员。'],
  waits: ['This follows once the condition is complete.', '条件完整后即可显示。'],
});

export function CountCard({ text, count }: { text: string; count: LiveCount }): JSX.Element {
  const { answer, error } = count;
  const share = answer && t.share(format.percent(answer.count, answer.population), format.number(answer.population));
  return (
    <section class="card audiences-count stack tight" aria-label={t.size} aria-busy={!error && answer?.text !== text}>
      <div class="muted">{t.size}</div>
      <div class={`stack tight ${answer?.text === text && !error ? '' : 'audiences-old'}`}>
        <output data-count={answer?.count} data-for={answer?.text}>
          {answer ? format.number(answer.count) : '–'}
        </output>
        <Progress label={t.size} done={answer?.count ?? 0} all={answer?.population ?? 0} />
      </div>
      <div class="muted small">{answer ? (isRefusal(error) ? t.old : share) : error ? t.waits : common.loading}</div>
      {answer?.partial && <PartialNotice />}
      <Notes notes={answer?.notes} parts={answer?.notes_parts} />
      {error && !isRefusal(error) && <Failure error={error} onRetry={count.reload} />}
    </section>
  );
}

export interface InsightProps {
  /** The last condition that was complete during a pause, and its count. */
  expr?: string;
  members: number;
  isOld: boolean;
  /** Changes when the members' data has changed. */
  round: number;
  names: Names;
}

function dimensionsOf(names: Names): [text: string, listing: Listing][] {
  const traits = traitsOf(names).map(({ name, type, listing }) => ({
    name,
    listing: type === 'boolean' ? { by: quoted(name), isComputed: true } : listing,
  }));
  const fields = behavioursOf(names).flatMap((behaviour) =>
    [...behaviour.fields, ...joinedFields(behaviour)].map(({ name }) => ({
      ...fieldOf(behaviour, name),
      name: `${behaviour.path}.${name}`,
    })),
  );
  const all = [
    { name: fieldName('level'), listing: levelsOf(names).length > 0 ? { by: 'level' } : undefined },
    ...traits,
    { name: fieldName('channels'), listing: { by: 'channels' } },
    { name: fieldName('tags'), listing: { by: 'tags' } },
    ...fields,
  ];
  const menu = columnsFirst(all, ({ name }) => name);
  return menu.flatMap(({ name, listing }): [string, Listing][] => (listing ? [[name, listing]] : []));
}

const BARS = 6;

export function Breakdown({ expr, members, isOld, round, names }: InsightProps): JSX.Element {
  const dimensions = dimensionsOf(names);
  const [by, setBy] = useState(dimensions[0]?.[1].by ?? '');
  const [most, setMost] = useState(BARS);
  const listing = dimensions.find(([, other]) => other.by === by)?.[1];
  const load = useLoad(
    expr && listing ? async (signal) => ({ ...(await readGroups(expr, listing, signal)), members }) : null,
    [expr, members, by, round],
    { keep: true },
  );
  const nameOf = (value: string | null): string => (value === null ? common.none : valueName(pathOfKey(by), value));
  const options = dimensions.map(([text, other]): [string, string] => [other.by, menuName(text)]);
  return (
    <Card title={t.breakdown} actions={<Select label={t.by} value={by} options={options} onChange={setBy} />}>
      <div class={`stack tight ${isOld || load.isLoading ? 'audiences-old' : ''}`} aria-busy={load.isLoading}>
        {!expr && <p class="muted">{t.waits}</p>}
        <Loaded load={load}>
          {({ groups, isCut, members: whole }) => (
            <>
              {groups.length === 0 && <p class="muted">{t.nobody}</p>}
              <Bars
                whole={whole}
                rows={groups.slice(0, most).map(({ value, count }) => ({ label: nameOf(value), value: count }))}
              />
              {isCut && <p class="muted">{t.cut}</p>}
              {groups.length > most && (
                <Button kind="quiet" little onClick={() => setMost(most + 20)}>
                  {t.rest(format.number(groups.length - most))}
                </Button>
              )}
            </>
          )}
        </Loaded>
      </div>
    </Card>
  );
}
