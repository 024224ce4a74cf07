/** Gives a customer a new phone number, whoever has it now. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../../../core/api';
import { useSettled } from '../../../core/load';
import { FieldError } from '../../../core/saving';
import { texts } from '../../../core/texts';
import { Check, Entry } from '../../../ui/fields';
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
    'Her consents, opt-outs and orders stay with her. The old number is freed, so its next owner is not taken for her.',
    '授权、退订记录和订单均保持不变。旧号码将被解绑，之后使用该号码的人不会被当作这位客户。',
  ],
  keeps: ['She still uses the old number: keep both', '旧号码仍是本人在用，两个都保留'],
  phone: ['New phone number', '新手机号'],
  invalid: ['This number is not valid, or is blocked. Check it.', '号码无效或已被禁用，请核对。'],
  barred: [
    'She cannot get this number: an erase may have barred it, or the two profiles cannot be linked. Ask an admin.',
    '无法改为该号码：它可能因删除而被永久拒收，或两份档案无法合并。请联系管理员。',
  ],
  free: ['Nobody has this number.', '该号码目前无人使用。'],
  hers: ['This number is hers already. It becomes the one that gets messages.', '该号码已属于这位客户，将改为接收消息的号码。'],
  held: [
    'Another profile has this number, so choose the reason with care. “They are the same person” links the two, ' +
      'with all cards, orders and opt-outs. “The number has a new owner” moves only the number.',
    '该号码属于另一份档案，请慎选原因：“确认是同一个人”将合并两份档案，含全部会员卡、订单和退订记录；“号码已换人”只转移号码。',
  ],
  only: [
    'That profile has no other identity. If you move the number away, it cannot be given back.',
    '该档案没有其他识别号，号码转移后将无法还给该档案。',
  ],
  first: ['This profile', '当前档案'],
  second: ['Has the number now', '号码当前的持有人'],
});

const isRefusedAs = (error: unknown, code: string): boolean => error instanceof ApiError && error.code === code;

export function PhoneDialog(props: DialogProps & { oneId: string; namespace: string }): JSX.Element {
  const [typed, setTyped] = useState('');
  const [keepsOld, setKeepsOld] = useState(false);
  const settled = useSettled(typed, PAUSE_MS);
  const phone = settled === typed ? typed.trim() : '';
  const isMistyped = isMistypedMobile(phone);
  const body = { key: props.oneId, to: `${props.namespace}:${phone}`, keep_old: keepsOld };
  const plan = usePlan('current', phone && !isMistyped ? body : null);
  const isInvalid = isRefusedAs(plan.preview.error, 'invalid');
  const isShared = plan.preview.data?.second !== undefined && !plan.preview.data.same_person;
  const show = ({ first, second }: Preview): JSX.Element =>
    isShared && first && second ? (
      <>
        <Notice tone="warn">{t.held}</Notice>
        {Object.values(second.identities ?? {}).flat().length === 1 && <Notice tone="warn">{t.only}</Notice>}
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
      <Check label={t.keeps} checked={keepsOld} onChange={setKeepsOld} />
    </ChangeDialog>
  );
}
