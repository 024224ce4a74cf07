/** The rows of an import whose points may be missing or doubled beside an opening balance. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Notice } from '../../ui/states';
import type { Summary } from './routes';

const t = texts({
  withheld: [
    (n: string, sum: string) => `Balances that have never counted: ${n} (${sum}).`,
    (n: string, sum: string) => `从未计入的余额：${n} 笔（${sum}）。`,
  ],
  add: [
    'If the file lacks the points given here, go back to the columns, and choose to add its balances.',
    '如果文件中的余额不包含本系统发放的积分，请返回字段对应，选择累加后重新导入。',
  ],
  adjust: [
    'These people have too many messages to rule out an earlier opening. Read their statements, and adjust them.',
    '这些客户的消息过多，无法确定是否已计入期初余额。请核对积分明细后人工调整。',
  ],
  earned: [
    (n: string) => `Orders that earned points, but are older than the person’s opening balance: ${n}.`,
    (n: string) => `${n} 笔订单早于客户的期初余额，但仍获得了积分。`,
  ],
  twice: [
    'If the balance includes them, they count twice: undo the import, and let the earning rule begin later.',
    '如果期初余额已包含这些订单，积分会重复计算：请撤销导入，并推迟积分规则的开始日期。',
  ],
  rows: [(list: string) => `Rows: ${list}`, (list: string) => `行号：${list}`],
});

const rowsOf = ({ rows, first }: NonNullable<Summary['earned_before_opening']>): string =>
  t.rows(first.map(({ line }) => line).join(', ') + (rows > first.length ? ', …' : ''));

export function Balances({ summary, areAdded }: { summary: Summary; areAdded?: boolean }): JSX.Element {
  const early = summary.earned_before_opening;
  return (
    <>
      {Object.entries(summary.balances_withheld ?? {}).map(([counter, one]) => (
        <Notice key={counter} tone="warn">
          {t.withheld(format.number(one.rows), `${fieldName(counter)} ${format.number(one.points)}`)} {rowsOf(one)}
          <div>{areAdded ? t.adjust : t.add}</div>
        </Notice>
      ))}
      {early && (
        <Notice tone="warn">
          {t.earned(format.number(early.rows))} {rowsOf(early)}
          <div>{t.twice}</div>
        </Notice>
      )}
    </>
  );
}
