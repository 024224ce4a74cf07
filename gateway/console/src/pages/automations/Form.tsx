/** The editor of an automation or a campaign. Only the dialog of its check can start it. */
import { Play } from 'lucide-preact';
import type { JSX, RenderableProps } from 'preact';
import { useState } from 'preact/hooks';
import { call } from '../../core/api';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { go } from '../../core/route';
import { common, sentences, texts } from '../../core/texts';
import type { Names } from '../../editor/names';
import { Button, Dialog } from '../../ui/controls';
import { Badge } from '../../ui/data';
import { Entry } from '../../ui/fields';
import { Card, Page } from '../../ui/layout';
import { Failure, Notice, toast } from '../../ui/states';
import { useDraft } from '../audiences/draft';
import type { Messaging } from '../messages/answers';
import { pathOf, type Webhook } from './answers';
import { Condition } from './Condition';
import { CouponNotes } from './CouponNotes';
import { definitionOf, type Draft, faultsOf, faultsOfStep, nameOf, type StepDraft } from './draft';
import { DryRunDialog } from './DryRun';
import { EntryPanel, ownLimit } from './Entry';
import { ENTRY, EXIT, Journey } from './Journey';
import { Back, titleOf, words } from './parts';
import { type Action, Gap, newStep, StepPanel } from './Steps';
import { allSteps, giftsBefore, laneKey, listOf, mapLists, mapSteps } from './tree';

const t = texts({
  start: ['Check and start…', '检查并启动…'],
  save: ['Check and save…', '检查并保存…'],
  keep: ['Save as a draft', '存为草稿'],
  timeless: ['A draft keeps no time. Choose it again when you start.', '草稿不保存开始时间，启动时请重新选择。'],
  campaign: ['New campaign', '新建活动'],
  unfinished: ['Something is missing', '还有内容需要完善'],
  journey: ['Journey', '流程'],
  hint: ['Click a card to set it up, and + to insert a step.', '点击卡片进行设置，点击 + 插入步骤。'],
  fixed: ['Saved steps keep their names and their order.', '已保存的步骤不能改名或调整顺序。'],
  exitHint: ['A member gets no further step once this holds.', '会员一旦符合条件，不再执行后续步骤。'],
  exitEmpty: ['Without a rule, each member goes through all steps.', '未添加规则时，每位会员都会走完全部步骤。'],
});

export interface Setting extends Messaging {
  names: Names;
  webhooks: Webhook[];
  /** The schema, a channel or a template has changed. */
  onSchema: () => void;
}

interface Props extends Setting {
  start: Draft;
  /** Members may have entered. */
  hasBegun: boolean;
  /** Of the other automations. */
  takenNames: string[];
}

/** The month and the day, and letters that tell the campaigns of 2,000 shops apart. */
const newSuffix = (): string => `${format.today().slice(5).replace('-', '')}_${Math.random().toString(36).slice(2, 7)}`;

export function Form({ start, hasBegun, takenNames, children, ...setting }: RenderableProps<Props>): JSX.Element {
  const { names, webhooks, templates, onSchema } = setting;
  const [text, setText] = useDraft(JSON.stringify(start));
  const [suffix] = useState(newSuffix);
  const [isChecking, setChecking] = useState(false);
  const [open, setOpen] = useState(ENTRY);
  /** Where the choice of a new step stands. Absent: at the end. */
  const [place, setPlace] = useState<{ key: string; index: number }>();
  const draft = JSON.parse(text) as Draft;
  const { steps } = draft;
  const kind = draft.at === undefined ? 'automations' : 'campaigns';
  const set = (part: Partial<Draft>): void => setText(JSON.stringify({ ...draft, ...part }));
  const [all, saved] = [allSteps(steps), hasBegun ? allSteps(start.steps) : []];
  const faults = faultsOf(draft, takenNames, saved);
  const whole = { ...draft, name: nameOf(draft, suffix), budget: draft.budget || String(ownLimit(draft) || '') };
  const close = (): void => setChecking(false);
  const keep = useAction(async () => {
    if (faults.length > 0) return setChecking(true);
    await call('PUT', pathOf(whole.name, kind), { ...definitionOf(whole), at: undefined });
    if (draft.at !== 'now') toast(t.timeless);
    go(kind, 'saved', whole.name);
  });

  const gapOf = (key: string, index: number, depth: number): JSX.Element => {
    const add = (action: Action): void => {
      const step = newStep(action, [...all, ...saved], names.schema, webhooks);
      const insert = (list: StepDraft[]): StepDraft[] => [...list.slice(0, index), step, ...list.slice(index)];
      set({ steps: mapLists(steps, (list, at) => (at === key ? insert(list) : list)) });
      setOpen(step.id);
      setPlace(step.lanes?.[0] && { key: laneKey(step, step.lanes[0]), index: 0 });
    };
    const isOpen = key === (place?.key ?? '') && index === (place?.index ?? steps.length);
    return <Gap depth={depth} isOpen={isOpen} onOpen={() => setPlace({ key, index })} onAdd={add} />;
  };

  const stepPanel = (step: StepDraft): JSX.Element => {
    const list = listOf(steps, step.id);
    const isSaved = (one: StepDraft): boolean => saved.some(({ id }) => id === one.id);
    const swap = (other?: StepDraft): (() => void) | undefined => {
      if (!other || (isSaved(step) && isSaved(other))) return undefined;
      return () => set({ steps: mapSteps(steps, (one) => (one === step ? other : one === other ? step : one)) });
    };
    const change = (part: Partial<StepDraft>): void =>
      set({ steps: mapSteps(steps, (one) => (one === step ? { ...step, ...part } : one)) });
    const remove = (): void => {
      set({ steps: mapLists(steps, (some) => some.filter((one) => one !== step)) });
      setOpen(ENTRY);
      setPlace(undefined);
    };
    const [onUp, onDown] = [-1, 1].map((by) => swap(list[list.indexOf(step) + by]));
    return (
      <StepPanel {...setting} {...{ step, onUp, onDown }} isSaved={isSaved(step)} onChange={change} onRemove={remove}
        gifts={giftsBefore(steps, step.id)} once={draft.once}>
        <CouponNotes plan={draft} id={step.id} />
      </StepPanel>
    );
  };

  const exitPanel = (
    <Card title={words.exit} hint={t.exitHint}>
      <Condition label={words.exit} empty={t.exitEmpty} names={names} text={draft.exit}
        onChange={(exit) => set({ exit })} />
    </Card>
  );
  const opened = all.find(({ id }) => id === open);
  const panel =
    opened ? stepPanel(opened) : open === EXIT ? exitPanel : <EntryPanel {...{ draft, hasBegun, names, set }} />;
  const faultOf = (id: string): JSX.Element | undefined => {
    const step = all.find((one) => one.id === id);
    const fault = step && faultsOfStep(step, all.slice(0, all.indexOf(step)))[0];
    return fault ? <div><Badge tone="warn">{fault}</Badge></div> : undefined;
  };
  const actions = (
    <>
      {kind === 'campaigns' && !hasBegun && <Button busy={keep.isBusy} onClick={keep.run}>{t.keep}</Button>}
      <Button kind="primary" icon={Play} onClick={() => setChecking(true)}>{hasBegun ? t.save : t.start}</Button>
    </>
  );
  const title =
    start.name ? titleOf(start.name, definitionOf(start).title) : kind === 'campaigns' ? t.campaign : words.new;
  return (
    <Page title={title} hint={<Back kind={kind} />} actions={actions}>
      {children}
      {keep.error && <Failure error={keep.error} />}
      <div class="automations-title">
        <Entry label={common.name} value={draft.title} onChange={(typed) => set({ title: typed })} />
      </div>
      <Journey {...{ draft, open, panel, gapOf }} title={t.journey} hint={sentences(t.hint, hasBegun && t.fixed)}
        onOpen={setOpen} noteOf={(id, lane) => !lane && faultOf(id)}
        messageOf={({ send }) => templates.find(({ name }) => name === send)?.definition.text} />
      {isChecking && faults.length > 0 && (
        <Dialog title={t.unfinished} onClose={close}>
          <Notice tone="warn">{faults.map((fault) => <p key={fault}>{fault}</p>)}</Notice>
        </Dialog>
      )}
      {isChecking && faults.length === 0 && (
        <DryRunDialog {...{ kind, hasBegun }} name={whole.name} draft={whole}
          known={{ schema: names.schema, webhooks, onSchema }} onClose={close} />
      )}
    </Page>
  );
}
