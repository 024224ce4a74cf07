/** The inputs for the action of a step: its changes of the member, or its message. */
import { Plus, X } from 'lucide-preact';
import type { JSX } from 'preact';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { consentName, menuName } from '../../core/words';
import { type Names, traitOf } from '../../editor/names';
import { Button, Field } from '../../ui/controls';
import { DateInput, NumberInput, optionsOf, Select } from '../audiences/inputs';
import { Picker } from '../audiences/Picker';
import type { Webhook } from './answers';
import { type Change, CHANGES, type StepDraft } from './draft';
import { quantityText } from './parts';
import { countersOf, pointsOf, postingOf } from './templates';

const t = texts({
  change: ['Change', '操作'],
  add: ['Give points or coupons', '发放积分或优惠券'],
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
  webhook: ['Send by', '发送通道'],
  consent: ['Required consent', '所需授权'],
  noConsent: ['None', '不要求'],
  outside: ['Your messaging service chooses the text by the step’s name.', '消息文案由您的消息服务按步骤名称选择。'],
  always: [(name: string) => `It always requires ${name}.`, (name: string) => `该通道始终要求授权：${name}。`],
  cap: [
    (posts: number, time: string) => `A member gets at most ${posts} in ${time}, from all automations together.`,
    (posts: number, time: string) => `所有自动化合计，每位会员 ${time}内最多收到 ${posts} 条。`,
  ],
});

export interface StepProps {
  step: StepDraft;
  names: Names;
  webhooks: Webhook[];
  onChange: (part: Partial<StepDraft>) => void;
}

export const newChange = (kind: Change['kind'], schema: Schema): Change =>
  kind === 'add' ? { kind, name: pointsOf(schema) ?? '', value: '100' } : { kind, name: '', value: '' };

function ChangeInputs(props: { change: Change; names: Names; onChange: (change: Change) => void }): JSX.Element {
  const { change, names, onChange } = props;
  const setName = (name: string): void => onChange({ ...change, name });
  if (change.kind === 'tag' || change.kind === 'untag') {
    return <Picker label={t.tagName} choices={{ by: 'tags' }} value={change.name} onInput={setName} />;
  }
  const traits = names.schema.traits.filter(({ type }) => (type === 'counter') === (change.kind === 'add'));
  const options = traits.map(({ name }): [string, string] => [name, menuName(name)]);
  const trait = traitOf(names, change.name);
  const input = { label: t.value, value: change.value, onChange: (value: string) => onChange({ ...change, value }) };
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
  const kinds = CHANGES.filter((kind) => kind !== 'add' || countersOf(names.schema).length > 0);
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
              options={kinds.map((kind) => [kind, t[kind]])}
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

export function Message({ step, names: { schema }, webhooks, onChange }: StepProps): JSX.Element {
  const { consent, cap } = webhooks.find(({ name }) => name === step.post) ?? {};
  const consents = (schema.consents ?? []).map((name): [string, string] => [name, consentName(name)]);
  const hints = [t.outside, consent && t.always(consentName(consent)), cap && t.cap(cap.posts, quantityText(cap.per))];
  return (
    <div class="stack tight">
      <div class="row">
        <Field label={t.webhook}>
          <Select
            label={t.webhook}
            value={step.post ?? ''}
            options={optionsOf(webhooks.map(({ name }) => name))}
            onChange={(name) => onChange({ post: name, consent: postingOf(schema, { name }).consent ?? step.consent })}
          />
        </Field>
        {consents.length > 0 && (
          <Field label={t.consent}>
            <Select
              label={t.consent}
              value={step.consent ?? ''}
              options={[['', t.noConsent], ...consents]}
              onChange={(name) => onChange({ consent: name || undefined })}
            />
          </Field>
        )}
      </div>
      <p class="muted small">{hints.filter(Boolean).join(' ')}</p>
    </div>
  );
}
