/** The rows of an import whose opening balance is withheld. */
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
  adjust: [
    'These people have a balance under another identity, or once shared an identity with somebody who had one. ' +
      'Unlink a wrong merge, and adjust the points that are due.',
    '这些客户的其他识别号已导入过余额，或曾与已导入过余额的客户共用识别号。如属误合并，请先拆分档案，再人工补上应得的积分。',
  ],
  rows: [(list: string) => `Rows: ${list}`, (list: string) => `行号：${list}`],
});

const rowsOf = ({ rows, first }: NonNullable<Summary['balances_withheld']>[string]): string =>
  t.rows(first.map(({ line }) => line).join(', ') + (rows > first.length ? ', …' : ''));

export function Balances({ summary }: { summary: Summary }): JSX.Element {
  return (
    <>
      {Object.entries(summary.balances_withheld ?? {}).map(([counter, one]) => (
        <Notice key={counter} tone="warn">
          {t.withheld(format.number(one.rows), `${fieldName(counter)} ${format.number(one.points)}`)} {rowsOf(one)}
          <div>{t.adjust}</div>
        </Notice>
      ))}
    </>
  );
}
