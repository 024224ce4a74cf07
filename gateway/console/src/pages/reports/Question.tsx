/** The frame of a report, a trend and a flow: the inputs on one side, and the answer on the other. */
import { Download, History, PencilLine } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import type { Catalogue } from '../../core/catalogue';
import { type Load, useAction } from '../../core/load';
import { texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Empty, Failure, Loading, Notes, PartialNotice } from '../../ui/states';
import { type Audience, AudienceInput } from './inputs';
import { downloadCsv, errorIn, type Figures, NoPast, partOf } from './query';

const t = texts({
  csv: ['Download CSV', '下载 CSV'],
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
  onDraft: (draft: Draft) => void;
}

function Obstacle({ load: { error, isLoading, reload }, isOwn }: { load: Load<unknown>; isOwn: boolean }): JSX.Element {
  if (isLoading) return <Loading />;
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

interface FrameProps<T> extends Omit<QuestionProps<never>, 'draft' | 'onDraft'> {
  load: Load<T>;
  inputs: ComponentChildren;
  children: (answer: T) => ComponentChildren;
}

export function Question<T extends Figures>(props: FrameProps<T>): JSX.Element {
  const { catalogue, audience, load } = props;
  const part = partOf(load.error);
  // A saved segment has no editor that could show its error.
  const isOwn = part !== undefined && (part !== 'expr' || audience.condition !== undefined);
  const data = load.error && !isOwn ? undefined : load.data;
  const empty = <Empty title={t.nobody} />;
  return (
    <div class="reports-question">
      <Card>
        <div class="stack">
          <AudienceInput
            segments={catalogue.segments}
            value={audience}
            onChange={props.onAudience}
            error={errorIn(load, 'expr')}
          />
          {props.inputs}
        </div>
      </Card>
      <div class={`stack reports-answer ${data && load.error ? 'stale' : ''}`} aria-busy={load.isLoading}>
        {data?.partial && <PartialNotice />}
        <Notes notes={data?.notes} />
        {data && data.count > 0 ? (
          props.children(data)
        ) : (
          <Card>{data ? empty : <Obstacle load={load} isOwn={isOwn} />}</Card>
        )}
      </div>
    </div>
  );
}

/** The card of an answer's table, which can be downloaded. */
export function TableCard(props: {
  title: string;
  hint?: string;
  figures: Figures;
  file: string;
  children: ComponentChildren;
}): JSX.Element {
  const save = useAction(() => downloadCsv(props.figures.query, props.file));
  const button = (
    <Button little icon={Download} busy={save.isBusy} onClick={save.run}>
      {t.csv}
    </Button>
  );
  return (
    <Card flush title={props.title} hint={props.hint} actions={button}>
      {save.error && <Failure error={save.error} />}
      {props.children}
    </Card>
  );
}
