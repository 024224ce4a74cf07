/** The parts that predictions and recommenders share: their consent, their training and their deletion. */
import { RefreshCw, Trash2 } from 'lucide-preact';
import type { Prediction, Recommender } from 'openapi';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { get, send } from '../../core/api';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { type Kind, modelPath } from '../../core/models';
import { serverText } from '../../core/refusals';
import { type Lines, useSave } from '../../core/saving';
import type { Schema } from '../../core/schema';
import { common, texts } from '../../core/texts';
import { consentName } from '../../core/words';
import { Button } from '../../ui/controls';
import { Progress } from '../../ui/data';
import { Deletion } from '../../ui/Deletion';
import { Choice, type Choices } from '../../ui/fields';
import { Failure, Notice } from '../../ui/states';

export type Model = Prediction | Recommender;

export const words = texts({
  delete: [(title: string) => `Delete ${title}`, (title: string) => `删除 ${title}`],
  lost: ['Programs that ask for it will get an error. Members’ data stays.', '删除后，其他系统将无法再读取。会员数据不受影响。'],
});

const t = texts({
  train: ['Train again', '重新训练'],
  runs: ['Training…', '正在训练…'],
  due: ['Training begins as soon as a gateway is free.', '已排队，即将开始训练。'],
  held: ['Nothing trains until the restored cluster is resumed.', '集群刚从备份恢复，解除暂停后才会训练。'],
  byHand: ['Training is due, but no gateway trains. Ask your operator.', '等待训练，但没有网关负责训练。请联系运维人员。'],
  next: [(day: string) => `The next training is due on ${day}.`, (day: string) => `下次训练：${day}。`],
  failed: [(ms: number) => `Training failed at ${format.time(ms)}:`, (ms: number) => `${format.time(ms)} 训练失败：`],
  lists: ['Lists', '推荐列表'],
  consent: ['Needs consent to', '所需授权'],
  everybody: ['No consent: all members', '无需授权，适用于全部会员'],
  choose: ['Choose…', '请选择…'],
  consentHint: ['Other members get no personal result.', '未授权的会员不会得到个性化结果。'],
});

export const titleOf = ({ name, definition }: Model): string => definition.title ?? name;
const consentText = (consent: string): string => (consent === 'none' ? t.everybody : consentName(consent));
export const consentFact = ({ definition }: Model): [string, string] => [t.consent, consentText(definition.consent)];

type Definition = Pick<Model['definition'], 'title' | 'consent'> & { lists?: Recommender['definition']['lists'] };

const linesOf = ({ title = '', consent, lists = {} }: Definition): Lines => [
  [common.name, title],
  [t.consent, consentText(consent)],
  [t.lists, Object.entries(lists).map(([name, list]) => list.title ?? name).sort().join(', ')],
];

const readModel = (path: string): Promise<{ version: number; lines: Lines }> =>
  get<Model>(path).then(({ version, definition }) => ({ version, lines: linesOf(definition) }));

/** Gives the function that stores a new model. */
export function useNewModel(kind: Kind, name: string, definition: Definition): () => Promise<unknown> {
  const path = modelPath(kind, name);
  const save = useSave({ version: 0, read: () => readModel(path) });
  return () => save(linesOf(definition), (version) => send('PUT', `${path}?version=${version}`, definition));
}

/** A page follows a training closely, and also notices one that a command begins. */
export const pauseFor = (models: Model[]): number => (models.some(({ run, is_due }) => run ?? is_due) ? 1500 : 30_000);

/** Nobody is profiled without consent by default, so a schema without that purpose needs a choice. */
export const usualConsent = ({ consents }: Schema): string => (consents?.includes('profiling') ? 'profiling' : '');

export function ConsentInput(props: { schema: Schema; value: string; onChange: (to: string) => void }): JSX.Element {
  const choices: Choices = [...(props.schema.consents ?? []), 'none'].map((name) => [name, consentText(name)]);
  if (!props.value) choices.unshift(['', t.choose]);
  return <Choice label={t.consent} hint={t.consentHint} choices={choices} {...props} />;
}

interface Props {
  kind: Kind;
  model: Model;
  page: { is_held: boolean; has_trainer: boolean };
}

export function Training({ model, page: { is_held, has_trainer } }: Omit<Props, 'kind'>): JSX.Element {
  const { run, failure, failed_ms = 0, is_due } = model;
  const due = <Notice tone={has_trainer ? 'accent' : 'warn'}>{has_trainer ? t.due : t.byHand}</Notice>;
  if (run) return <Notice tone="accent">{t.runs}<Progress label={t.runs} done={run.percent} all={100} /></Notice>;
  return (
    <>
      {failure && <Notice tone="warn">{t.failed(failed_ms)} {serverText(failure, model.failure_parts)}</Notice>}
      {is_held ? <Notice tone="warn">{t.held}</Notice> : is_due && due}
      {!is_due && !failure && <p class="muted small">{t.next(format.day(model.due_ms))}</p>}
    </>
  );
}

export function Actions({ kind, model, onChanged }: Omit<Props, 'page'> & { onChanged: () => void }): JSX.Element {
  const path = modelPath(kind, model.name);
  const hasBegun = useRef(false); // then a lost answer is no failure
  const train = useAction(async () => {
    hasBegun.current = false;
    await send('POST', `${path}/train`).finally(onChanged);
  });
  const isUnderWay = model.run !== undefined || model.is_due;
  hasBegun.current ||= isUnderWay;
  const [isDeleting, setDeleting] = useState(false);
  const title = words.delete(titleOf(model));
  const onClose = (): void => {
    setDeleting(false);
    onChanged();
  };
  return (
    <>
      {train.error && !hasBegun.current && <Failure error={train.error} />}
      <Button kind="quiet" icon={Trash2} label={title} onClick={() => setDeleting(true)} />
      {isDeleting && (
        <Deletion {...{ title, path, onClose }} version={model.version} read={() => readModel(path)}
          onDeleted={onChanged}>
          <p>{words.lost}</p>
        </Deletion>
      )}
      <Button icon={RefreshCw} busy={train.isBusy} disabled={isUnderWay} onClick={train.run}>{t.train}</Button>
    </>
  );
}
