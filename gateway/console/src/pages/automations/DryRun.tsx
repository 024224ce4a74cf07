/** Shows whom a definition would reach, and then saves it. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { hasCode } from '../../core/parts';
import { texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { Check } from '../../ui/fields';
import { Stat } from '../../ui/layout';
import { Loaded, Notice } from '../../ui/states';
import type { DryRun, Step } from './answers';
import { Cost, TotalCost } from './Cost';
import { CouponNotes } from './CouponNotes';
import { budgetedCounter, budgetedCoupon, definitionOf, type Draft } from './draft';
import type { Editing } from './editing';
import { EntrantsNotice } from './Entrants';
import { FaceValues } from './FaceValues';
import type { Known } from './Guards';
import { startText } from './Journey';
import { isGift, titleOf } from './parts';
import { atCard } from './refusals';
import { Remarks, Repeat, repeatsIn } from './Remarks';
import { allSteps, mostOf } from './tree';

const t = texts({
  title: [(name: string) => `Check of “${name}”`, (name: string) => `启动前检查：${name}`],
  begin: ['Begin at once', '立即进入'],
  enter: [(day: string) => `Begin on ${day}`, (day: string) => `${day} 进入`],
  matching: [(n: string) => `of ${n} who match now`, (n: string) => `当前符合条件 ${n} 人`],
  underWay: ['Under way', '进行中'],
  points: ['Points for them', '预计发放积分'],
  coupons: ['Coupons for them', '预计发放优惠券'],
  grants: ['Levels and cards for them', '预计赠送等级和会员卡'],
  most: ['at most', '上限'],
  about: ['estimated', '估算'],
  control: [(n: number) => `${n}% are the control group, and get nothing.`, (n: number) => `${n}% 为对照组，不会收到任何内容。`],
  edit: [
    'This replaces the saved one. Members who have finished get no added step.',
    '将覆盖已保存的内容。已走完流程的会员不会补发新增步骤。',
  ],
  start: ['Start', '启动'],
  schedule: ['Schedule it', '定时启动'],
  replace: ['Save the changes', '保存修改'],
  spare: ['Keep these members out', '不再发给这些会员'],
  repeat: ['Send it a second time', '确认再发一次'],
});

function Outcome({ run, draft, hasBegun, known }: Props & { run: DryRun }): JSX.Element {
  const { starts, at = 'now', control, budget = {}, steps } = definitionOf(draft);
  const day = at === 'now' ? starts && starts > format.today() && starts : !hasBegun && startText(at);
  const label = day ? t.enter(day) : t.begin;
  const givesCoupons = budgetedCoupon(draft, known.schema) !== undefined;
  const all = allSteps(draft.steps);
  // The dry run's figures are upper bounds: they count the control group, and the dearest variant for everybody.
  const treated = Math.ceil((run.begin * (100 - (control ?? 0))) / 100);
  const isDrawn = run.begin > 0 && (!!control || mostOf(steps, ({ variants }) => (variants ? 1 : 0)) > 0);
  const gifts = (label: string, most: number | undefined, amountOf: (step: Step) => number): JSX.Element | null =>
    most ? (
      <Stat label={label} hint={isDrawn ? t.about : t.most}>
        {format.number(isDrawn ? Math.ceil(treated * mostOf(steps, amountOf)) : most)}
      </Stat>
    ) : null;
  return (
    <>
      <div class="stats automations-stats">
        <Stat label={label} hint={t.matching(format.number(run.matching))}>
          {format.number(run.begin)}
        </Stat>
        {hasBegun && <Stat label={t.underWay}>{format.number(run.under_way)}</Stat>}
        {mostOf(steps, ({ add }) => (add ? 1 : 0)) > 0 && !isGift(Object.keys(budget)[0]) &&
          gifts(givesCoupons ? t.coupons : t.points, run.points, ({ add }) => add?.[budgetedCounter(draft) ?? ''] ?? 0)}
        {gifts(t.coupons, run.coupons, ({ coupon }) => (coupon ? 1 : 0))}
        {gifts(t.grants, run.grants, ({ grant }) => (grant ? 1 : 0))}
        <FaceValues {...{ steps, treated, isDrawn }} schema={known.schema} />
        {run.begin > 0 && !!run.messages?.length && <TotalCost messages={run.messages} />}
      </div>
      {run.begin > 0 && run.messages && <Cost messages={run.messages} />}
      {all.map(({ id }) => <CouponNotes key={id} plan={draft} id={id} />)}
      {control ? <Notice tone="accent">{t.control(control)}</Notice> : null}
      {hasBegun && <Notice tone="warn">{t.edit}</Notice>}
      <Remarks notes={run.notes} parts={run.notes_parts} steps={all} webhooks={known.webhooks} />
    </>
  );
}

interface Props {
  editing: Editing;
  draft: Draft;
  hasBegun: boolean;
  known: Known;
  onRefused: (error?: Error) => void;
  onClose: () => void;
}

export function DryRunDialog(props: Props): JSX.Element {
  const { editing, draft, hasBegun, onRefused, onClose } = props;
  const { kind, name, sent } = editing;
  const definition = definitionOf(draft);
  // The input that was just left may still turn a display name into its code.
  const inputs = [JSON.stringify(definition), props.known.schema.version];
  const [leavesOut, setLeavesOut] = useState(!hasBegun); // by itself, a new one leaves out those who have had its gift
  const [spares, setSpares] = useState(false); // also those who have had another step
  const [insists, setInsists] = useState(false);
  const choice = spares ? '&leave_out=true' : leavesOut === hasBegun ? `&leave_out=${leavesOut}` : '';
  const check = (signal?: AbortSignal): Promise<DryRun> =>
    editing.check(definition, choice, signal).catch(atCard(draft));
  const run = useLoad(check, [...inputs, choice], { keep: true });
  const [entrants, repeats] = [run.data?.automations, repeatsIn(run.data?.notes_parts)];
  const isAnswered = insists || repeats.every(({ code }) => spares && code === 'step_was_taken');
  const leaveOut = (does: boolean): void => {
    setLeavesOut(does);
    setSpares(false);
  };
  const save = useAction(async () => {
    // A colleague may have started the same while this dialog was open.
    if (!hasBegun && !sent && repeatsIn((await check()).notes_parts).length > repeats.length) return run.reload();
    return editing.save(definition, choice || (hasBegun && entrants ? '&leave_out=false' : '')).catch(atCard(draft));
  });
  useEffect(() => onRefused(run.error ?? save.error), [run.error, save.error]);
  const text = hasBegun ? t.replace : (draft.at ?? 'now') === 'now' ? t.start : t.schedule;
  const confirm = { ...save, text, disabled: !run.data || run.isLoading || !isAnswered };
  return (
    <Dialog title={t.title(titleOf(name, definition.title))} onClose={onClose} confirm={confirm}>
      <Loaded load={run}>{(data) => <Outcome {...props} run={data} />}</Loaded>
      {repeats.length > 0 && (
        <Notice tone="warn">
          {repeats.map((note) => <Repeat key={note.text} kind={kind} note={note} />)}
          {hasCode(repeats, 'step_was_taken') && <Check label={t.spare} checked={spares} onChange={setSpares} />}
          <Check label={t.repeat} checked={insists} onChange={setInsists} />
        </Notice>
      )}
      {entrants && <EntrantsNotice entrants={entrants} leavesOut={spares || leavesOut} onChange={leaveOut} />}
    </Dialog>
  );
}
