/** The words for stops and their choices (docs/reference/reconciliation.md). */
import * as format from '../../core/format';
import { hasCode, type Parts } from '../../core/parts';
import { textOf, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { meaningName, readings } from './meanings';
import type { Stop, StopChoice } from './routes';
import { madeName, plain } from './wording';

const kinds = texts({
  unknown_status: ['A status that is not understood', '无法识别的状态'],
  skipped_status: [
    'It may mark rows that should not count as usual, and is not read as that',
    '可能标记了不应照常计入的行，但尚未按此识别',
  ],
  skipped_opt_out: ['A skipped column says who wants no messages', '被跳过的列中含有退订信息'],
  skipped_refund: ['A skipped column has money that was paid back', '被跳过的列中含有退款金额'],
  unknown_word: ['A word that is not understood', '无法识别的取值'],
  unknown_level: ['A level that is not understood', '无法识别的会员等级'],
  display_names: ['It has display names of existing values', '填写的是已有取值的显示名称'],
  unclear_name: ['This display name may stand for several values', '该显示名称可能对应多个取值'],
  too_many_names: [
    'Display names beyond 10,000 would become new values. Write the codes into the file, or split it',
    '显示名称超过 10,000 个，其余的将作为新的取值导入。请在文件中改用编码，或拆分文件',
  ],
  consent_as_tag: ['It is only a tag, so a no in it stops no message', '该列只会成为标签，其中的拒收不会阻止消息发送'],
  skipped_level: [
    'These members do not get their levels, unless you use this column',
    '这些会员的等级不会导入。如需导入，请将该列指定为会员等级',
  ],
  skipped_level_end: [
    'It is skipped, so the levels never end. Use it if it has their last days',
    '该列已跳过，导入的等级将长期有效。如果它是等级有效期，请指定该列',
  ],
  several_balances: ['Somebody has several balances, and only one would count', '同一人有多行余额，只有一行会计入'],
  no_shop: ['Orders are known by shop and number, but no column is the shop', '订单按店铺和订单号区分，但未指定店铺列'],
  no_amount: [
    'The orders or refunds have no amount. A refund without one takes its whole order back',
    '订单或退款没有金额。没有金额的退款会退掉整笔订单',
  ],
  no_time: ['The rows have no time, and would count as today’s', '没有时间，将按今天计入'],
  no_time_of_day: ['The time of day is in another column', '具体时刻在另一列中'],
  skipped_zone: [
    'This time zone is skipped, so the times are read in the cluster’s. Name it under “More settings”, one zone a file',
    '该时区列被跳过，时间将按集群时区读取。请在“更多设置”中指定时区，每个文件只能有一个时区',
  ],
  other_zone: [
    'The times are read in another zone than this column names. Name it under “More settings”, one zone a file',
    '该列所示的时区与读取时间所用的时区不同。请在“更多设置”中指定时区，每个文件只能有一个时区',
  ],
  no_key: [
    'The rows have no number, so a later file may count them again, or have its equal rows skipped',
    '各行没有单号，之后的文件可能重复计入这些行，其中相同的行也可能被跳过',
  ],
  no_event: [
    'These look like orders or refunds, but each row is read as a person. Choose their event under “Columns”',
    '数据像是订单或退款，但每行被当作一位客户。请在“字段对应”中选择事件',
  ],
  orders_not_recorded: [
    'No order is recorded: each row is read as a person. To record them, choose their event under “Columns”',
    '不会记录任何订单：每行被当作一位客户。如需记录订单，请在“字段对应”中选择事件',
  ],
  finer_key: [
    'This number is of an order’s parts, so the total would count for each. Undo earlier imports before you change it',
    '该列是子订单编号，整单金额将被重复计入。更换订单号列之前，请先撤销此前的导入',
  ],
  former_key: [
    'The cluster has these orders under this column’s numbers, so they would count twice. Undo that import first',
    '集群中已有按该列编号导入的这些订单，将被重复计入。请先撤销那次导入',
  ],
  closed_accounts: ['This may mark closed accounts, which come in like the others', '可能是已注销的账户，将照常导入'],
  in_cents: ['By its name this is in cents, so it would count a hundredfold', '列名表明单位是分，金额将被放大 100 倍'],
  head_rows: ['An order’s first row is the sum of its items', '订单的第一行是其下各商品的合计'],
  empty_key: ['Some rows have no order number', '部分行没有订单号'],
  reused_key: ['One order number has several times or shops', '同一订单号对应多个时间或店铺'],
  scattered_rows: ['The rows of an order are apart, so some would be lost', '同一订单的各行不相邻，部分行将丢失'],
  reused_receipt: [
    'One order number has several buyers, shops or times. Walk-ins need numbers that never repeat',
    '同一订单号对应多位买家、多个店铺或时间。导入散客订单要求订单号从不重复',
  ],
  no_receipts: [
    'The cluster takes walk-ins, but this mapping does not. An order that comes with and without a member counts twice',
    '集群已在接收散客订单，但本文件未启用散客导入。同一订单一次是散客、一次有会员时，将被重复计入',
  ],
  unreadable_row: ['A row cannot be read, so some order would lack an item', '有的行无法读取，订单将缺少商品明细'],
  lost_opt_out: ['An opt-out may be lost, because its row cannot be read', '该行或其识别号无法读取，其中的退订可能丢失'],
  refund_flag: ['It is read as numbers, but has only 1. Does that mean yes?', '该列按单号读取，但只有 1。它是否表示“是”？'],
  empty_amount: ['Some amounts are empty, and a skipped column has them', '部分金额为空，而被跳过的列中有金额'],
  negative_amount: ['Negative amounts or quantities would count as purchases', '金额或数量为负的行将被计为购买'],
  repeated_amount: [
    'The rows of an order repeat one amount. Is it the order’s, or each item’s?',
    '同一订单各行的金额相同，请确认它是整单金额还是单品金额',
  ],
  repeated_lines: ['All items of an order repeat, and exceed its amount', '订单的所有商品行都重复出现，合计超过订单金额'],
  repeated_totals: ['Each row of an order repeats the order’s total', '同一订单的各行重复填写整单金额'],
  other_amount: ['A skipped column suggests another amount', '被跳过的列给出了不同的金额'],
  return_key: [
    'Some order numbers look like those of returns, which would count as purchases',
    '部分单号像是退货单号，这些行将被计为购买',
  ],
  return_without_sale: ['Some returns name no sale, so they would lower no sales', '部分退货没有原单号，无法冲减销售额'],
  unexpected_total: ['The file does not give the expected total', '文件总金额与预期不符'],
  other_currency: ['The amounts seem to be in another currency', '金额似乎是其他币种'],
  new_value: ['A frequent value that nobody in the cluster has', '该值出现频繁，但集群中尚无人使用'],
  total_row: ['A row is the sum of those above it', '某一行是上方各行的合计'],
  placeholder_identity: ['A placeholder would make its rows one person', '占位符会把这些行合并为同一个人'],
  placeholder_date: ['A date that seems to stand for none', '该日期疑似系统默认值'],
  shared_identity: ['Several people share an identity, and would become one', '多人共用同一识别号，将被合并为一人'],
  mixed_numbers: [
    'The cluster has some numbers plain and others formatted. Either choice adds some twice: split the file',
    '集群中的这些编号有的不带单元格格式，有的带格式。两种选择都会造成部分重复，请拆分文件后分别导入',
  ],
  other_zeros: [
    'The cluster has this number with other leading zeros, so members would be added twice. Take the original export',
    '集群中已有此编号，但开头的 0 不同，会员将被重复导入。请使用未经表格软件另存的原始导出文件',
  ],
  formatted_number: [
    'The cluster has these numbers only without their format, so people or orders would be added twice',
    '集群中已有这些编号，但不带单元格格式，客户或订单将被重复导入',
  ],
  refused_rows: ['A large part of the file would be refused for one reason', '文件中有大量行将因同一原因被拒绝'],
});

const RETURNS = [
  'Remove the returns from the file, or add a column that tells them from sales.',
  '请从文件中删除退货行，或增加一列区分销售和退货。',
] as const;

/** What helps if a stop is no false alarm, and its menu has no way to settle it. */
const advice = texts({
  skipped_status: [
    'Remove the rows that must not count from the file, or add a column of statuses.',
    '请从文件中删除不应计入的行，或增加一列订单状态。',
  ],
  skipped_opt_out: [
    'Give the file a column of yes and no, and choose “One tag” for it under “Columns”.',
    '请在文件中增加一列“是/否”，并在“字段对应”中为它选择“单个标签”。',
  ],
  skipped_refund: ['Subtract the refunds from the amounts in the file.', '请先在文件中将退款从金额里扣除。'],
  no_amount: [
    'Export the file with the amounts that were paid. Mark amounts in cents under “More settings”.',
    '请在导出时包含实付金额；以分为单位的金额请在“更多设置”中勾选。',
  ],
  no_time: ['Choose the column of times under “Columns”.', '请在“字段对应”中指定时间列。'],
  no_key: ['Choose the column of their numbers under “Columns”.', '请在“字段对应”中指定单号列。'],
  no_event: [
    'Also choose the columns of their time, and of their amount or change of points.',
    '同时请指定时间列，以及金额或积分变动列。',
  ],
  no_shop: ['Add a column with the shop’s name to the file.', '请在文件中增加一列店铺名称。'],
  empty_key: ['Fill in the order numbers in the file.', '请在文件中补全订单号。'],
  reused_key: ['Give each order a number of its own in the file.', '请在文件中为不同的订单使用不同的订单号。'],
  scattered_rows: ['Sort the file by order number, or remove older copies.', '请将文件按订单号排序，或删除重复导出的订单。'],
  unreadable_row: ['Correct the row in the file.', '请在文件中更正该行。'],
  lost_opt_out: ['Correct the row in the file.', '请在文件中更正该行。'],
  empty_amount: ['Fill in the amounts in the file.', '请在文件中补全金额。'],
  negative_amount: RETURNS,
  repeated_amount: [
    'Under “Columns”, choose the order’s number, or the amount of each row.',
    '请在“字段对应”中指定订单号列，或每行各自的金额列。',
  ],
  repeated_lines: ['Export each item once, without payments or shipments.', '请让每个商品行只导出一次，不要关联支付或发货记录。'],
  other_amount: ['Under “Columns”, choose the amount that was paid.', '请在“字段对应”中指定实付金额列。'],
  return_key: RETURNS,
  return_without_sale: ['Export each return with the number of its sale.', '请在导出时为每笔退货带上原单号。'],
  unexpected_total: ['Correct the columns, the file or the expected total.', '请更正字段对应、文件或预期总金额。'],
  other_currency: ['Name the currency under “More settings”.', '请在“更多设置”中填写币种。'],
  total_row: ['Remove the row from the file.', '请从文件中删除该行。'],
  placeholder_identity: ['Empty these cells in the file.', '请在文件中清空这些单元格。'],
  placeholder_date: ['Empty these cells in the file.', '请在文件中清空这些单元格。'],
  shared_identity: ['Correct or empty these cells in the file.', '请在文件中更正或清空这些单元格。'],
});

export const codes = texts({
  no_value: ['Treat the value as empty', '将该值视为空'],
  first_row: ['The first row is the order, and no item', '第一行是整单合计，不作为商品明细'],
  scale: ['It is in cents', '单位是分'],
  as_orders: ['Read the rows as orders', '按订单导入'],
  walk_ins: ['The numbers never repeat: take walk-ins', '订单号从不重复：启用散客导入'],
  timezone: ['The time zone of all rows is', '所有行的时区为'],
  skip: ['Skip the column', '跳过该列'],
  currency: ['The currency of all rows is', '所有行的币种为'],
  plain: ['They are the same: use the plain numbers', '是已有的记录：使用不带格式的原始数字'],
  shown: ['They are new: add them as the sheet shows them', '是新的记录：按表格中显示的编号新增'],
  dmy: ['Day first: 31/01/2024', '日在前：31/01/2024'],
  mdy: ['Month first: 01/31/2024', '月在前：01/31/2024'],
  '.': ['Numbers are written as 1,234.5', '数字写作 1,234.5'],
  ',': ['Numbers are written as 1.234,5', '数字写作 1.234,5'],
  once: ['It is the order’s: count it once', '是整单金额，每单只计一次'],
  accept: ['It is right as it is', '确认无误，照此导入'],
  ignore: ['Ignore this column, also in later files', '忽略此列，今后的文件也不再检查'],
});

/** By kind: what `accept` does, where that loses something. */
const losses: Record<string, (rows: string) => string> = texts({
  refused_rows: [(n: string) => `Give up these ${n} rows`, (n: string) => `放弃这 ${n} 行，只导入其余的行`],
  unknown_word: [(n: string) => `Leave it unread: ${n} rows may be refused`, (n: string) => `不作处理：${n} 行可能被拒绝`],
  skipped_opt_out: [(n: string) => `Record no opt-out for these ${n} rows`, (n: string) => `不记录这 ${n} 行的退订`],
  skipped_level: [(n: string) => `Give up the levels of ${n} rows`, (n: string) => `放弃这 ${n} 行的会员等级`],
  skipped_refund: [() => 'Do not subtract these refunds', () => '不扣除这些退款'],
  negative_amount: [() => 'Lower the sales, and count them as purchases', () => '冲减销售额，但计入购买次数'],
  return_without_sale: [(n: string) => `Leave these ${n} rows out`, (n: string) => `不导入这 ${n} 行退货`],
  shared_identity: [() => 'Make them one person', () => '合并为同一位客户'],
  display_names: [() => 'Add the names as new values', () => '不转换，作为新的取值导入'],
  unclear_name: [() => 'Add all such names as new values', () => '此类名称均作为新的取值导入'],
  too_many_names: [() => 'Add the names as new values', () => '不转换，作为新的取值导入'],
  orders_not_recorded: [() => 'Import only the people', () => '只导入客户'],
});

export const formatNames = texts({
  plain: ['Use the plain numbers', '使用不带格式的原始数字'],
  shown: ['Use the numbers as the sheet shows them', '使用表格中显示的编号'],
});

const words = texts({
  yes: ['Yes', '是'],
  no: ['No', '否'],
  lunar: ['Lunar', '农历'],
  solar: ['Solar', '公历'],
});

const LOSSES = ['closed_accounts', 'consent_as_tag', 'orders_not_recorded', 'other_zone', 'refund_flag'];

/** The words of these stops say what the mapping loses, so they are untrue once a choice has changed it. */
export const isMendedBy = ({ kind }: Stop, { code }: StopChoice): boolean =>
  code !== 'accept' && (LOSSES.includes(kind) || /^(skipped|no)_/.test(kind));

export const kindName = (kind: string): string => textOf(kinds, kind);

export const causeOf = ({ kind, text }: Stop): string => (Object.hasOwn(kinds, kind) ? kindName(kind) : text);

/** Why its rows would be refused, without the English sentence around that. */
export function reasonPartsOf({ kind, text_parts: parts = [] }: Stop): Parts {
  const start = parts.findIndex((part) => hasCode([part], 'column_refuses_many', 'many_rows_refused'));
  const rest = kind === 'refused_rows' ? parts.slice(start + 1) : [];
  return rest[0]?.code ? rest : rest.slice(1); // plain text there is the name of a joined column
}

export const reasonOf = (stop: Stop): string =>
  plain(reasonPartsOf(stop).map(({ text }) => text).join(''), reasonPartsOf(stop));

/** Empty if the menu can settle the stop, or if its cause is the gateway's text. */
export const adviceOf = ({ kind, choices }: Stop): string =>
  choices.every(({ code }) => code === 'accept') && Object.hasOwn(advice, kind) ? textOf(advice, kind) : '';

/** Such as "订单状态: 挂起"; empty if the stop is of the whole file. */
export const subjectOf = ({ column, value }: Stop): string => [madeName(column), value].filter(Boolean).join(': ');

/** A choice that gives a column a role is named by that, such as "日期 + 时间 → Time". */
export function choiceName({ code, column, edits }: StopChoice, { kind, rows, choices, column: own }: Stop): string {
  const last = edits.filter(({ path }) => path[0] === 'columns' || path[0] === 'joined').at(-1);
  if (column && last) {
    const parts = edits.find(({ path }) => path[0] === 'joined' && path[2] === 'of')?.value ?? column;
    return `${[parts].flat().join(' + ')} → ${meaningName(String(last.value))}`;
  }
  if (code === 'accept' && kind === 'skipped_status') return codes.ignore;
  if (kind === 'repeated_amount' && choices[0]?.edits[0]?.value === 'line amount') return codes.once;
  if (code === 'accept') return losses[kind]?.(format.number(rows)) ?? codes.accept;
  const to = String(edits.at(-1)?.value);
  if (kind === 'display_names') {
    const pairs = edits.flatMap(({ path, value }) =>
      path[1] === own ? [path[2], valueName('level', String(value))].join(' → ') : []);
    return pairs.slice(0, 2).join(', ') + (pairs.length > 2 ? ', …' : '');
  }
  if (code === 'translate' && kind === 'unknown_word') return `→ ${textOf(words, to)}`;
  if (kind === 'unknown_level') return `→ ${valueName('level', to)}`;
  if (code === 'translate') return `→ ${kind === 'new_value' ? valueName('gender', to) : to}`;
  if (code === 'currency' || code === 'timezone') return `${codes[code]} ${to}`;
  return textOf({ ...readings, ...codes }, code === 'notation' ? to : code);
}
