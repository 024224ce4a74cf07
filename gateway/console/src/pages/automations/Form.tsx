/** The editor of an automation or a campaign. Only the dialog of its check can start it. */
import { Play } from 'lucide-preact';
import type { JSX, RenderableProps } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ApiError } from '../../core/api';
import { useAction } from '../../core/load';
import { common, sentences, texts } from '../../core/texts';
import type { Names } from '../../editor/names';
import { Button, Dialog } from '../../ui/controls';
import { Badge } from '../../ui/data';
import { Entry } from '../../ui/fields';
import { Card, Page } from '../../ui/layout';
import { Refusal } from '../../ui/Refusal';
import { Notice } from '../../ui/states';
import type { Messaging } from '../messages/answers';
import type { Webhook } from './answers';
import { Condition } from './Condition';
import { CouponNotes } from './CouponNotes';
import { definitionOf, type Draft, faultOfTime, faultsOf, faultsOfStep, type StepDraft, storedDraftOf } from './draft';
import { DryRunDialog } from './DryRun';
import { type Stored, useEditing } from './editing';
import { EntryPanel, ownLimit } from './Entry';
import { ENTRY, EXIT, Journey } from './Journey';
import { Back, titleOf, words } from './parts';
import { atCard, Misfit, TIME, TITLE } from './refusals';
import { type Action, Gap, newStep, StepPanel } from './Steps';
import { allSteps, giftsBefore, laneKey, listOf, mapLists, mapSteps } from './tree';

const t = texts({
  start: ['Check and start…', '检查并启动…'],
  save: ['Check and save…', '检查并保存…'],
  keep: ['Save as a draft', '存为草稿'],
  unschedule: ['Unschedule…', '取消定时…'],
  stays: ['It becomes a draft, and will not start until you schedule it again.', '活动将变为草稿，重新定时之前不会启动。'],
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
  /** Absent: it is new. */
  stored?: Stored;
  /** Members may have entered. */
  hasBegun: boolean;
  /** The names and titles of the other automations. */
  takenNames: string[];
}

export function Form(props: RenderableProps<Props>): JSX.Element {
  const { start, stored, hasBegun, takenNames, children, ...setting } = props;
  const { names, webhooks, templates, onSchema } = setting;
  const editing = useEditing(start, stored, hasBegun, names);
  const [refusal, setRefusal] = useState<Misfit>();
  const [isChecking, setChecking] = useState(false);
  const [isAsking, setAsking] = useState(false);
  const [open, setOpen] = useState(ENTRY);
  /** Where the choice of a new step stands. Absent: at the end. */
  const [place, setPlace] = useState<{ key: string; index: number }>();
  const { draft, kind, name, sent } = editing;
  const { steps } = draft;
  const set = (part: Partial<Draft>): void => {
    setRefusal(undefined);
    editing.set(part);
  };
  const [all, saved] = [allSteps(steps), hasBegun ? allSteps(start.steps) : []];
  const faults = faultsOf(draft, sent ? [] : takenNames, saved, stored?.definition.at);
  const whole = { ...draft, name, budget: draft.budget || String(ownLimit(draft) || '') };
  const refusedAt = (where: string): string | undefined => (refusal?.place === where ? refusal.fault : undefined);
  const timeFault = faultOfTime(draft, stored?.definition.at) ?? refusedAt(TIME);
  const onRefused = (error?: Error): void => {
    if (!(error instanceof Misfit) || !error.place) return;
    setRefusal(error);
    setOpen(error.place === TIME || error.place === TITLE ? ENTRY : error.place);
  };
  const close = (): void => setChecking(false);
  const check = useAction(async () => {
    if (timeFault) setOpen(ENTRY);
    setChecking(!(await editing.hasArrived(definitionOf(whole))));
  });
  const keep = useAction(async () => {
    setAsking(false);
    if (!draft.title.trim()) return setChecking(true);
    const isWhole = faultsOf(draft, [], [], draft.at).length === 0;
    const unfinished = (error?: unknown): Promise<void> => {
      if (error && !(error instanceof ApiError && error.status === 400)) throw error as Error;
      return editing.save(storedDraftOf(draft, false));
    };
    return (isWhole ? editing.save(storedDraftOf(whole, true)).catch(unfinished) : unfinished()).catch(atCard(whole));
  });
  useEffect(() => void editing.hasArrived(definitionOf(whole)), []);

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
        gifts={giftsBefore(draft, step.id)} once={draft.once}>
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
  const entryPanel = <EntryPanel {...{ draft, hasBegun, names, timeFault, set }} />;
  const panel = opened ? stepPanel(opened) : open === EXIT ? exitPanel : entryPanel;
  const faultOf = (id: string): JSX.Element | undefined => {
    const step = all.find((one) => one.id === id);
    const fault = step && faultsOfStep(step, all.slice(0, all.indexOf(step)))[0];
    if (refusedAt(id)) return <p class="field-fault small">{refusedAt(id)}</p>;
    return fault ? <div><Badge tone="warn">{fault}</Badge></div> : undefined;
  };
  const isScheduled = !!editing.opened?.definition.at;
  const [keepText, onKeep] = isScheduled ? [t.unschedule, () => setAsking(true)] : [t.keep, keep.run];
  const actions = (
    <>
      {kind === 'campaigns' && !hasBegun && <Button busy={keep.isBusy} onClick={onKeep}>{keepText}</Button>}
      <Button kind="primary" icon={Play} onClick={check.run}>{hasBegun || isScheduled ? t.save : t.start}</Button>
    </>
  );
  const title =
    start.name ? titleOf(start.name, definitionOf(start).title) : kind === 'campaigns' ? t.campaign : words.new;
  return (
    <Page title={title} hint={<Back kind={kind} />} actions={actions}>
      {children}
      <Refusal error={keep.error} run={keep.run} />
      <div class="automations-title">
        <Entry label={common.name} value={draft.title} fault={refusedAt(TITLE)}
          onChange={(typed) => set({ title: typed })} />
      </div>
      <Journey {...{ draft, open, panel, gapOf }} title={t.journey} hint={sentences(t.hint, hasBegun && t.fixed)}
        onOpen={setOpen} noteOf={(id, lane) => !lane && faultOf(id)}
        messageOf={({ send }) => templates.find(({ name }) => name === send)?.definition.text} />
      {isAsking && (
        <Dialog title={t.keep} confirm={{ text: t.keep, run: keep.run }} onClose={() => setAsking(false)}>
          <p>{t.stays}</p>
        </Dialog>
      )}
      {isChecking && faults.length > 0 && (
        <Dialog title={t.unfinished} onClose={close}>
          <Notice tone="warn">{faults.map((fault) => <p key={fault}>{fault}</p>)}</Notice>
        </Dialog>
      )}
      {isChecking && faults.length === 0 && (
        <DryRunDialog {...{ editing, hasBegun, onRefused }} draft={whole}
          known={{ schema: names.schema, webhooks, onSchema }} onClose={close} />
      )}
    </Page>
  );
}
