/** Shows whom a definition would reach, and then saves it. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { go } from '../../core/route';
import { texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { Stat } from '../../ui/layout';
import { Loaded, Notice, toast } from '../../ui/states';
import { type DryRun, type Kind, pathOf, type Step } from './answers';
import { Cost, TotalCost } from './Cost';
import { CouponNotes } from './CouponNotes';
import { budgetedCounter, budgetedCoupon, definitionOf, type Draft } from './draft';
import { EntrantsNotice } from './Entrants';
import { FaceValues } from './FaceValues';
import type { Known } from './Guards';
import { startText } from './Journey';
import { isGift, titleOf } from './parts';
import { Remarks } from './Remarks';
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
  saved: [(name: string) => `Saved “${name}”`, (name: string) => `已保存“${name}”`],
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
  kind: Kind;
  name: string;
  draft: Draft;
  hasBegun: boolean;
  known: Known;
  onClose: () => void;
}

export function DryRunDialog(props: Props): JSX.Element {
  const { kind, name, draft, hasBegun, onClose } = props;
  const [definition, path] = [definitionOf(draft), pathOf(name, kind)];
  const title = titleOf(name, definition.title);
  // The input that was just left may still turn a display name into its code.
  const inputs = [JSON.stringify(definition), props.known.schema.version];
  const run = useLoad((signal) => call<DryRun>('PUT', `${path}?dry_run=true`, definition, signal), inputs);
  const [leavesOut, setLeavesOut] = useState(!hasBegun); // a new one lists those who have had its gift
  const entrants = run.data?.automations;
  const save = useAction(async () => {
    await call('PUT', entrants ? `${path}?leave_out=${leavesOut}` : path, definition);
    toast(t.saved(title));
    go(kind, 'saved', name);
  });
  const text = hasBegun ? t.replace : (draft.at ?? 'now') === 'now' ? t.start : t.schedule;
  const confirm = { ...save, text, disabled: !run.data };
  return (
    <Dialog title={t.title(title)} onClose={onClose} confirm={confirm}>
      <Loaded load={run}>{(data) => <Outcome {...props} run={data} />}</Loaded>
      {entrants && <EntrantsNotice entrants={entrants} leavesOut={leavesOut} onChange={setLeavesOut} />}
    </Dialog>
  );
}
