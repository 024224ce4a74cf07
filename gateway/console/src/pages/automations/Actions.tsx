/** The inputs for the action of a step: its changes of the member, or its message. */
import { Pencil, Plus, Send, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { canBeGiven, useKinds } from '../../core/kinds';
import { href } from '../../core/route';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { sentences, texts } from '../../core/texts';
import { consentName, menuName, valueName } from '../../core/words';
import { type Names, traitOf } from '../../editor/names';
import { Button, Field } from '../../ui/controls';
import { Facts } from '../../ui/data';
import { Check, type Choices } from '../../ui/fields';
import { LengthInputs } from '../../ui/gifts';
import { Failure, Notice } from '../../ui/states';
import { DateInput, NumberInput, Select } from '../audiences/inputs';
import { Picker } from '../audiences/Picker';
import { mayDefineForAll, type Messaging, type Template } from '../messages/answers';
import { ChannelDialog, channelWords, Risks } from '../messages/ChannelDialog';
import { namedGifts, Phone } from '../messages/Phone';
import { TemplateDialog, templateWords } from '../messages/TemplateDialog';
import type { Webhook } from './answers';
import { amountFor, type Change, CHANGES, type StepDraft, withName } from './draft';
import { Guards, webhookOf } from './Guards';
import { quantityText } from './parts';
import { countersOf, pointsOf, postingOf } from './templates';
import { TestDialog } from './TestMessage';
import type { Gift } from './tree';

const t = texts({
  change: ['Change', '操作'],
  add: ['Give points', '发放积分'],
  addOld: ['Give points or coupons', '发放积分或优惠券'],
  coupon: ['Give a coupon', '发放优惠券'],
  level: ['Give a level', '赠送等级'],
  card: ['Give a card', '赠送会员卡'],
  gift: ['Gift', '发放内容'],
  noKinds: ['First make a coupon', '请先新建优惠券'],
  tag: ['Add a tag', '添加标签'],
  untag: ['Remove a tag', '移除标签'],
  set: ['Set a trait', '设置属性'],
  unset: ['Clear a trait', '清空属性'],
  tagName: ['Tag', '标签'],
  trait: ['Trait', '属性'],
  amount: ['Amount', '数量'],
  value: ['New value', '新的值'],
  more: ['Add a change', '添加操作'],
  remove: ['Remove the change', '删除操作'],
  webhook: ['Send by', '发送方式'],
  byTemplate: ['A template', '使用消息模板'],
  send: ['Template', '消息模板'],
  edit: ['Edit the template', '编辑模板'],
  noChannel: ['Messages need a channel, which an admin adds.', '发送消息需要先由管理员开通通道。'],
  noTemplate: ['Head office has made no template for shops yet.', '总部还没有提供门店可用的模板。'],
  hours: [(hours: string) => `The channel sends at ${hours}.`, (hours: string) => `该通道在 ${hours} 发送，其他时间会等待。`],
  consent: ['Required consent', '所需授权'],
  noConsent: ['None', '不要求'],
  service: ['A service notice, such as of an order; it is no marketing', '服务通知（如订单通知），不含营销内容'],
  outside: ['Your messaging service chooses the text by the step’s name.', '消息文案由您的消息服务按步骤名称选择。'],
  stored: ['The template and the values stay as they are saved.', '模板编号和变量保持不变。'],
  template: ['Template ID', '模板编号'],
  test: ['Send a test…', '发送测试…'],
  always: [(name: string) => `It always requires ${name}.`, (name: string) => `该通道始终要求授权：${name}。`],
  cap: [
    (posts: number, time: string) => `A member gets at most ${posts} in ${time}, from all campaigns and automations.`,
    (posts: number, time: string) => `所有活动和自动化合计，每位会员 ${time}内最多收到 ${posts} 条。`,
  ],
});

export interface StepProps extends Messaging {
  step: StepDraft;
  names: Names;
  webhooks: Webhook[];
  /** Of `giftsBefore`. */
  gifts: (Gift | undefined)[];
  /** Only `order` matters here. */
  once?: string;
  /** The schema, a channel or a template has changed. */
  onSchema: () => void;
  onChange: (part: Partial<StepDraft>) => void;
}

export function newChange(kind: Change['kind'], schema: Schema): Change {
  const name = pointsOf(schema) ?? '';
  if (kind === 'level' || kind === 'card') return { kind, name: '', value: '', grant: { days: 30 } };
  return kind === 'add' ? { kind, name, value: amountFor(schema, name) } : { kind, name: '', value: '' };
}

const grantsOf = ({ levels, level_rules }: Schema, kind: string): string[] =>
  kind === 'card' ? (level_rules?.cards ?? []) : levels.map(({ name }) => name);

function KindMenu({ value, onChange }: { value: string; onChange: (name: string) => void }): JSX.Element {
  const { data, error } = useKinds();
  const kinds = data?.filter((kind) => canBeGiven(kind) || kind.name === value);
  const options = kinds?.map(({ name, definition }): [string, string] => [name, definition.title]) ?? [];
  return (
    <>
      <Select label={t.gift} {...{ value, options, onChange }} />
      {kinds?.length === 0 && <a href={href('coupons')}>{t.noKinds}</a>}
      {error && <Failure error={error} />}
    </>
  );
}

function ChangeInputs(props: { change: Change; names: Names; onChange: (change: Change) => void }): JSX.Element {
  const { change, names, onChange } = props;
  const setName = (name: string): void => onChange(withName(change, name, names.schema));
  if (change.kind === 'tag' || change.kind === 'untag') {
    return <Picker label={t.tagName} choices={{ by: 'tags' }} value={change.name} onInput={setName} />;
  }
  if (change.kind === 'coupon') return <KindMenu value={change.name} onChange={setName} />;
  if (change.kind === 'level' || change.kind === 'card') {
    const all = grantsOf(names.schema, change.kind).map((one): [string, string] => [one, valueName(change.kind, one)]);
    return (
      <>
        <Select label={t.gift} value={change.name} options={all} onChange={setName} />
        <LengthInputs grant={change.grant ?? {}} onChange={(grant) => onChange({ ...change, grant })} />
      </>
    );
  }
  const traits = names.schema.traits.filter(({ type }) => (type === 'counter') === (change.kind === 'add'));
  const options = traits.map(({ name }): [string, string] => [name, menuName(name)]);
  const trait = traitOf(names, change.name);
  const setValue = (value: string): void => onChange({ ...change, value, isTyped: true });
  const input = { label: t.value, value: change.value, onChange: setValue };
  return (
    <>
      <Select label={t.trait} value={change.name} options={options} onChange={setName} />
      {change.kind === 'add' && <NumberInput {...input} label={t.amount} />}
      {change.kind === 'set' && trait?.type === 'date' && <DateInput {...input} />}
      {change.kind === 'set' && trait?.type !== 'date' && (
        <Picker label={t.value} choices={trait?.listing} value={change.value} onInput={input.onChange} />
      )}
    </>
  );
}

export function Changes({ step: { changes }, names, onChange }: StepProps): JSX.Element {
  const { schema } = names;
  const offers = { add: countersOf(schema), level: grantsOf(schema, 'level'), card: grantsOf(schema, 'card') };
  const kinds = CHANGES.filter((kind) => (offers as Record<string, string[]>)[kind]?.length !== 0);
  const add = schema.traits.some(({ coupon }) => coupon) ? t.addOld : t.add;
  const replace = (i: number, ...others: Change[]): void =>
    onChange({ changes: [...changes.slice(0, i), ...others, ...changes.slice(i + 1)] });
  return (
    <div class="audiences-group">
      {changes.map((change, i) => (
        <div key={i} class="audiences-row">
          <div class="audiences-inputs">
            <Select
              label={t.change}
              value={change.kind}
              options={kinds.map((kind) => [kind, kind === 'add' ? add : t[kind]])}
              onChange={(kind) => replace(i, newChange(kind, names.schema))}
            />
            <ChangeInputs change={change} names={names} onChange={(other) => replace(i, other)} />
          </div>
          <Button kind="quiet" little icon={X} label={t.remove} onClick={() => replace(i)} />
        </div>
      ))}
      <div>
        <Button kind="quiet" little icon={Plus} onClick={() => replace(changes.length, newChange('tag', names.schema))}>
          {t.more}
        </Button>
      </div>
    </div>
  );
}

const menu = (label: string, value: string | undefined, options: Choices, set: (to: string) => void): JSX.Element => (
  <Field label={label}>
    <Select label={label} value={value ?? ''} options={options} onChange={set} />
  </Field>
);

type HintsProps = Pick<StepProps, 'step' | 'once'> & { webhook: Webhook; first: string; named?: Gift[] };

function Hints({ step, named = [], once, webhook: { consent, cap, provider }, first }: HintsProps): JSX.Element {
  const [isTesting, setTesting] = useState(false);
  const hints = [first, consent && t.always(consentName(consent)), cap && t.cap(cap.posts, quantityText(cap.per))];
  return (
    <>
      <p class="muted small">{sentences(...hints)}</p>
      {mayDefineForAll() && provider !== 'trial' && (
        <div><Button little icon={Send} onClick={() => setTesting(true)}>{t.test}</Button></div>
      )}
      {isTesting && <TestDialog {...{ step, once }} gifts={named} onClose={() => setTesting(false)} />}
    </>
  );
}

/** A step with `post`. Its `template` and `params` are only shown. */
function Post({ step, names: { schema }, webhooks, onSchema, onChange }: StepProps): JSX.Element {
  const stored = Object.entries({ ...(step.template && { [t.template]: step.template }), ...step.params });
  const demand = (name: string): void => onChange({ consent: name || undefined });
  const consents = (schema.consents ?? []).map((name): [string, string] => [name, consentName(name)]);
  return (
    <>
      {consents.length > 0 && menu(t.consent, step.consent, [['', t.noConsent], ...consents], demand)}
      <Check label={t.service} checked={step.service ?? false}
        onChange={(is) => onChange({ service: is || undefined })} />
      {stored.length > 0 && <Facts facts={stored} />}
      <Guards {...{ step, schema, webhooks, onSchema }} onConsent={demand} />
      <Hints step={step} webhook={webhookOf(webhooks, step.post)} first={stored.length > 0 ? t.stored : t.outside} />
    </>
  );
}

/** A channel and a template can be made here, so that the draft need not be left. */
function Templated(props: StepProps): JSX.Element {
  const { step, names: { schema }, channels, templates, gifts, onSchema, onChange } = props;
  const [open, setOpen] = useState<{ entry?: Template } | 'trial' | 'real'>();
  const entry = templates.find(({ name }) => name === step.send);
  const channel = channels.find(({ name }) => name === entry?.definition.channel);
  const hours = t.hours(channel?.hours.replace('..', '–') ?? '');
  const about = channel?.provider === 'trial' ? sentences(channelWords.trial, hours) : hours;
  const named = entry && namedGifts(entry.definition, gifts);
  const choose = (send: string): void => onChange({ send });
  const close = (): void => {
    setOpen(undefined);
    onSchema();
  };
  if (channels.length === 0) {
    return (
      <Notice tone="accent">
        <div class="stack tight">
          <p>{t.noChannel}</p>
          {may('manage') && (
            <div class="row">
              <Button little onClick={() => setOpen('trial')}>{channelWords.addTrial}</Button>
              <Button little onClick={() => setOpen('real')}>{channelWords.add}</Button>
            </div>
          )}
        </div>
        {open && <ChannelDialog isTrial={open === 'trial'} {...{ schema, onSchema }} onClose={close} />}
      </Notice>
    );
  }
  return (
    <>
      {templates.length > 0 && menu(t.send, step.send, templates.map(({ name }) => [name, name]), choose)}
      {mayDefineForAll() ? (
        <div class="row">
          <Button little icon={Plus} onClick={() => setOpen({})}>{templateWords.add}</Button>
          {entry && <Button little icon={Pencil} onClick={() => setOpen({ entry })}>{t.edit}</Button>}
        </div>
      ) : (
        templates.length === 0 && <p class="muted">{t.noTemplate}</p>
      )}
      {entry && <Phone definition={entry.definition} {...{ channels, gifts }} />}
      {channel && !entry?.definition.service && <Risks channels={[channel]} {...{ schema, onSchema }} />}
      {channel && <Hints {...props} webhook={channel} first={about} named={named} />}
      {typeof open === 'object' && <TemplateDialog {...props} entry={open.entry} onSaved={choose} onClose={close} />}
    </>
  );
}

export function Message(props: StepProps): JSX.Element {
  const { step, names: { schema }, webhooks, onChange } = props;
  const choose = (post: string): void => {
    const usual = postingOf(schema, { ...webhookOf(webhooks, post), consent: undefined });
    const hours = step.send === undefined ? step.hours : (step.hours ?? usual.hours);
    const to = post ? { post, consent: usual.consent ?? step.consent, hours } : { send: '', consent: undefined };
    onChange({ post: undefined, send: undefined, ...to });
  };
  const others: Choices = webhooks.flatMap(({ name, provider }) =>
    (provider && name !== step.post ? [] : [[name, name]]));
  return (
    <div class="stack tight">
      {others.length > 0 && menu(t.webhook, step.post, [['', t.byTemplate], ...others], choose)}
      {step.send === undefined ? <Post {...props} /> : <Templated {...props} />}
    </div>
  );
}
