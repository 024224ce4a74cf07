/** The frame of each report: the inputs on one side, and the answer on the other. */
import { Download, EyeOff, History, PencilLine } from 'lucide-preact';
import { type ComponentChildren, createContext, type JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { ApiError, download } from '../../core/api';
import type { Catalogue } from '../../core/catalogue';
import { csvFile, type Sheet } from '../../core/csv';
import { type Load, useAction } from '../../core/load';
import type { SchemaEvent } from '../../core/schema';
import { language } from '../../core/settings';
import { withNames } from '../../core/tables';
import { common, sentences, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Empty, Failure, Loading, Notes, Notice, PartialNotice } from '../../ui/states';
import { namedSheet, rounded } from './cells';
import { type Audience, AudienceInput, AudienceName } from './inputs';
import { type Caveats, type Cell, downloadCsv, errorIn, isDenied, NoPast, partOf, type Query, Reader } from './query';
import { RangeInput, rangeName } from './RangeInput';
import { partsOf } from './syntax';
import { words } from './words';

const t = texts({
  csv: ['Download CSV', '下载 CSV'],
  rest: ['The CSV file has all rows.', '完整数据请下载 CSV。'],
  lacking: ['The file would lack the members of a shard.', '部分会员的数据暂时读不到，文件会缺少他们。'],
  rowless: [
    (n: string) => `Codes with no row or only a name, which count as having no value: ${n}. Add them on the page Data.`,
    (n: string) => `有 ${n} 个编码不在资料表中或只有名称，按没有取值统计。可在“数据”页查看并补充。`,
  ],
  mend: ['Correct the marked input to see the result.', '请先修改标出的内容。'],
  choose: ['Choose or type one measure.', '请选择或输入一个指标。'],
  nobody: ['No member is in this audience.', '该人群中暂无会员。'],
  unkept: ['This has no past', '该项没有历史值'],
  unkeptWhy: [
    'Only events, such as orders, can be seen as they were on an earlier day. Traits, tags, points and levels have ' +
      'only their present value. Choose something that is computed from events alone.',
    '只有订单等行为事件可以回溯到过去某一天；会员属性、标签、积分和等级只保存当前值。请改选完全由行为事件计算的指标。',
  ],
  expired: ['The events do not reach back so far', '事件的保留期不够长'],
  expiredWhy: [
    'The earlier day would need events that the cluster has not kept. Choose a nearer day or a shorter window.',
    '回溯到那一天需要用到已超出保留期的事件。请选择更近的日期，或缩短统计周期。',
  ],
});

export interface QuestionProps<Draft> {
  catalogue: Catalogue;
  audience: Audience;
  onAudience: (audience: Audience) => void;
  draft: Draft;
  onDraft: (change: Partial<Draft>) => void;
}

export type OrderProps<Draft> = QuestionProps<Draft> & { order: SchemaEvent };

/** The report stands on the dashboard, without its inputs and with only its drawing. */
export const InTile = createContext(false);

/** The cluster counts no further. */
const atLeast = (n: number): string => (n < 1000 ? `${n}` : '1,000+');

function Obstacle({ load: { error, isLoading, reload }, isOwn }: { load: Load<unknown>; isOwn: boolean }): JSX.Element {
  const isTile = useContext(InTile);
  if (isLoading) return <Loading />;
  if (isTile && isDenied(error)) return <Empty icon={EyeOff} title={words.hidden} />;
  if (error instanceof NoPast) {
    return (
      <Empty icon={History} title={t[error.reason]}>
        <p class="reports-why">{t[`${error.reason}Why`]}</p>
      </Empty>
    );
  }
  if (error && !isOwn) return <Failure error={error} onRetry={reload} />;
  return <Empty icon={PencilLine} title={error ? t.mend : t.choose} />;
}

interface FrameProps<T> extends QuestionProps<{ range: string }> {
  load: Load<T>;
  /** The label of the dates, if not the usual one. False: they play no part. */
  dates?: string | false;
  /** The names of the shops to which the answer is narrowed. */
  shopNames?: string[];
  inputs?: ComponentChildren;
  /** Stands for an answer whose `count` is 0. */
  empty?: string;
  /** The inputs stand above the answer, which needs the whole width. */
  wide?: boolean;
  children: (answer: T) => ComponentChildren;
}

export function Question<T extends Caveats & { count: number }>(props: FrameProps<T>): JSX.Element {
  const { catalogue, audience, onAudience, draft, dates, load } = props;
  const { today } = catalogue.schema;
  const onRange = (range: string): void => props.onDraft({ range });
  const isTile = useContext(InTile);
  const part = partOf(load.error);
  // A saved segment has no editor that could show its error.
  const isOwn = !isTile && part !== undefined && (part !== 'expr' || audience.condition !== undefined);
  const data = load.error && !isOwn ? undefined : load.data;
  const empty = <Empty title={props.empty ?? t.nobody} />;
  const answer = (
    <div class={`stack reports-answer ${data && load.error ? 'stale' : ''}`} aria-busy={load.isLoading}>
      {data?.partial && <PartialNotice />}
      {data?.cutAt && <Notice tone="plain">{words.cut(data.cutAt)}</Notice>}
      {data?.isCoarser && <Notice tone="plain">{words.coarser}</Notice>}
      {!!data?.rowless && <Notice tone="warn">{t.rowless(atLeast(data.rowless))}</Notice>}
      {data && <Notes notes={[...data.noted.keys()]} parts={[...data.noted.values()]} />}
      {data && data.count > 0 ? (
        props.children(data)
      ) : (
        <Card>{data ? empty : <Obstacle load={load} isOwn={isOwn} />}</Card>
      )}
    </div>
  );
  if (isTile) {
    const limits = [...(dates === false ? [] : [rangeName(draft.range, today)]), ...(props.shopNames ?? [])];
    return (
      <div class="stack tight">
        <p class="muted small"><AudienceName {...audience} />{limits.map((limit) => ` · ${limit}`)}</p>
        {answer}
      </div>
    );
  }
  return (
    <div class={`reports-question ${props.wide || audience.condition !== undefined ? 'wide' : ''}`}>
      <Card>
        <div class="stack reports-inputs">
          <AudienceInput catalogue={catalogue} value={audience} onChange={onAudience} error={errorIn(load, 'expr')} />
          {dates !== false && <RangeInput label={dates} today={today} value={draft.range} onChange={onRange} />}
          {props.inputs}
        </div>
      </Card>
      {answer}
    </div>
  );
}

/** The card of an answer's drawing. A tile is a card already, and has no room for the actions. */
export function DrawingCard(props: Parameters<typeof Card>[0]): JSX.Element {
  if (!useContext(InTile)) return <Card {...props} />;
  return (
    <div class="stack tight">
      <h3>{props.title}</h3>
      {props.children}
      {props.hint && <p class="muted small">{props.hint}</p>}
    </div>
  );
}

/** A report for the cluster to write, or rows, or the way to read them. False: the rows at hand are partial. */
type Source = Query | Sheet | ((reader: Reader) => Promise<Sheet>) | false;

/** In English the cluster writes the file, with expressions as heads. In Chinese it has the words of the page. */
export function sourceOf(query: Query, heads: string[], namesOf: (cells: Cell[]) => string[]): Source {
  if (language.value !== 'zh') return query;
  return async (reader) => {
    const rows = await reader.rows(query);
    return withNames(() => namedSheet(partsOf(query.by ?? ''), heads, rows, namesOf));
  };
}

async function saveCsv(source: Source, file: string): Promise<void> {
  if (source && 'expr' in source) return downloadCsv(source, file);
  const reader = new Reader();
  const sheet = typeof source === 'function' ? await source(reader) : source;
  if (!sheet || reader.partial) throw new ApiError(503, 'partial', t.lacking);
  return download(csvFile(rounded(sheet)), file);
}

/** The card of an answer's table, which can be downloaded. A tile leaves it out, unless it is the drawing. */
export function TableCard(props: {
  title?: string;
  hint?: string;
  /** The last column stays in view. */
  endsWithTotal?: boolean;
  isDrawing?: boolean;
  source: Source;
  file: string;
  children: ComponentChildren;
}): JSX.Element | null {
  const save = useAction(() => saveCsv(props.source, props.file));
  if (useContext(InTile)) return props.isDrawing ? <DrawingCard {...props} /> : null;
  const button = (
    <Button little icon={Download} busy={save.isBusy} onClick={save.run}>
      {t.csv}
    </Button>
  );
  return (
    <Card flush title={props.title ?? words.table} hint={sentences(props.hint, words.click)} actions={button}>
      {save.error && <Failure error={save.error} />}
      <div class={props.endsWithTotal ? 'reports-totalled' : ''}>{props.children}</div>
    </Card>
  );
}

/** Beneath a table that lacks groups. Without `onMore`, the page shows no more of them. */
export function More({ onMore }: { onMore?: () => void }): JSX.Element {
  const button = (
    <Button little onClick={onMore}>
      {common.more}
    </Button>
  );
  return <div class="reports-more muted small">{onMore ? button : t.rest}</div>;
}
