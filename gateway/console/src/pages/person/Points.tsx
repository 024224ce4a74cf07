/** The balance of a counter, its lots by their last day, and its statement. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { type Kind, readKinds } from '../../core/kinds';
import { useLoad } from '../../core/load';
import { isCoupon } from '../../core/schema';
import { textOf, texts } from '../../core/texts';
import { fieldName, valueName } from '../../core/words';
import { Tabs } from '../../ui/controls';
import { Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { campaignTitle } from '../campaigns/titles';
import type { CardProps } from './adjust/AdjustDialog';
import type { Account, Entry } from './answers';
import { reasons } from './changes/reason';
import { Some } from './parts';
import { readStatement } from './reads';
import { byText, signed } from './words';

const SOON_DAYS = 31;

const t = texts({
  points: ['Points', '积分'],
  counters: ['Counters', '计数器'],
  imported: ['Imported from a file', '文件导入'],
  redeemed: [(coupon: string) => `Redeemed: ${coupon}`, (coupon: string) => `兑换：${coupon}`],
  returned: [(coupon: string) => `Cancelled: ${coupon}`, (coupon: string) => `作废退回：${coupon}`],
  none: ['No points yet', '暂无积分'],
  balance: ['Balance', '余额'],
  until: [(day: string) => `until ${day}`, (day: string) => `${day} 到期`],
  debt: [(day: string) => `owed until ${day}`, (day: string) => `欠额，至 ${day}`],
  pending: ['pending', '待生效'],
  from: [(day: string) => `Pending, usable from ${day}`, (day: string) => `待生效，${day} 起可用`],
  lasting: ['never expire', '永久有效'],
  owed: ['owed', '欠额'],
  statement: ['Statement', '积分流水'],
  day: ['Day', '日期'],
  cause: ['For', '事由'],
  change: ['Change', '变动'],
  expired: ['Expired', '过期'],
  earned: ['Earned', '获得'],
  used: ['Deducted', '扣减'],
  carried: ['Carried forward', '更早记录的合计'],
  opening: ['Opening balance', '导入的原有余额'],
  inside: ['Earlier entries, which the opening balance includes', '此前的记录已包含在原有余额中'],
});

const REMARKED =
  /^(.*) \((corrected|refund|exchange|void|merged|taken back|written off|rated on arrival|rated again)\)$/;
const versions = texts({
  merged: ['Counts once after a merge', '客户合并后只计一次'],
  'taken back': ['Taken back after a refund', '退款后收回'],
  'written off': ['Already spent, so not taken back', '已使用，不再追回'],
  'rated on arrival': ['By the level and birthday known on arrival', '按订单写入时的等级和生日计算'],
  'rated again': ['Rated again after late data', '数据补齐后重新计算'],
  corrected: ['corrected', '改单'],
  refund: ['refund', '退款'],
  exchange: ['exchange', '换货'],
  void: ['cancelled', '取消'],
});

interface Row {
  entry?: Entry;
  amount: number;
  balance: number;
}

/** The newest first. */
function rowsOf({ carried, entries }: Account): Row[] {
  let balance = carried;
  const rows = entries.map((entry) => ({ entry, amount: entry.amount, balance: (balance += entry.amount) }));
  return [...rows.reverse(), ...(carried ? [{ amount: carried, balance: carried }] : [])];
}

const isClaim = ({ source }: Entry): boolean => source === 'redeem';

/** A step's entry has the key NAME/STEP/PERIOD. */
function keyText({ source }: Entry, key = ''): string {
  const [, name, step = '', period] = /^([^/]+)\/([^/]+)\/(.+)$/.exec(key) ?? [];
  if (source !== 'automation' || !name) return key;
  return [campaignTitle(name), valueName('step', step), period !== 'ever' && period].filter(Boolean).join(' · ');
}

function causeOf({ entry }: Row, kinds?: Kind[]): string {
  if (!entry) return t.carried;
  const reason = entry.reason && textOf(reasons, entry.reason);
  if (entry.pending) return [reason, t.from(entry.day)].filter(Boolean).join(' · ');
  if (reason) return reason;
  if (entry.expired) return t.expired;
  if (entry.message_id === 'opening-balance-includes earlier entries') return t.inside;
  if (entry.message_id?.startsWith('opening-balance-')) return t.opening;
  if (/^csv-[0-9a-f]{16}-\d+$/.test(entry.message_id ?? '')) return t.imported;
  const [, coupon] = /^(\w+)\/[0-9a-f]{16}$/.exec(entry.message_id ?? '') ?? [];
  if (coupon && isClaim(entry)) return t.redeemed(fieldName(coupon));
  // A claim's entry has the coupon's number, which begins with its kind's serial.
  const [, serial, remark] = /^(\d{5})\d{15}( .*)?$/.exec(entry.message_id ?? '') ?? [];
  const isOfCoupon = isClaim(entry) || entry.source === 'desk';
  const title = isOfCoupon && kinds?.find((kind) => kind.serial === Number(serial))?.definition.title;
  if (title) return (remark === ' (void)' ? t.returned : t.redeemed)(title);
  const [, key, version] = REMARKED.exec(entry.message_id ?? '') ?? [];
  if (version) return `${keyText(entry, key)} · ${textOf(versions, version)}`;
  return [entry.amount > 0 ? t.earned : t.used, keyText(entry, entry.message_id)].filter(Boolean).join(' · ');
}

const originOf = ({ operator, ticket, source }: Entry): string =>
  operator ? byText(operator, ticket) : valueName('channel', source ?? '');

function Lots({ account: { balance, pending, lots } }: { account: Account }): JSX.Element {
  const lasting = lots.reduce((rest, lot) => rest - lot.amount, balance);
  const soon = format.dateBefore(format.today(), -SOON_DAYS);
  const lot = (amount: number, text: string, tone: string): JSX.Element => (
    <div key={text} class={`person-lot ${tone}`}>
      <strong>{format.number(amount)}</strong>
      <span class="small">{text}</span>
    </div>
  );
  return (
    <div class="person-lots">
      {lot(balance, t.balance, 'accent')}
      {pending !== undefined && lot(pending, t.pending, 'good')}
      <Some items={lots} first={3}>
        {(some) =>
          some.map(({ amount, last_day: day }) =>
            amount < 0 ? lot(amount, t.debt(day), 'bad') : lot(amount, t.until(day), day <= soon ? 'warn' : 'plain'),
          )
        }
      </Some>
      {lasting !== 0 && (lasting > 0 ? lot(lasting, t.lasting, 'plain') : lot(lasting, t.owed, 'bad'))}
    </div>
  );
}

function Statement({ account, kinds }: { account: Account; kinds?: Kind[] }): JSX.Element {
  return (
    <Some items={rowsOf(account)} first={6}>
      {(rows) => (
        <Table
          label={t.statement}
          rows={rows}
          columns={[
            { title: t.day, cell: ({ entry }) => <span class="person-day">{!entry?.pending && entry?.day}</span> },
            {
              title: t.cause,
              cell: (row) => (
                <>
                  {causeOf(row, kinds)} <span class="muted small">{row.entry && originOf(row.entry)}</span>
                </>
              ),
            },
            {
              title: t.change,
              number: true,
              cell: ({ amount }) => <span class={amount > 0 ? 'person-gain' : ''}>{signed(amount)}</span>,
            },
            { title: t.balance, number: true, cell: ({ balance }) => format.number(balance) },
          ]}
        />
      )}
    </Some>
  );
}

export function Points({ person, ...props }: CardProps): JSX.Element {
  const statement = useLoad((signal) => readStatement(props.oneId, signal), [person], { keep: true });
  const hasClaims = Object.values(statement.data?.counters ?? {}).some((a) => a.entries.some(isClaim));
  const kinds = useLoad(hasClaims && props.schema?.coupon_event ? readKinds : null, []);
  const [chosen, setChosen] = useState<string>();
  const accounts = Object.entries(statement.data?.counters ?? {}).filter(([, a]) => a.balance || a.entries.length);
  accounts.sort(([a], [b]) => Number(isCoupon(props.schema, a)) - Number(isCoupon(props.schema, b)));
  const [name, account] = accounts.find(([counter]) => counter === chosen) ?? accounts[0] ?? [];
  const tabs = accounts.map(([counter]): [string, string] => [counter, fieldName(counter)]);
  const actions = name && tabs.length > 1 && <Tabs label={t.counters} tabs={tabs} value={name} onChange={setChosen} />;
  if (statement.data && !statement.error && !account) return <p class="muted person-step">{t.none}</p>;
  return (
    <Card flush title={name && tabs.length === 1 ? fieldName(name) : t.points} actions={actions}>
      <Loaded load={statement}>
        {() =>
          account && (
            <div key={name}>
              <Lots account={account} />
              {account.entries.length > 0 && <Statement account={account} kinds={kinds.data} />}
            </div>
          )
        }
      </Loaded>
    </Card>
  );
}
