/** The gateway's notes and reasons speak of the mapping file. These speak of the page, in both languages. */
import { serverText } from '../../core/refusals';
import { language } from '../../core/settings';

/** The beginning of a text, and what replaces it with all that follows. */
type Wording = [beginning: RegExp | string, en: string, zh: string];

const NOTES: Wording[] = [
  ['two columns have this name', 'Two columns have this name. Rename one.', '有两列同名，请重命名其中一列。'],
  ['in cents;', 'It is in cents. Map it, and mark it under “More settings”.', '单位是分，请指定字段后在“更多设置”中勾选。'],
  ['a consent?', 'If this is a consent, choose “One tag”.', '如果这是订阅授权，请选择“单个标签”。'],
  ['a declared consent?', 'If this is a consent or an opt-out, choose it.', '如果这是授权或退订，请选择对应的项。'],
  ['a no holds until', 'A no holds until a later yes that has its time.', '拒绝一直有效，除非之后有注明时间的同意。'],
  ['anything but an empty cell', 'Anything but an empty cell or a no withdraws.', '除空值和“否”以外，均视为退订。'],
  ['a time alone is no yes', 'A time alone is no consent.', '仅有时间不视为同意。'],
  [
    'write consent_at NAME if',
    'Choose “Time of the consent” if it is also the time of each no.',
    '如果它也是拒绝的时间，请选择“授权时间”。',
  ],
  [
    'write last_day if',
    'Choose “Last day of the points” only if all of them end then.',
    '仅当全部积分都在该日到期时，才选择“积分到期日”。',
  ],
  [
    'a part of the key:',
    'It tells orders apart. All files must spell it alike.',
    '用于区分订单，各文件中的写法须一致。',
  ],
  [
    'a charge?',
    'Choose its field if it is a part of the row’s whole amount.',
    '如果它包含在本行的总金额中，请选择对应字段。',
  ],
  ['a charge:', 'The order’s amount must include it.', '订单金额须包含此项费用。'],
  ['negative lines leave', 'Negative items go back, and positive ones arrive.', '负数明细为退回，正数明细为换入。'],
  ['a hash?', 'It looks encrypted. Use it only if it is the person’s own.', '疑似加密值，确属本人时才可用作身份标识。'],
  [
    'an earlier column goes',
    'An earlier column already means this. Skip one.',
    '前面已有一列对应此项，请跳过其中一列。',
  ],
  ['not a message id', 'Its values repeat, so it is no row number.', '取值有重复，不能作为消息编号。'],
  [
    'write time if',
    'Choose “Time” only if it says when the values were true.',
    '仅当它表示数据的生效时间时，才选择“时间”。',
  ],
  ["the order's; write tags", 'These seem to be the order’s tags.', '这些似乎是订单的标签，而不是客户的。'],
  ['write add NAME', 'Choose whether it is a balance or a change.', '请选择它是余额还是变动值。'],
  ['a total: it counts', 'Each person gets one opening balance.', '每位客户只计入一次期初余额。'],
  [
    /(?:a backfill|an added balance) needs rules/,
    'History and added balances work when an administrator has finished the upgrade, with oneidctl upgrade.',
    '管理员执行 oneidctl upgrade 完成升级后，才能导入历史数据或累加余额。',
  ],
  ["each line's own", 'The items of an order are added up.', '同一订单各条明细的值将累加。'],
  [
    'deducted; skip it',
    'These points are deducted. Skip the column for orders from before the opening balances.',
    '这些积分将被扣减。如果订单早于期初余额，请跳过此列。',
  ],
  [
    'not deducted, as the change',
    'Not deducted, because the change of points may include them. If it does not, choose “Spent”.',
    '未扣减：积分变动可能已包含这些积分。如未包含，请选择“使用（扣减）”。',
  ],
  [
    'not deducted, as an order',
    'Not deducted, because the rows of an order differ. “Spent” needs the order’s total.',
    '未扣减：同一订单各行的数值不同。“使用（扣减）”需要整单的合计。',
  ],
  ['not deducted, as that', 'Not deducted, because your account has restrictions.', '未扣减：您的账号权限受限。'],
  ['write spend NAME', 'Choose “Spent” if the refund gives these points back.', '如果退款时退还这些积分，请选择“使用（扣减）”。'],
  ['spent points? they', 'Spent points are not deducted until the cluster is upgraded.', '集群升级完成前，不会扣减使用的积分。'],
  ['the key: rows with', 'Rows with the same number are one order.', '订单号相同的行属于同一订单。'],
  [
    'cancelled, refunded and',
    'Cancelled, refunded and unpaid orders do not count.',
    '已取消、已退款和未付款的订单不计入。',
  ],
  ["the recipient's, who", 'The recipient need not be the buyer.', '收货人不一定是买家本人。'],
  ['it may be somebody', 'It may be somebody else’s.', '可能不属于客户本人。'],
  ["of this order's bill", 'It belongs to this order’s bill.', '这是订单的账单信息，不一定属于客户本人。'],
  ['by its values;', 'Guessed from its values. Is it the person’s own?', '根据取值推测，请确认它属于客户本人。'],
  [
    'not an identity: its values are masked',
    'Its values are masked, or name nobody.',
    '取值已脱敏，或不指向具体的人。',
  ],
  ['its values are masked', 'Its values are masked.', '取值已脱敏。'],
  ['not an identity: its values are names', 'Its values are names, which repeat.', '取值是姓名，可能重名。'],
  ['not an identity: several', 'Several people share its values.', '多人使用相同的值，不能作为身份标识。'],
  [
    'a person has only one',
    'A person has only one, and an earlier column gives it.',
    '每人只能有一个，前面的列已提供。',
  ],
  ['an account; if several', 'An account. Each shop needs its own kind.', '平台账号。不同店铺应使用不同的身份类型。'],
  ["the sum of the order's", 'The order’s amount is the sum of its items.', '订单金额为各商品之和。'],
  ['each row is a refund', 'Each row is a refund, and lowers its order.', '每行是一笔退款，会冲减对应订单。'],
  ["it is the order's, not", 'It is the order’s, not the refund’s.', '这是订单的信息，不是退款的。'],
  ['only refunds that were', 'Only refunds that were made count.', '仅计入已完成的退款。'],
  [
    'each row is a change',
    'Each row is a change. Do not import the totals as well.',
    '每行是一笔变动，请勿再导入余额。',
  ],
  [
    'joined below, as shops',
    'It is joined with the shop, as shops share numbers. Use this mapping for all their files.',
    '各店铺的订单号有重复，已与店铺合并。这些店铺的文件请都使用此对应关系。',
  ],
  [
    'the only column that may be it',
    'The only column that may be the amount. Is it what was paid?',
    '这是唯一可能的金额列，请确认它是实付金额。',
  ],
  [
    'not an identity: it is the shop',
    'It is the shop’s terminal, not a person.',
    '这是门店的终端，不是客户的身份标识。',
  ],
  ['an exchange or a repair', 'An exchange or a repair gives no money back.', '换货和维修不涉及退款。'],
  [
    'write refund_of if',
    'If its rows are returns, choose “Sale that a return names”.',
    '如果这些行是退货，请选择“退货对应的原订单号”。',
  ],
  ['a return lowers the sale', 'A return lowers the sale that it names.', '退货会冲减对应的原订单。'],
  ['a return is no order', 'A return does not count as an order.', '退货不计为订单。'],
  [
    'returns are left out;',
    'Returns are left out. With a column of their sales, they would lower those.',
    '退货不导入。若有原订单号列，则可冲减原订单。',
  ],
  ['name the codes', 'Name the codes that cancel, such as 4;5.', '请填写表示取消的状态码，例如 4;5。'],
  [
    'most orders are closed',
    '“Closed” does not cancel here: most orders are.',
    '多数订单都是“已关闭”，因此不视为取消。',
  ],
  [
    'it is subtracted;',
    'It is subtracted. Skip it if refunds come separately.',
    '会从金额中扣除；若另行导入退款，请跳过。',
  ],
  ['not subtracted;', 'Not subtracted: the amount may be net of it.', '未扣除：订单金额可能已不含退款。'],
  [
    'without a key, cancelled',
    'Without an order number, cancelled orders count.',
    '没有订单号时，已取消的订单也会计入。',
  ],
  ['it repeats: each', 'It repeats, and each row counts by itself.', '取值有重复，每行将单独计为一次事件。'],
  [
    'dates: dmy or mdy',
    'Is the day or the month first? Say so under “More settings”.',
    '日期是日在前还是月在前？请在“更多设置”中选择。',
  ],
  [
    'decimal: "." or',
    'Which is the decimal mark? Say so under “More settings”.',
    '小数点是哪个符号？请在“更多设置”中选择。',
  ],
];

const FILES: Wording[] = [
  ['expect: write', 'Write the expected total as a number, such as 56136.50.', '预期总金额须为数字，例如 56136.50。'],
  [
    "the mapping has 'items'",
    'This mapping needs a second file with the items. Import both with oneidctl import --items.',
    '此对应关系还需要一份商品明细文件，请用 oneidctl import --items 一并导入。',
  ],
  [
    'no column is an identity',
    'Choose a column that identifies the person.',
    '请至少选择一列作为身份标识，如手机号或会员号。',
  ],
  [
    'the file names no buyer',
    'The file names no buyer. Export it with the buyer’s account or phone.',
    '文件中没有买家信息，请在导出时包含买家账号或手机号。',
  ],
  ['these are orders, but no', 'These are orders, but no column has their time.', '这些是订单，但缺少下单时间。'],
  [
    'these are orders, but the',
    'These are orders, but this cluster keeps none.',
    '这些是订单，但集群尚未定义订单事件。',
  ],
  ['the states of these refunds', 'Export only the refunds that were made.', '退款状态是代码，请只导出已完成的退款。'],
  [
    'these are refunds, but no',
    'These are refunds, but no column has their orders’ numbers.',
    '这些是退款，但缺少对应的订单号。',
  ],
  [
    'these are refunds, but the',
    'These are refunds, but this cluster keeps no numbered orders.',
    '这些是退款，但集群尚未定义带订单号的订单事件。',
  ],
  [
    'some of these changes are spends',
    'Some changes are spends, but none is negative. Export them with their signs.',
    '部分变动是消耗，但没有负数。请导出带正负号的数值。',
  ],
  ['several sheets have cells', 'The workbook has several sheets. Choose one.', '工作簿中有多个工作表，请选择一个。'],
  ['no head line', 'The first row must name the columns.', '第一行必须是列名。'],
  ['the file is empty', 'The file is empty.', '文件是空的。'],
  [
    /the encoding is not clear|bytes that are not text|a NUL byte|NUL bytes/,
    'Choose the file’s encoding.',
    '无法识别文字，请选择文件的编码。',
  ],
  ['this is an old Excel', 'Save it as .xlsx without a password, or as CSV.', '请另存为不带密码的 .xlsx 或 CSV。'],
  [/this is an archive|a zip archive/, 'This is an archive. Unpack it first.', '这是压缩包，请先解压。'],
  [
    'this is a web page',
    'Open it in a spreadsheet, and save it as .xlsx.',
    '这其实是网页文件，请用表格软件另存为 .xlsx。',
  ],
  [
    /the workbook is damaged|a workbook or zip file that/,
    'The workbook is damaged.',
    '工作簿已损坏，请重新下载或保存。',
  ],
  ['the workbook is too large', 'The workbook is too large. Save it as CSV.', '工作簿过大，请另存为 CSV。'],
  [/the head line has no column '(.*)';/, 'The file has no column “$1”.', '文件中没有“$1”列。'],
  [
    /'spend' needs a source .* skip the column '(.*)'/,
    'An account with restrictions cannot import spent points. Skip the column “$1”.',
    '权限受限的账号不能导入使用的积分，请跳过“$1”列。',
  ],
  [/you may not write (?:the event )?'(.*)'/, 'Your account may not write “$1”.', '您的账号无权写入“$1”。'],
  [/'\w+' needs the event's key/, 'It needs a column with the order’s number.', '需要先指定订单号所在的列。'],
  ['expected id, trait, balance', 'It needs a name.', '请填写名称。'],
  ["'consent_at' dates", 'It needs a column with the consent’s yes or no.', '需要先指定该授权的“是/否”列。'],
  [/.* would both be subtracted/, 'Two columns would subtract one refund.', '有两列会重复扣减退款，请只保留一列。'],
  [/.* needs 'event:' with the number/, 'It needs orders with their numbers.', '需要先选择订单事件，并指定订单号列。'],
  ["'after_refunds' needs the amount", 'It needs the column of the order’s amount.', '需要先指定订单金额列。'],
  ["'line_discount' lowers", 'It needs the item’s amount or price.', '需要先指定商品的金额或单价列。'],
  ["'last_day' needs", 'It needs a column of points that expire.', '需要先指定有有效期的积分列。'],
  ["'calendar' needs", 'It needs the column of that date.', '需要先指定对应的日期列。'],
  ["'exchange' needs the lines", 'It needs the columns of the items.', '需要先指定商品明细列。'],
  [
    '--as-of is in the future',
    'The time of the export is in the future, or too long ago.',
    '导出时刻晚于当前时间，或过早。',
  ],
  ['--as-of dates only', 'The time of the export is only for numbered orders.', '导出时刻仅适用于有订单号的订单。'],
  ['--correct dates the rows', 'To correct an import, clear the time of the export.', '更正导入时，请清空导出时刻。'],
  ['--correct takes the place', 'To correct an import, skip the time of change.', '更正导入时，请跳过“更新时间”列。'],
];

const ROWS: Wording[] = [
  ['not a date with a year', 'This cluster keeps no birthdays without a year.', '集群尚未启用不带年份的生日。'],
  ['no identity: its id columns are', 'Nothing in the row identifies a person.', '该行没有任何身份标识。'],
  [
    'no identity: its id columns name',
    'A walk-in customer, or a masked or invalid value.',
    '散客，或身份标识已脱敏、无效。',
  ],
  ['a row of totals', 'This is a row of totals.', '这是合计行。'],
  [/(\d+) cells, but the head has (\d+)/, 'The row has $1 cells instead of $2.', '该行有 $1 个单元格，应为 $2 个。'],
  ['not a number such as', 'This is not a number.', '不是有效的数字。'],
  ['not a date such as', 'This is not a date such as 2024-01-31.', '不是有效的日期，例如 2024-01-31。'],
  ['a counter takes whole', 'It must be a whole number.', '必须是整数。'],
  [
    /a spreadsheet has rounded|is a rounded number/,
    'A spreadsheet has rounded it. Export it as text.',
    '数字被表格软件截断，请以文本格式重新导出。',
  ],
  [
    /the mark may be decimal|its decimal mark is not/,
    'Check the decimal mark under “More settings”.',
    '请在“更多设置”中确认小数点。',
  ],
  [
    /the day or the month may|its order is not the mapping/,
    'Check the order of dates under “More settings”.',
    '请在“更多设置”中确认日期顺序。',
  ],
  ["it may be a spreadsheet's day", 'Allow day numbers under “More settings”.', '请在“更多设置”中启用日期序号。'],
  ['the year has two digits', 'The year needs four digits.', '年份必须是四位数。'],
  ['expected yes or no', 'It must be yes or no.', '必须为“是”或“否”。'],
  ["a part of the order's key is", 'The order’s shop is missing.', '缺少订单所属的店铺。'],
  ['the discount is greater', 'The discount is greater than its item.', '优惠金额大于该商品的金额。'],
  ['a refunded line has no', 'A refunded item has no price.', '已退款的商品缺少金额。'],
  ['the amount after refunds', 'It must be between 0 and the order’s amount.', '必须介于 0 和订单金额之间。'],
  ['nothing comes back in', 'Give the returned items a negative quantity.', '换货中退回的商品，数量须为负数。'],
  ['expected a whole number from 0', 'It must be a whole number from 0.', '必须是不小于 0 的整数。'],
  ['its calendar is not', 'It is not clear whether the date is lunar or solar.', '无法识别是农历还是公历。'],
  ['a lunar date needs', 'This cluster keeps no lunar birthdays.', '集群尚未启用农历生日。'],
  ['the calendar has no such', 'The calendar has no such day.', '该历法中没有这一天。'],
  ['an exchange has no points', 'An exchange has no points of its own.', '换货行不能单独带积分，请清空该单元格。'],
  ['an exchange needs an id', 'An exchange needs its number or its time.', '换货须有换货单号或时间。'],
  ['the time is missing', 'The time is missing.', '缺少时间。'],
  [/(?:ts: )?(?:a|the) time is more than a day/, 'The time is in the future.', '时间晚于当前时间一天以上。'],
  ['a time is before', 'The time is too long ago.', '时间过早。'],
  [
    'this order is in earlier rows',
    'This order is further up too. Sort by order number.',
    '该订单已在前面出现，请按订单号排序。',
  ],
  ['a refused row lies among', 'Another row of this order cannot be read.', '该订单的另一行无法读取。'],
  [
    'the order has several rows',
    'The order has several rows. Choose the columns of its items.',
    '该订单有多行，请指定商品明细列。',
  ],
  [
    "only some of the order's rows",
    'Only some items are cancelled. If they were paid back, read their status as “The item was refunded”.',
    '该订单只有部分商品被取消。如已退款，请将其状态设为“该商品已退款”。',
  ],
  [
    "the rows of one order differ here; if each line has its own, write 'line_refunded'",
    'The rows of one order differ here. Choose “Refunded amount of the item”.',
    '同一订单各行的此项不一致，请选择“商品明细的已退款金额”。',
  ],
  [
    'the rows of one order differ here; if each line',
    'The rows of one order differ here. Choose “Change of each item, added up”.',
    '同一订单各行的此项不一致，请选择“每条明细的变动值（按订单累加）”。',
  ],
  ['spent points are negative', 'Write spent points without a sign.', '使用的积分不能为负数，请去掉负号。'],
  ['the rows of one order differ', 'The rows of one order differ here.', '同一订单各行的此项不一致。'],
  ['is blocked: it stands', 'It stands for nobody.', '这是占位值，不指向具体的人。'],
  [/(?:traits: )?unknown trait '(.*?)'/, 'The trait “$1” is not defined.', '属性“$1”未定义。'],
  [/traits: '(.*?)' expects a date that exists/, '“$1” has a day that does not exist.', '“$1”的日期不存在。'],
  [/traits: '(.*?)' expects a date/, '“$1” must be a date such as 2024-01-31.', '“$1”必须是日期，例如 2024-01-31。'],
  [/traits: '(.*?)' has a cell that cannot/, 'A cell of “$1” cannot be read.', '“$1”的单元格无法读取。'],
  ['the key is not on the list', 'The key is not that of any source.', '密钥不属于任何来源。'],
  ['the source is over its rate', 'The source sends faster than it may.', '该来源的发送速率超出限制。'],
  [
    'the balance did not cover',
    'The balance is too small for this change. The row’s other cells may have come in.',
    '余额不足，未做此项变动；该行的其他内容可能已导入。',
  ],
  ['the status is not understood', 'The status is not understood.', '无法识别该状态。'],
  [
    "the value is not in the column's list",
    'The mapping does not say how to read this value.',
    '对应关系中未指定该取值的含义。',
  ],
  ['the refund has no amount', 'The refund has no amount.', '退款没有金额。'],
  ['a formula has failed', 'A formula has failed.', '公式计算出错。'],
  [
    'a formula without its result',
    'A formula has no result. Recalculate the workbook, and save it.',
    '公式没有计算结果，请用表格软件重新计算并保存。',
  ],
  ['not JSON', 'This is not JSON.', '不是有效的 JSON。'],
];

const escaped = (text: string): string => text.replace(/[.?]/g, '\\$&');
const ALL = [...NOTES, ...FILES, ...ROWS].map(([beginning, en, zh]) => ({
  pattern: new RegExp(`(?:${typeof beginning === 'string' ? escaped(beginning) : beginning.source}).*`, 's'),
  en,
  zh,
}));

/** All before a listed text stays as it is, such as the name of a column. */
export function plain(text: string): string {
  const found = ALL.find(({ pattern }) => pattern.test(text));
  return found ? text.replace(found.pattern, found[language.value]) : serverText(text);
}
