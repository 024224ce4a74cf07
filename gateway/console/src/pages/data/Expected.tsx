/** The total that a user states for a file, and how the file compares (docs/reference/expected-totals.md). */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { sentences, texts } from '../../core/texts';
import { Field } from '../../ui/controls';
import { Notice } from '../../ui/states';
import type { Findings } from './routes';

const t = texts({
  label: ['Expected total', '预期总金额'],
  hint: [
    'Optional, for orders: the total of your shop’s own report, after refunds. A file that differs does not come in.',
    '选填，适用于订单：店铺后台报表中扣除退款后的总金额。文件与之不符时不会导入。',
  ],
  unchecked: [
    'The total is not checked against a figure from outside the file.',
    '总金额未与文件之外的数字核对。',
  ],
  matches: [(n: string) => `The file gives the expected total of ${n}.`, (n: string) => `文件总金额与预期一致：${n}。`],
  differs: [
    (found: string, stated: string) => `The file gives ${found}, and you expect ${stated}.`,
    (found: string, stated: string) => `文件总金额为 ${found}，而预期为 ${stated}。`,
  ],
  cause: [
    (name: string) => `The difference is the sum of “${name}”.`,
    (name: string) => `差额恰好等于“${name}”的合计。`,
  ],
  nobodys: [
    (n: string) => `The file’s total includes ${n} without a buyer, which does not come in.`,
    (n: string) => `文件总金额中有 ${n} 没有买家，不会导入。`,
  ],
  old: [
    (days: string, n: string, money: string) => `Orders older than ${days} days: ${n}, worth ${money}.`,
    (days: string, n: string, money: string) => `有 ${n} 笔订单早于 ${days} 天前，金额 ${money}。`,
  ],
  spends: [
    (name: string, spent: string, n: string) =>
      `“${name}” takes ${spent} from the members’ balances. Orders or rows that spend: ${n}. ` +
      'If the balances are without them already, skip that column.',
    (name: string, spent: string, n: string) =>
      `“${name}”共从会员余额中扣除 ${spent}，涉及 ${n} 笔。如果余额中已扣除这部分，请跳过该列。`,
  ],
  remedy: [
    'Sales reports leave them out. To include them, have an admin keep orders for longer, before the import.',
    '销售报表不包含这些订单。如需包含，请在导入前让管理员延长订单的保留天数。',
  ],
});

/** Empty: none is stated. A Chinese keyboard may type full-width signs. */
export const amountOf = (typed: string): string => typed.normalize('NFKC').replace('。', '.').replace(/[\s¥元]/g, '');

/** Before a file is chosen, so that nobody copies the file's own total. */
export function ExpectedQuestion({ value, onInput }: { value: string; onInput: (typed: string) => void }): JSX.Element {
  return (
    <div class="card data-expected">
      <Field label={t.label} hint={t.hint}>
        <input inputMode="decimal" value={value} onInput={(event) => onInput(event.currentTarget.value)} />
      </Field>
    </div>
  );
}

/** A change uploads the file again, so it waits for Enter or for the focus to leave. */
export function ExpectedField({ value, onChange }: { value: string; onChange: (amount: string) => void }): JSX.Element {
  const [typed, setTyped] = useState(value);
  const commit = (text: string): void => {
    if (amountOf(text) !== value) onChange(amountOf(text));
  };
  return (
    <Field label={t.label}>
      <input
        inputMode="decimal"
        size={12}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
        onBlur={(event) => commit(event.currentTarget.value)}
        onKeyDown={(event) => event.key === 'Enter' && commit(event.currentTarget.value)}
      />
    </Field>
  );
}

export function ExpectedNotes({ found, nameOf }: { found: Findings; nameOf: (code: string) => string }): JSX.Element {
  const { expected, old, spends = [], totals } = found;
  const verdicts = expected && [
    expected.matches
      ? t.matches(format.number(expected.amount))
      : t.differs(format.number(expected.found_amount), format.number(expected.amount)),
    ...[...expected.columns, ...expected.outcomes.map(nameOf)].map((name) => t.cause(name)),
    expected.without_buyer === 0 ? '' : t.nobodys(format.number(expected.without_buyer)),
  ];
  return (
    <>
      {verdicts && <Notice tone={expected.matches ? 'good' : 'bad'}>{sentences(...verdicts)}</Notice>}
      {!expected && totals.has_money && <p class="muted small">{t.unchecked}</p>}
      {spends.map(({ column, spent, events }) => (
        <Notice key={column} tone="warn">
          {t.spends(column, format.number(spent), format.number(events))}
        </Notice>
      ))}
      {old && (
        <Notice tone="warn">
          {sentences(
            t.old(format.number(old.keep_days), format.number(old.orders), format.number(old.money)),
            t.remedy,
          )}
        </Notice>
      )}
    </>
  );
}
