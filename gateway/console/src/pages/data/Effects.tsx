/** What an import has changed, as the cluster tells it (docs/reference/effects.md). */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Notice } from '../../ui/states';
import { List } from './Findings';
import type { Summary } from './routes';

const t = texts({
  title: ['Changes to orders', '订单变动'],
  orders: ['Orders', '订单'],
  rows: ['Count', '笔数'],
  before: ['Amount before', '导入前金额'],
  after: ['Amount now', '导入后金额'],
  new: ['New', '新增'],
  changed: ['With another amount', '金额有变化'],
  cancelled: ['Cancelled or wholly refunded', '已取消或全额退款'],
  rest: [
    (n: string) => `The other ${n} imported changed no amount: such orders came cancelled, refunded or unchanged.`,
    (n: string) => `其余已导入的 ${n} 笔没有带来金额变动，例如导入时已取消、已全额退款，或与原有订单金额相同。`,
  ],
  merges: [
    (n: string) =>
      `Merges of two people into one: ${n}. ` +
      'If they are different people, a column of identities is wrong: undo the import.',
    (n: string) => `本次导入发生了 ${n} 次客户合并（两人合为一人）。如果他们并非同一人，说明识别号列有误，请撤销导入。`,
  ],
  moved: [
    (n: string) => `Orders that got another time: ${n}. Two shops may number their orders alike.`,
    (n: string) => `${n} 笔订单的时间被改变，可能有两家店铺使用了相同的订单号。`,
  ],
  differs: [
    (n: string) =>
      `Orders that differ from the stored one, which stays: ${n}. ` +
      'If the file is right, import it as a correction, under “More settings”.',
    (n: string) => `${n} 笔订单与已有订单不一致，已有订单保持不变。如果文件是正确的，请在“更多设置”中选择更正后再导入。`,
  ],
  overruled: [
    (n: string, trait: string) => `Rows whose “${trait}” lost to a value of a better source or a later time: ${n}.`,
    (n: string, trait: string) => `${n} 行的“${trait}”未生效，因为已有来源优先级更高或时间更新的值。`,
  ],
  optOuts: [
    (n: string) => `Opt-outs taken from rows that were refused or left out: ${n}.`,
    (n: string) => `有 ${n} 行被拒绝或未导入，但其中的退订已生效。`,
  ],
  lines: [(list: string) => `In the rows ${list}`, (list: string) => `行号：${list}`],
  unknown: ['The cluster did not tell what these rows have changed.', '集群未返回这些行造成的变动。'],
  untold: [
    (n: string) => `Rows whose changes the cluster did not tell: ${n}.`,
    (n: string) => `有 ${n} 行造成的变动未知。`,
  ],
});

/** By kind (docs/reference/doubts.md). */
const doubtTexts: Record<string, (n: string, points: string) => string> = texts({
  bad_coupon: [
    (n: string) => `Orders that counted with a coupon that was used, expired or not valid: ${n}.`,
    (n: string) => `${n} 笔订单已计入，但所用的优惠券已使用、已过期或不可用。`,
  ],
  better_level: [
    (n: string) =>
      `Rows whose person keeps a better level that this source gave to another of her identities: ${n}. ` +
      'If it should end, end the grant on her page.',
    (n: string) => `${n} 行的客户仍保有该来源给其另一个身份的更好等级。如需终止，请在客户页面操作。`,
  ],
  debts: [
    (n: string, points: string) =>
      `Rows that spent or refunded more than the person had: ${n}, by ${points} points.`,
    (n: string, points: string) => `${n} 行使用或因退款扣回的积分超过了客户的余额，共欠 ${points} 分。`,
  ],
  late: [
    (n: string) => `Orders, levels or traits that came late: ${n}. Their bonus or guide may be wrong.`,
    (n: string) => `${n} 条订单、等级或属性未按时间顺序导入，积分和导购归属以订单导入时的会员资料为准。`,
  ],
  unmatched: [
    (n: string) => `Refunds of an order or a line that the person does not have: ${n}. They count once it arrives.`,
    (n: string) => `${n} 笔退款对应的订单或商品不在该客户名下，导入后才会生效。`,
  ],
});

interface Tally {
  rows: number;
  first: { line: number; key?: string }[];
}

function Warning({ of: { rows, first }, say }: { of: Tally; say: (n: string) => string }): JSX.Element | null {
  const lines = first.map(({ line, key }) => (key ? `${line} (${key})` : line));
  if (!rows) return null;
  return (
    <Notice tone="warn">
      <div>{say(format.number(rows))}</div>
      <div class="muted small">{t.lines([...lines, ...(rows > first.length ? ['…'] : [])].join(', '))}</div>
    </Notice>
  );
}

export function Merges({ effects }: { effects: Summary['effects'] }): JSX.Element | null {
  if (!effects) return null;
  return <Warning of={effects.people.merging} say={() => t.merges(format.number(effects.people.merges))} />;
}

export function Doubts({ summary: { doubts, opt_outs } }: { summary: Summary }): JSX.Element {
  return (
    <>
      {Object.entries(doubts ?? {}).map(([kind, tally]) => (
        <Warning
          key={kind}
          of={tally}
          say={(n) => doubtTexts[kind]?.(n, format.number(tally.points ?? 0)) ?? `${kind}: ${n}`}
        />
      ))}
      {opt_outs !== undefined && <Notice tone="plain">{t.optOuts(format.number(opt_outs))}</Notice>}
    </>
  );
}

export function Effects({ summary: { effects, accepted } }: { summary: Summary }): JSX.Element {
  if (!effects) return <Notice tone="plain">{t.unknown}</Notice>;
  const { orders, overruled, untold } = effects;
  const kinds = (['new', 'changed', 'cancelled'] as const).filter((kind) => orders[kind].rows > 0);
  const rest = kinds.reduce((n, kind) => n - orders[kind].rows, accepted - untold);
  return (
    <>
      <Warning of={orders.moved} say={t.moved} />
      <Warning of={orders.differs} say={t.differs} />
      {Object.entries(overruled).map(([trait, tally]) => (
        <Warning key={trait} of={tally} say={(n) => t.overruled(n, fieldName(trait))} />
      ))}
      {untold > 0 && <Notice tone="plain">{t.untold(format.number(untold))}</Notice>}
      <List
        title={t.title}
        foot={rest > 0 ? t.rest(format.number(rest)) : undefined}
        rows={kinds}
        columns={[
          { title: t.orders, cell: (kind) => t[kind] },
          { title: t.rows, number: true, cell: (kind) => format.number(orders[kind].rows) },
          { title: t.before, number: true, cell: (kind) => format.number(orders[kind].before) },
          { title: t.after, number: true, cell: (kind) => format.number(orders[kind].after) },
        ]}
      />
    </>
  );
}
