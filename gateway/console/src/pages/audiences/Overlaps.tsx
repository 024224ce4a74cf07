/** How many members a saved audience shares with others. */
import type { Overlap } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import type { Names } from '../../editor/names';
import { type Column, Progress, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { ManyPicker } from './Picker';

const t = texts({
  title: ['Overlaps', '人群重叠'],
  hint: ['See whom several campaigns would reach twice.', '查看哪些会员会被多个活动重复触达。'],
  with: ['Compare with', '对比人群'],
  alone: ['Save a second audience to compare it with this one.', '再保存一个人群，即可进行对比。'],
  audience: ['Audience', '人群'],
  size: ['Members', '人数'],
  both: ['In both', '重叠人数'],
  share: ['Share of this audience', '占本人群'],
  only: [
    (n: string) => `${n} members are in none of the others.`,
    (n: string) => `${n} 位会员不属于以上任何对比人群。`,
  ],
});

const OTHERS_MAX = 7;

function OverlapTable({ name, overlap }: { name: string; overlap: Overlap }): JSX.Element {
  const within = (...all: string[]): number =>
    overlap.regions
      .filter((region) => all.every((one) => region.in.includes(one)))
      .reduce((sum, region) => sum + region.exactly, 0);
  const only = overlap.regions.find((region) => region.in.length === 1 && region.in[0] === name)?.exactly ?? 0;
  const columns: Column<string>[] = [
    { title: t.audience, cell: (one) => <a href={href('audiences', 'saved', one)}>{valueName('segment', one)}</a> },
    { title: t.size, number: true, wideOnly: true, cell: (other) => format.number(within(other)) },
    { title: t.both, number: true, cell: (other) => format.number(within(name, other)) },
    {
      title: t.share,
      number: true,
      cell: (other) => (
        <div class="audiences-share">
          <Progress label={t.share} done={within(name, other)} all={within(name)} />
          {format.percent(within(name, other), within(name))}
        </div>
      ),
    },
  ];
  return (
    <>
      <div class="audiences-bleed">
        <Table label={t.title} columns={columns} rows={overlap.segments.slice(1)} />
      </div>
      <p class="muted small">{t.only(format.number(only))}</p>
    </>
  );
}

export function Overlaps({ name, expr, names }: { name: string; expr: string; names: Names }): JSX.Element {
  const [others, setOthers] = useState<string[]>([]);
  const choices = { by: 'segment', values: names.segments.filter((other) => other !== name) };
  const segments = [name, ...others];
  const load = useLoad(
    others.length > 0 ? (signal) => post<Overlap>('/v1/segments/overlap', { segments }, signal) : null,
    [name, expr, others],
  );
  const choose = (all: string[]): void => setOthers(all.filter((other) => choices.values.includes(other)));
  return (
    <Card title={t.title} hint={t.hint}>
      <div class="stack tight">
        {choices.values.length === 0 ? (
          <p class="muted">{t.alone}</p>
        ) : (
          <div class="row">
            <span>{t.with}</span>
            <ManyPicker label={t.with} choices={choices} values={others} most={OTHERS_MAX} onChange={choose} />
          </div>
        )}
        <Loaded load={load}>{(overlap) => <OverlapTable name={name} overlap={overlap} />}</Loaded>
      </div>
    </Card>
  );
}
