/** Gives a customer a new phone number, whoever has it now. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../../../core/api';
import { useSettled } from '../../../core/load';
import { FieldError } from '../../../core/saving';
import { texts } from '../../../core/texts';
import { Entry } from '../../../ui/fields';
import { Notice } from '../../../ui/states';
import type { Preview } from '../answers';
import { isMistypedMobile, phoneTexts } from '../identity';
import { ChangeDialog, type DialogProps, usePlan } from './ChangeDialog';
import { SideCard } from './SideCard';

const PAUSE_MS = 300;

const t = texts({
  title: ['Change the phone', '更换手机号'],
  confirm: ['Change it', '确认更换'],
  hint: [
    'Her consents, opt-outs and orders stay with her. The old number gets no more messages, but still finds her: ' +
      'free it under Identities if it has a new owner.',
    '授权、退订记录和订单均保持不变。旧号码不再接收消息，但仍能查到该客户；如已换人使用，请将其解绑。',
  ],
  phone: ['New phone number', '新手机号'],
  invalid: ['This number is not valid, or is blocked. Check it.', '号码无效或已被禁用，请核对。'],
  barred: [
    'She cannot get this number, perhaps because it was freed from her, or barred by an erase. Ask an admin.',
    '无法改为该号码：它可能曾与该客户解绑，或因删除而被永久拒收。请联系管理员。',
  ],
  free: ['Nobody has this number.', '该号码目前无人使用。'],
  hers: ['This number is hers already. It becomes the one that gets messages.', '该号码已属于这位客户，将改为接收消息的号码。'],
  held: [
    'Another profile has this number, so choose the reason with care. “They are the same person” links the two, ' +
      'with all cards, orders and opt-outs. “The number has a new owner” moves only the number.',
    '该号码属于另一份档案，请慎选原因：“确认是同一个人”将合并两份档案，含全部会员卡、订单和退订记录；“号码已换人”只转移号码。',
  ],
  first: ['This profile', '当前档案'],
  second: ['Has the number now', '号码当前的持有人'],
});

const isRefusedAs = (error: unknown, code: string): boolean => error instanceof ApiError && error.code === code;

export function PhoneDialog(props: DialogProps & { oneId: string; namespace: string }): JSX.Element {
  const [typed, setTyped] = useState('');
  const settled = useSettled(typed, PAUSE_MS);
  const phone = settled === typed ? typed.trim() : '';
  const isMistyped = isMistypedMobile(phone);
  const body = { key: props.oneId, to: `${props.namespace}:${phone}` };
  const plan = usePlan('current', phone && !isMistyped ? body : null);
  const isInvalid = isRefusedAs(plan.preview.error, 'invalid');
  const isShared = plan.preview.data?.second !== undefined && !plan.preview.data.same_person;
  const show = ({ first, second }: Preview): JSX.Element =>
    isShared && first && second ? (
      <>
        <Notice tone="warn">{t.held}</Notice>
        <div class="person-pair">
          <SideCard title={t.first} tone="accent" side={first} schema={props.schema} />
          <SideCard title={t.second} tone="good" side={second} schema={props.schema} />
        </div>
      </>
    ) : (
      <Notice tone="plain">{second ? t.hers : t.free}</Notice>
    );
  return (
    <ChangeDialog
      {...props}
      plan={isInvalid ? { ...plan, body: null } : plan}
      title={t.title}
      confirm={t.confirm}
      reasons={isShared ? ['same_person', 'number_changed_hands'] : undefined}
      reword={(error) => (isRefusedAs(error, 'conflict') ? new FieldError(t.phone, t.barred) : undefined)}
      show={show}
    >
      <p class="muted">{t.hint}</p>
      <Entry
        autofocus
        label={t.phone}
        fault={isMistyped ? phoneTexts.mistyped : isInvalid ? t.invalid : undefined}
        value={typed}
        onChange={setTyped}
      />
    </ChangeDialog>
  );
}
