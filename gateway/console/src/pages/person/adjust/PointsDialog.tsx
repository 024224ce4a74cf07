/** Gives or takes an amount of a counter, within the day's allowance. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../../core/format';
import { useLoad } from '../../../core/load';
import type { Schema } from '../../../core/schema';
import { may, session } from '../../../core/session';
import { texts } from '../../../core/texts';
import { fieldName } from '../../../core/words';
import { Field, Tabs } from '../../../ui/controls';
import { Notice } from '../../../ui/states';
import { Left, useAllowances } from '../Allowances';
import { readStatement } from '../reads';
import { AdjustDialog, type AdjustProps } from './AdjustDialog';

const t = texts({
  title: [(counter: string) => `Adjust: ${counter}`, (counter: string) => `调整${counter}`],
  counter: ['Counter', '调整项目'],
  direction: ['Direction', '调整方式'],
  give: ['Give', '增加'],
  take: ['Take', '扣减'],
  amount: ['Amount', '数量'],
  both: ['Giving and taking both use your allowance.', '增加和扣减都会占用额度。'],
  balance: ['Balance', '余额'],
  pending: [(days: number) => ` (in ${days} days)`, (days: number) => `（${days} 天后生效）`],
  beyond: [' (pending points are taken first)', '（先扣减待生效的部分）'],
  short: [(most: string) => `At most ${most} can be taken.`, (most: string) => `余额不足，最多可扣减 ${most}。`],
  over: [
    (left: string) => `You have only ${left} left today. Ask an admin to raise your allowance.`,
    (left: string) => `超出今日额度：今天还可调整 ${left}。如需更多，请联系管理员调高额度。`,
  ],
  none: [
    'Your account has no daily allowance for this. An admin can give it one under Settings.',
    '您的账号没有此项的每日额度，无法调整。请管理员在“设置”中为账号添加额度。',
  ],
});

interface PointsProps extends AdjustProps {
  counters: string[];
  schema?: Schema;
  balances?: Record<string, number>;
}

export function PointsDialog(props: PointsProps): JSX.Element {
  const { counters, balances } = props;
  const allowances = useAllowances();
  const [counter, setCounter] = useState(counters.find((name) => session.value?.daily?.[name]) ?? counters[0] ?? '');
  const [way, setWay] = useState<'give' | 'take'>('give');
  const [typed, setTyped] = useState('');
  const amount = Math.max(0, Number(typed));
  const delta = way === 'give' ? amount : -amount;
  const balance = balances?.[counter] ?? 0;
  const { pending_days: days, min } = props.schema?.traits.find(({ name }) => name === counter) ?? {};
  const statement = useLoad(days && may('statement') ? (signal) => readStatement(props.oneId, signal) : null, []);
  const most = Math.max(0, balance + (statement.data?.counters[counter]?.pending ?? 0));
  const isShort = min !== undefined && -delta > most && (!days || statement.data !== undefined);
  const waits = delta > 0 && days;
  const takesPending = Boolean(days) && delta < 0 && balance + delta < 0;
  const allowance = allowances.data?.find(({ name }) => name === counter);
  const isOver = allowances.data !== undefined && amount > (allowance?.left ?? 0);
  return (
    <AdjustDialog
      {...props}
      title={t.title(fieldName(counter))}
      confirm={`${t[way]} ${format.number(amount)} ${fieldName(counter)}`}
      reasons={['goodwill', 'missing_order', 'correction', 'customer_request', 'other']}
      change={amount > 0 && !isOver && !isShort ? { counters: { [counter]: delta } } : null}
      isGift
      onRefused={allowances.reload}
    >
      <div class="row">
        <Tabs label={t.direction} tabs={[['give', t.give], ['take', t.take]]} value={way} onChange={setWay} />
        {counters.length > 1 && (
          <Tabs label={t.counter} tabs={counters.map((c) => [c, fieldName(c)])} value={counter} onChange={setCounter} />
        )}
      </div>
      <div class="stack tight">
        <Field label={t.amount} hint={t.both} fault={isShort ? t.short(format.number(most)) : undefined}>
          <input autofocus type="number" min={0} onInput={(event) => setTyped(event.currentTarget.value)} />
        </Field>
        <p>
          {t.balance} {format.number(balance)}
          {takesPending && !isShort && t.beyond}
          {amount > 0 && !takesPending && !isShort && <strong> → {format.number(balance + delta)}</strong>}
          {waits && t.pending(waits)}
        </p>
        {allowance && <Left of={[allowance]} />}
        {allowance && isOver && <Notice tone="warn">{t.over(format.number(allowance.left))}</Notice>}
        {allowances.data && !allowance && <Notice tone="warn">{t.none}</Notice>}
      </div>
    </AdjustDialog>
  );
}
