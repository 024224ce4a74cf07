/** The flows between stages: where the members were so many days ago, and where they are today. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { Swatch } from '../../ui/chart';
import { Field } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty } from '../../ui/states';
import { labelOf, stagesOf, usualStage } from './choices';
import { exprOf, OneInput } from './inputs';
import { type Flow, type FlowFigures, flowOf, membersOf, readFlow } from './moves';
import { errorIn, useAnswer } from './query';
import { Question, type QuestionProps, TableCard } from './Question';
import { Sankey } from './Sankey';
import { partsOf } from './syntax';

const t = texts({
  stage: ['Stages', '阶段划分'],
  typing: ['A measure with few values, such as a case or ranges.', '请使用取值较少的指标，例如 case 或 ranges。'],
  since: ['Compare today with', '对比日期'],
  sinceHint: [
    'It counts today’s members, also those who have joined since.',
    '统计的是当前的会员，包括此后才加入的会员。',
  ],
  ago: [(days: number) => `${days} days ago`, (days: number) => `${days} 天前`],
  today: ['Today', '今天'],
  changed: [
    (n: string, all: string, share: string) => `${n} of ${all} members (${share}) have changed their stage.`,
    (n: string, all: string, share: string) => `${all} 位会员中，${n} 位（${share}）的阶段发生了变化。`,
  ],
  onlyChanged: ['Only changes', '只看变化'],
  still: ['Nobody has changed their stage.', '没有会员的阶段发生变化。'],
  diagram: ['The flows between the stages. The table below has their figures.', '阶段流转图，具体数字见下方表格。'],
  many: ['This has too many values for a diagram. Put them into ranges.', '取值过多，无法绘图。请先用 ranges 分段。'],
  table: ['Table', '明细'],
  tableHint: ['Each row is an earlier stage, and each column one of today.', '每行为之前的阶段，每列为今天的阶段。'],
  total: ['Total', '合计'],
});

const DAYS = [7, 14, 30, 60, 90, 180, 365];

export interface FlowDraft {
  /** Absent: a defined lifecycle stage, or else the starter for one. */
  measure?: string;
  days: number;
}

function Matrix({ flow: { stages, moves }, days }: { flow: Flow; days: number }): JSX.Element {
  const between = (from: number, to?: number): number =>
    membersOf(moves.filter((move) => move.from === from && (to === undefined || move.to === to)));
  const cellOf = (from: number, to: number): JSX.Element => {
    const members = between(from, to);
    if (members === 0) return <span class="muted">0</span>;
    return (
      <>
        {format.number(members)}
        <span class="muted small wide-only"> · {format.percent(members, between(from))}</span>
      </>
    );
  };
  const nameOf = (from: number): JSX.Element => (
    <span>
      <Swatch index={from} />
      {stages[from]}
    </span>
  );
  const columns: Column<number>[] = [
    { title: t.ago(days), cell: nameOf },
    ...stages.map((name, to) => ({ title: `→ ${name}`, number: true, cell: (from: number) => cellOf(from, to) })),
    { title: t.total, number: true, cell: (from) => format.number(between(from)) },
  ];
  return <Table label={t.table} columns={columns} rows={[...new Set(moves.map((move) => move.from))]} />;
}

function Answer({ catalogue, figures }: { catalogue: Catalogue; figures: FlowFigures }): JSX.Element {
  const { count, days } = figures;
  const [onlyChanged, setOnlyChanged] = useState(false);
  if (figures.groups > figures.rows.length) {
    return (
      <Card>
        <Empty title={t.many} />
      </Card>
    );
  }
  const flow = flowOf(catalogue, figures, false);
  const drawn = onlyChanged ? flowOf(catalogue, figures, true) : flow;
  const toggle = (
    <label class="row">
      <input type="checkbox" checked={onlyChanged} onChange={() => setOnlyChanged(!onlyChanged)} />
      {t.onlyChanged}
    </label>
  );
  return (
    <>
      <Card
        title={labelOf(stagesOf(catalogue), figures.measure)}
        hint={t.changed(format.number(flow.changed), format.number(count), format.percent(flow.changed, count))}
        actions={toggle}
      >
        <div class="reports-sides muted small">
          <span>{t.ago(days)}</span>
          <span>{t.today}</span>
        </div>
        {drawn.moves.length > 0 ? <Sankey label={t.diagram} flow={drawn} /> : <Empty title={t.still} />}
      </Card>
      <TableCard title={t.table} hint={t.tableHint} figures={figures} file={`flows-${catalogue.schema.today}.csv`}>
        <Matrix flow={flow} days={days} />
      </TableCard>
    </>
  );
}

export function Flows({ draft, onDraft, ...shared }: QuestionProps<FlowDraft>): JSX.Element {
  const { catalogue } = shared;
  const { measure = usualStage(catalogue), days } = draft;
  const expr = exprOf(shared.audience);
  const load = useAnswer(partsOf(measure).length === 1 ? (signal) => readFlow(expr, measure, days, signal) : null, [
    expr,
    measure,
    days,
    catalogue.version,
    catalogue.schema.today,
  ]);
  const inputs = (
    <>
      <OneInput
        label={t.stage}
        choices={stagesOf(catalogue)}
        value={measure}
        onChange={(text) => onDraft({ ...draft, measure: text })}
        error={errorIn(load, 'by')}
        hint={t.typing}
      />
      <Field label={t.since} hint={t.sinceHint}>
        <select value={days} onChange={(event) => onDraft({ ...draft, days: Number(event.currentTarget.value) })}>
          {DAYS.map((n) => (
            <option key={n} value={n}>
              {t.ago(n)}
            </option>
          ))}
        </select>
      </Field>
    </>
  );
  return (
    <Question {...shared} load={load} inputs={inputs}>
      {(figures) => <Answer catalogue={catalogue} figures={figures} />}
    </Question>
  );
}
