/** How many members went from one event to the next, within so many days of their own first step. */
import { EyeOff } from 'lucide-preact';
import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import type { Catalogue } from '../../core/catalogue';
import * as format from '../../core/format';
import { withNames } from '../../core/tables';
import { common, texts } from '../../core/texts';
import { fieldName, menuField } from '../../core/words';
import { allOf } from '../../editor/joins';
import { quoted } from '../../editor/tokens';
import { namesOf } from '../../editor/vocabulary';
import { Field } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Check, Choice } from '../../ui/fields';
import { Sentence } from '../../ui/Sentence';
import { Empty, Notice } from '../../ui/states';
import { type Filter, whereOf } from '../audiences/form';
import { Filters } from '../audiences/FormInputs';
import { hasBlank } from '../audiences/tree';
import { groupNamer, namedSheet } from './cells';
import { keysOf } from './choices';
import { conditionsOf, entryOf, type FunnelQuestion, type Stage, stagesOf, usualSteps } from './conversion';
import { dateAfter, daysName } from './dates';
import { exprOf, Options } from './inputs';
import { inGroup } from './members';
import { type Cell, type Figures, type Reader, useComposed } from './query';
import { DrawingCard, InTile, More, Question, type QuestionProps, TableCard } from './Question';
import { words } from './words';

const t = texts({
  title: [(days: number) => `Conversion within ${days} days`, (days: number) => `${days} 天内的转化`],
  sameDay: ['Conversion on the same day', '当天的转化'],
  hint: [
    'It goes by whole days: different events of one day count in any order, and a repeated event needs a later day.',
    '按自然日计算：同一天内的不同事件不分先后，重复的事件须发生在之后的日期。',
  ],
  exact: ['Keep the order within a day', '同一天内也区分先后'],
  exactHint: ['Each step must be in a later second than the step before.', '按秒区分先后：同一秒内的两个事件不算先后两步。'],
  lines: [(event: string) => `${event}: products`, (event: string) => `${event}中的商品`],
  ofEntry: [(field: string) => `${field} of step 1`, (field: string) => `第 1 步的${field}`],
  byGroup: [(by: string) => `By ${by}`, (by: string) => `按${by}对比`],
  groupHint: ['Percentages are of the group’s first step.', '百分比以该组第 1 步的人数为基数。'],
  began: ['Dates of the first step', '第 1 步的日期'],
  step: [(n: number) => `Step ${n}`, (n: number) => `第 ${n} 步`],
  steps: ['Step', '步骤'],
  firstEver: [(event: string) => `${event}, the first ever`, (event: string) => `首次${event}`],
  limit: ['Time limit', '转化期限'],
  days: [(n: number) => (n ? `${n} days` : 'The same day'), (n: number) => (n ? `${n} 天` : '当天')],
  reached: ['Members', '人数'],
  ofPrevious: ['Of the step before', '较上一步'],
  ofFirst: ['Of the first step', '总转化率'],
  lost: ['Dropped out', '流失'],
  open: [
    'The time limit has not run out for all, so the later steps can still grow.',
    '部分会员的转化期限尚未结束，后续步骤的人数还会增长。',
  ],
  nobody: ['Nobody took the first step on these days.', '该时段内没有会员完成第 1 步。'],
});

/** Each step's condition repeats the earlier ones, and a report's text has at most 64 KiB. */
const STEPS_MAX = 8;
/** An account without the right to export gets so many groups, however small they are. */
const GROUPS_MAX = 20;
const LIMITS = [0, 3, 7, 14, 30, 60, 90, 180, 365];

export interface FunnelDraft {
  range: string;
  /** The keys of its stages. Absent: the usual ones for the schema. */
  steps?: string[];
  /** For each step. */
  filters?: Filter[][];
  limit: number;
  exact?: boolean;
  /** A key of members, or a field of the first step, such as `view.category`. */
  by?: string;
}

interface Conversion extends FunnelQuestion {
  expr: string;
  partial: boolean;
  steps: { stage: Stage; name: string; reached: string; members: number }[];
  /** Each row has a group's value, and then its members at each step. */
  groups?: Figures & { label: string };
}

function labelOf({ event, isLine, isFirstEver }: Stage): string {
  const name = isLine ? t.lines(fieldName(event)) : fieldName(event);
  return isFirstEver ? t.firstEver(name) : name;
}

interface AnswerProps {
  catalogue: Catalogue;
  conversion: Conversion;
}

function Groups({ catalogue, conversion: { expr, steps, groups } }: AnswerProps): JSX.Element | null {
  if (!groups) return null;
  const { query, label } = groups;
  const nameOf = groupNamer(catalogue, query.by ?? '');
  const columns = steps.map(({ name, reached }, i): Column<Cell[]> => ({
    title: name,
    number: true,
    cell: (row) => {
      const [members, group] = [Number(row[i + 1]), inGroup(catalogue, groups, row)];
      return (
        <Drill names={[nameOf(row[0]), name]} expr={members > 0 ? group && allOf(expr, group, reached) : undefined}>
          {format.number(members)}
          {i > 0 && <span class="muted small"> · {format.percent(members, Number(row[1]))}</span>}
        </Drill>
      );
    },
  }));
  const readSheet = async (reader: Reader) => {
    const [rows, heads] = [await reader.rows(query), [label, ...steps.map(({ name }) => name)]];
    return withNames(() => namedSheet([query.by ?? ''], heads, rows, (row) => [nameOf(row[0])]));
  };
  const [title, first] = [t.byGroup(label), { title: label, cell: (row: Cell[]) => nameOf(row[0]) }];
  return (
    <TableCard isDrawing title={title} hint={t.groupHint} file="funnel-groups.csv" source={readSheet}>
      <Table label={title} columns={[first, ...columns]} rows={groups.rows} />
      {groups.groups > groups.rows.length && <More />}
    </TableCard>
  );
}

function Answer({ catalogue, conversion }: AnswerProps): JSX.Element {
  const { expr, steps, days, limit } = conversion;
  const { today } = catalogue.schema;
  const all = steps[0]?.members ?? 0;
  const rows = steps.map((step, i) => ({ ...step, before: steps[i - 1] }));
  type Row = (typeof rows)[number];
  const reachedOf = ({ name, reached, members }: Row, text = format.number(members)): JSX.Element => (
    <Drill names={[name, daysName(days)]} expr={members > 0 ? allOf(expr, reached) : undefined}>
      {text}
    </Drill>
  );
  const shareOf = (row: Row, whole?: number): JSX.Element | string =>
    whole ? reachedOf(row, format.percent(row.members, whole)) : '–';
  const lostOf = ({ name, reached, members, before }: Row): JSX.Element | string => {
    if (!before) return '–';
    const lost = before.members - members;
    return (
      <Drill names={[name, t.lost]} expr={lost > 0 ? allOf(expr, before.reached, `not (${reached})`) : undefined}>
        {format.number(lost)}
      </Drill>
    );
  };
  const columns: Column<Row>[] = [
    { title: t.steps, cell: ({ name }) => name },
    { title: t.reached, number: true, cell: (row) => reachedOf(row) },
    { title: t.ofPrevious, number: true, cell: (row) => shareOf(row, row.before?.members) },
    { title: t.ofFirst, number: true, wideOnly: true, cell: (row) => shareOf(row, all) },
    { title: t.lost, number: true, cell: lostOf },
  ];
  const sheet = [[t.steps, t.reached], ...rows.map(({ name, members }) => [name, members])];
  return (
    <>
      {dateAfter(days.to, limit) >= today && <Notice tone="plain">{t.open}</Notice>}
      <DrawingCard title={limit ? t.title(limit) : t.sameDay} hint={daysName(days)}>
        <ol class="reports-funnel">
          {rows.map((row) => (
            <li key={row.name}>
              <span>
                {row.name}
                {row.stage.where && (
                  <span class="muted small">
                    {' · '}<Sentence text={`count(${row.stage.path}${row.stage.where}, ever) > 0`} />
                  </span>
                )}
              </span>
              <span class="bars-value">
                <strong>{reachedOf(row)}</strong>
                <span class="muted small"> · {format.percent(row.members, all)}</span>
              </span>
              <div class="meter">
                <div style={{ width: `${(100 * row.members) / all}%` }} />
              </div>
            </li>
          ))}
        </ol>
      </DrawingCard>
      <TableCard hint={conversion.isExact ? t.exactHint : t.hint} file={`funnel-${today}.csv`}
        source={!conversion.partial && sheet}>
        <Table label={words.table} columns={columns} rows={rows} />
      </TableCard>
      <Groups catalogue={catalogue} conversion={conversion} />
    </>
  );
}

/** The schema has a counted event. */
export function Funnel(props: QuestionProps<FunnelDraft>): JSX.Element {
  const { catalogue, draft, onDraft } = props;
  const { schema } = catalogue;
  const [names, expr] = [namesOf(catalogue), exprOf(props.audience)];
  const all = stagesOf(names);
  const isKnown = draft.steps?.every((key) => all.some((stage) => stage.key === key)) ?? true;
  const keys = (isKnown && draft.steps) || usualSteps(schema);
  const filters = keys.map((_, i) => (isKnown && draft.filters?.[i]) || []);
  const stages = keys.flatMap((key) => all.filter((stage) => stage.key === key)).map((stage, i) => {
    const finished = filters[i]?.filter((filter) => !hasBlank(whereOf([filter], stage)));
    return { ...stage, where: whereOf(finished ?? [], stage) };
  });
  const [first] = stages;
  const ofEntry = (first?.fields ?? []).filter(({ type }) => type === 'enum').map(({ name }) => ({
    text: `${first?.path}.${quoted(name)}`,
    label: t.ofEntry(menuField(`${first?.event}${first?.isLine ? '.line' : ''}.${name}`)),
    group: t.step(1),
  }));
  const choices = [...ofEntry, ...keysOf(catalogue)];
  const by = choices.find(({ text }) => text === draft.by);
  // Only the history has seconds.
  const hasSeconds = stages.every(({ hasHistory }) => hasHistory);
  const [{ range, limit }, isExact] = [draft, hasSeconds && draft.exact === true];
  const load = useComposed(catalogue, expr, [range, limit, stages, isExact, by], async (reader) => {
    const days = reader.keptDays(range, schema.today, Math.min(...stages.map(({ keepDays }) => keepDays)));
    const q = { stages, range, days, limit, isExact };
    const conditions = conditionsOf(q);
    const query = {
      expr: allOf(expr, ...conditions.slice(0, 1)),
      measure: conditions.map((condition) => `count(${condition})`).join(', '),
    };
    const key = by && ofEntry.includes(by) ? entryOf(q, by.text.slice(first?.path.length)) : by?.text;
    const [[row = []], groups] = await Promise.all([
      reader.rows(query),
      by && reader.figures({ ...query, by: key, sort: '2' }, GROUPS_MAX).then((some) => ({ ...some, label: by.label })),
    ]);
    const steps = stages.map((stage, i) => ({
      stage,
      name: `${i + 1}. ${labelOf(stage)}`,
      reached: conditions[i] ?? '',
      members: Number(row[i] ?? 0),
    }));
    return { ...q, expr, steps, groups, count: steps[0]?.members ?? 0 };
  });
  // A tile has no menus that would show the usual steps in place of the saved ones.
  if (useContext(InTile) && (!isKnown || (draft.by && !by))) return <Empty icon={EyeOff} title={words.hidden} />;
  const optionsOf = (i: number): [string, string][] => {
    const offered = all.filter(({ isFirstEver }) => i === 0 || !isFirstEver);
    const options = offered.map((stage): [string, string] => [stage.key, labelOf(stage)]);
    return i < 2 ? options : [['', common.none], ...options];
  };
  /** Without a key, the step is removed. */
  const setStep = (i: number, key: string, own: Filter[]): void => {
    const put = <T,>(list: T[], item: T): T[] => [...list.slice(0, i), ...(key ? [item] : []), ...list.slice(i + 1)];
    const keepsBy = i > 0 || key === keys[0] || !ofEntry.some(({ text }) => text === draft.by);
    onDraft({ steps: put(keys, key), filters: put(filters, own), by: keepsBy ? draft.by : undefined });
  };
  const inputs = (
    <>
      {[...stages, undefined].slice(0, STEPS_MAX).map((stage, i) => (
        <div key={i} class="reports-step" role="group" aria-label={t.step(i + 1)}>
          <Choice label={t.step(i + 1)} choices={optionsOf(i)} value={stage?.key ?? ''}
            onChange={(key) => setStep(i, key, [])} />
          {stage && (
            <Filters form={{ name: stage.path, filters: filters[i] ?? [] }} names={names} behaviour={stage}
              onChange={(form) => setStep(i, stage.key, form.filters)} />
          )}
        </div>
      ))}
      <Choice
        label={t.limit}
        choices={LIMITS.map((days) => [String(days), t.days(days)])}
        value={String(limit)}
        onChange={(days) => onDraft({ limit: Number(days) })}
      />
      {hasSeconds && <Check label={t.exact} checked={isExact} onChange={(exact) => onDraft({ exact })} />}
      <Field label={words.by}>
        <select value={by?.text ?? ''} onChange={(event) => onDraft({ by: event.currentTarget.value })}>
          <option value="">{words.whole}</option>
          <Options choices={choices} />
        </select>
      </Field>
    </>
  );
  return (
    <Question {...props} load={load} dates={t.began} inputs={inputs} empty={t.nobody}>
      {(conversion) => <Answer catalogue={catalogue} conversion={conversion} />}
    </Question>
  );
}
