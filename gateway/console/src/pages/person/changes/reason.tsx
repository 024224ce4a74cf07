/** The reason and the ticket of a change, for the audit log. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { texts } from '../../../core/texts';
import { Choice, type Choices, Entry } from '../../../ui/fields';

const t = texts({
  reason: ['Reason', '原因'],
  choose: ['Choose a reason', '请选择原因'],
  audited: ['The audit log keeps it, with your account.', '原因和您的账号将记入审计日志。'],
  ticket: ['Ticket (optional)', '工单号（选填）'],
  ticketHint: ['Such as 20417 or CS-20417.', '例如 20417 或 CS-20417。'],
  recorded: [(ticket: string) => `It is recorded as ${ticket}.`, (ticket: string) => `将记录为 ${ticket}。`],
  cut: ['Only the last 10 digits are kept. ', '只保留后 10 位，'],
  badTicket: [
    'A phone number must not enter the audit log. Type letters and digits, or only the last 6 digits of a long ticket.',
    '电话号码不能记入审计日志。请只填字母和数字；工单号较长时，填后 6 位即可。',
  ],
});

export const reasons = texts({
  wrong_merge: ['Two people were merged by mistake', '两个人被误合并'],
  same_person: ['They are the same person', '确认是同一个人'],
  number_changed_hands: ['The number has a new owner', '号码已换人（二次放号）'],
  new_number: ['The customer has a new number', '客户更换了号码'],
  customer_request: ['The customer asked for it', '客户本人要求'],
  goodwill: ['Goodwill', '客户关怀'],
  missing_order: ['A missing order', '漏单补录'],
  correction: ['A correction', '更正错误'],
  redeem: ['A redemption', '积分兑换'],
  legal: ['A legal duty', '法律法规要求'],
  test_data: ['Test data', '测试数据'],
  other: ['Another reason', '其他原因'],
});

export type Reason = keyof typeof reasons;

const isTicket = (text: string): boolean => /^[A-Za-z][\w-]{0,23}$/.test(text) && text.replace(/\D/g, '').length <= 10;

/** The API refuses bare digits, which may be a phone. These are too few for a mobile, or begin with a date. */
const PLAIN_NUMBER = /^(\d{1,9}|20[23]\d[01]\d[0-3]\d{1,9})$/;

interface Asked {
  fields?: JSX.Element;
  values?: { reason: string; ticket?: string };
  isReady: boolean;
}

/** Without reasons to offer, nothing is asked. */
export function useReason(offered: Reason[]): Asked {
  const [chosen, setReason] = useState('');
  const reason: string = offered.find((word) => word === chosen) ?? '';
  const [typed, setTyped] = useState('');
  const text = typed.normalize('NFKC').trim().replace(/^#/, '');
  const ticket = PLAIN_NUMBER.test(text) ? `T-${text.slice(-10)}` : text || undefined;
  const isBadTicket = ticket !== undefined && !isTicket(ticket);
  const kept = ticket && ticket !== text && (ticket.endsWith(text) ? '' : t.cut) + t.recorded(ticket);
  const hint = isBadTicket ? t.badTicket : kept || t.ticketHint;
  if (offered.length === 0) return { isReady: true };
  const choices: Choices = [['', t.choose], ...offered.map((word): Choices[number] => [word, reasons[word]])];
  const fields = (
    <div class="person-pair">
      <Choice label={t.reason} hint={t.audited} choices={choices} value={reason} onChange={setReason} />
      <Entry label={t.ticket} hint={hint} aria-invalid={isBadTicket} value={typed} onChange={setTyped} />
    </div>
  );
  return { fields, values: { reason, ticket }, isReady: reason !== '' && !isBadTicket };
}
