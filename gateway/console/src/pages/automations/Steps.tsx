/** The settings of one step in the editor, and the choice of a new one. */
import { ArrowDown, ArrowUp, FlaskConical, Gift, Plus, Send, Split, Ticket, Trash2 } from 'lucide-preact';
import type { ComponentChildren, JSX, RenderableProps } from 'preact';
import { useState } from 'preact/hooks';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { Button, Field } from '../../ui/controls';
import { Check } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { NumberInput } from '../audiences/inputs';
import { Gone } from '../messages/Gone';
import { Changes, Message, newChange, type StepProps } from './Actions';
import type { Webhook } from './answers';
import { Condition } from './Condition';
import type { Lane, StepDraft } from './draft';
import { WEEKDAYS, weekdays } from './parts';
import { DAYTIME, messageOf, pointsOf, proposals } from './templates';
import { Days, Hours, type Input, Quantity } from './times';

const t = texts({
  title: ['Settings of the step', '步骤设置'],
  name: ['Name of the step', '步骤名称'],
  up: ['Move up', '上移'],
  down: ['Move down', '下移'],
  remove: ['Remove the step', '删除步骤'],
  wait: ['Wait first', '先等待'],
  waitAmount: ['Length of the wait', '等待时长'],
  midnight: ['A wait in days ends at midnight.', '按天等待时，在零点到期。'],
  more: ['More options', '更多选项'],
  hours: ['Only at certain hours', '限定时段'],
  days: ['Only on certain days', '限定星期'],
  skip_after: ['Skip it when it is late', '错过太久就不再执行'],
  lateDays: ['Days late', '错过的天数'],
  last_day: ['Give the points their own end', '单独设置有效期'],
  validDays: ['Days until the points end', '有效天数'],
  rate: ['Serve members in batches', '分批执行'],
  rateAmount: ['Most members', '人数上限'],
  if: ['Only for some members', '仅对部分会员执行'],
  others: ['The others skip this step.', '其余会员跳过此步。'],
  all: ['Without a rule, all get this step.', '未添加规则时，对所有人执行。'],
  question: ['Who takes “Yes”', '哪些会员走“是”'],
  noQuestion: ['Add a rule, such as an order in the last 3 days.', '请添加规则，例如最近 3 天下过单。'],
  share: [(name: string) => `Share of ${name}, in percent`, (name: string) => `${name} 组比例（%）`],
  winner: ['The results compare the variants. Give the winner 100 afterwards.', '结果页会比较各组的销售额。分出胜负后，可把胜出组改为 100。'],
  addVariant: ['Add a variant', '添加一组'],
  removeVariant: [(name: string) => `Remove ${name}`, (name: string) => `删除 ${name} 组`],
  insert: ['Insert a step here', '在此添加步骤'],
  add: ['Add a step', '添加步骤'],
});

const actions = texts({
  message: ['Send a message', '发消息'],
  coupon: ['Give a coupon', '发优惠券'],
  step: ['Points or tags', '送积分、打标签'],
  branch: ['Yes or no', '条件分支'],
  variants: ['A/B test', 'A/B 测试'],
});

export type Action = keyof typeof actions;
const ICONS = { message: Send, coupon: Ticket, step: Gift, branch: Split, variants: FlaskConical };
const VARIANTS = ['A', 'B', 'C', 'D'];
const DEPTH_MAX = 3;

export function newStep(action: Action, taken: StepDraft[], schema: Schema, webhooks: Webhook[]): StepDraft {
  let n = 1;
  while (taken.some(({ name }) => name === `${proposals[action]}${n}`)) n++;
  const lanes = (names: string[], share?: string): Lane[] => names.map((name) => ({ name, share, steps: [] }));
  const parts = {
    message: messageOf(schema, webhooks),
    coupon: { changes: [newChange('coupon', schema)] },
    step: { changes: [newChange(pointsOf(schema) ? 'add' : 'tag', schema)] },
    branch: { branch: '', lanes: lanes(['then', 'else']) },
    variants: { lanes: lanes(['A', 'B'], '50') },
  };
  return { id: String(Math.random()), name: `${proposals[action]}${n}`, changes: [], ...parts[action] };
}

interface GapProps {
  /** The number of steps that the place lies within. */
  depth: number;
  isOpen: boolean;
  onOpen: () => void;
  onAdd: (action: Action) => void;
}

export function Gap({ depth, isOpen, onOpen, onAdd }: GapProps): JSX.Element {
  const offered = (Object.keys(actions) as Action[]).slice(0, depth < DEPTH_MAX ? undefined : -2);
  return (
    <div class={isOpen ? 'journey-gap open' : 'journey-gap'} role="group" aria-label={t.add}>
      {!isOpen && <Button little icon={Plus} label={t.insert} onClick={onOpen} />}
      {isOpen && offered.map((action) => (
        <Button key={action} little icon={ICONS[action]} onClick={() => onAdd(action)}>{actions[action]}</Button>
      ))}
    </div>
  );
}

function Weekdays({ step: { days }, onChange }: StepProps): JSX.Element {
  const toggle = (): void => onChange({ days: days ? undefined : WEEKDAYS.slice(0, 5) });
  const flip = (day: string): void =>
    onChange({ days: WEEKDAYS.filter((other) => days?.includes(other) !== (other === day)) });
  return (
    <div class="row">
      <Check label={t.days} checked={days !== undefined} onChange={toggle} />
      {days &&
        WEEKDAYS.map((day) => (
          <Check key={day} label={weekdays[day]} checked={days.includes(day)} onChange={() => flip(day)} />
        ))}
    </div>
  );
}

/** Of two shares, each follows the other. A change of their number shares evenly. */
function Variants({ step: { lanes = [] }, isSaved, onChange }: Props): JSX.Element {
  const setShare = (lane: Lane, share: string): void => {
    const rest = lanes.length === 2 && Number(share) <= 100 ? String(100 - Number(share)) : undefined;
    onChange({ lanes: lanes.map((one) => ({ ...one, share: one === lane ? share : (rest ?? one.share) })) });
  };
  const setAll = (all: Lane[]): void =>
    onChange({ lanes: all.map((one, i) => ({ ...one, share: String(Math.ceil((100 - i) / all.length)) })) });
  const name = VARIANTS.find((free) => !lanes.some((lane) => lane.name === free)) ?? '';
  return (
    <>
      {lanes.map((lane) => (
        <div key={lane.name} class="row settings-pair">
          <Field label={t.share(lane.name)}>
            <NumberInput label={t.share(lane.name)} value={lane.share ?? ''} onChange={(to) => setShare(lane, to)} />
          </Field>
          {lanes.length > 2 && !isSaved && (
            <Button kind="quiet" icon={Trash2} label={t.removeVariant(lane.name)}
              onClick={() => setAll(lanes.filter((one) => one !== lane))} />
          )}
        </div>
      ))}
      {lanes.length < VARIANTS.length && (
        <div>
          <Button little icon={Plus} onClick={() => setAll([...lanes, { name, steps: [] }])}>{t.addVariant}</Button>
        </div>
      )}
      <p class="muted small">{t.winner}</p>
    </>
  );
}

const STARTS = { wait: '1d', skip_after: '3d', last_day: '30d', hours: DAYTIME, rate: '100/min', if: '' };

interface Props extends StepProps {
  /** It keeps its name and its variants. */
  isSaved: boolean;
  /** Absent: it cannot move that way. */
  onUp?: () => void;
  onDown?: () => void;
  onRemove: () => void;
}

export function StepPanel(props: RenderableProps<Props>): JSX.Element {
  const { step, names, isSaved, onChange, onUp, onDown, onRemove } = props;
  const [isOpen, setOpen] = useState(step.if !== undefined);
  const option = (key: keyof typeof STARTS, inputs: (input: Input) => ComponentChildren): JSX.Element => {
    const value = step[key];
    const set = (other?: string): void => onChange({ [key]: other });
    const isOn = value !== undefined;
    return (
      <div class="row">
        <Check label={t[key]} checked={isOn} onChange={() => set(isOn ? undefined : STARTS[key])} />
        {isOn && <div class="row">{inputs({ value, onChange: set })}</div>}
      </div>
    );
  };
  const condition = (key: 'if' | 'branch', label: string, empty: string): JSX.Element => (
    <Condition {...{ label, empty, names }} text={step[key] ?? ''} onChange={(to) => onChange({ [key]: to })} />
  );
  const tool = { kind: 'quiet', little: true } as const;
  const tools = (
    <>
      <Button {...tool} icon={ArrowUp} label={t.up} disabled={!onUp} onClick={onUp} />
      <Button {...tool} icon={ArrowDown} label={t.down} disabled={!onDown} onClick={onDown} />
      <Button {...tool} icon={Trash2} label={t.remove} onClick={onRemove} />
    </>
  );
  return (
    <Card title={t.title} actions={tools}>
      <div class="automations-step stack">
        <input aria-label={t.name} disabled={isSaved} value={step.name}
          onInput={(event) => onChange({ name: event.currentTarget.value })} />
        <div class="audiences-group automations-options">
          {option('wait', (input) => <Quantity label={t.waitAmount} among={['d', 'h', 'min']} {...input} />)}
          {step.wait?.endsWith('d') && <p class="muted small">{t.midnight}</p>}
        </div>
        {step.branch !== undefined && [<h3 key="">{t.question}</h3>, condition('branch', t.question, t.noQuestion)]}
        {step.lanes && step.branch === undefined && <Variants {...props} />}
        {!step.lanes && ((step.post ?? step.send) === undefined ? <Changes {...props} /> : <Message {...props} />)}
        <Gone {...props} steps={[{ ...step, copy: undefined }]} />
        {props.children}
        {!step.lanes && (
          <details class="settings-more" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
            <summary>{t.more}</summary>
            <div class="audiences-group automations-options">
              {option('hours', (input) => <Hours {...input} />)}
              <Weekdays {...props} />
              {option('skip_after', (input) => <Days label={t.lateDays} {...input} />)}
              {(step.last_day !== undefined || step.changes.some(({ kind }) => kind === 'add')) &&
                option('last_day', (input) => <Days label={t.validDays} {...input} />)}
              {option('rate', (input) => <Quantity label={t.rateAmount} among={['/s', '/min', '/h']} {...input} />)}
              {option('if', () => <span class="muted small">{t.others}</span>)}
              {step.if !== undefined && condition('if', t.if, t.all)}
            </div>
          </details>
        )}
      </div>
    </Card>
  );
}
