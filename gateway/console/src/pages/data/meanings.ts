/** The words of a mapping: what a column means, and how a status is read. */
import { textOf, texts } from '../../core/texts';
import { menuConsent, menuName, menuNamespace } from '../../core/words';

export const roles = texts({
  skip: ['Skip', '跳过'],
  id: ['Identity', '识别号'],
  trait: ['Trait', '属性'],
  balance: ['Opening balance', '原有余额'],
  add: ['Change', '变动值'],
  line_add: ['Change of each item, added up', '每条明细的变动值（按订单累加）'],
  spend: ['Spent', '使用（扣减）'],
  tags: ['List of tags', '标签列表'],
  tag: ['One tag (yes or no)', '单个标签（是/否）'],
  field: ['Field', '字段'],
  line: ['Item', '商品明细'],
  name_of: ['Name for the table', '资料表中的名称'],
  time: ['Time', '时间'],
  updated: ['Time of change', '更新时间'],
  paid_time: ['Time of payment', '付款时间'],
  refund_time: ['Time of the refund', '退款时间'],
  void: ['Status', '订单状态'],
  refund: ['Refund number', '退款单号'],
  is_refund: ['Is a refund: yes or no', '是否退款'],
  is_exchange: ['Is an exchange: yes or no', '是否换货'],
  refunded: ['Refunded amount', '已退款金额'],
  after_refunds: ['Amount after refunds', '退款后的订单金额'],
  line_refunded: ['Refunded amount of the item', '商品明细的已退款金额'],
  line_discount: ['Discount of the item', '商品明细的优惠金额'],
  refund_of: ['Sale that a return names', '退货对应的原订单号'],
  refund_amount: ['Amount of the refund', '本笔退款金额'],
  exchange: ['Exchange number', '换货单号'],
  coupons: ['Numbers of the used coupons', '所用优惠券的券号'],
  seq: ['Version number', '版本序号'],
  last_day: ['Last day of the points', '积分到期日'],
  consent: ['Consent (yes or no)', '授权（是/否）'],
  consent_at: ['Time of the consent', '授权时间'],
  optout: ['Opt-out (yes, or its time)', '退订（是，或退订时间）'],
  'grant level': ['Level', '会员等级'],
  'grant until': ['Last day of the level', '等级有效期'],
  calendar: ['Lunar or solar', '农历/公历'],
  currency: ['Currency', '币种'],
  event: ['Name of the event', '事件名称'],
  message_id: ['Unique number of the row', '消息编号'],
  source: ['Source', '来源'],
});

export const readings = texts({
  stands: ['Counts', '计入'],
  void: ['Cancelled', '已取消'],
  unpaid: ['Not paid yet', '未付款'],
  leave_out: ['Leave the row out', '不导入该行'],
  refund: ['A return', '退货'],
  exchange: ['An exchange', '换货'],
  refunded: ['The item was refunded', '该商品已退款'],
  known: ['By the usual words', '按常用词识别'],
  unknown: ['Not understood', '无法识别'],
});

/** Of a meaning such as "id phone". */
export function meaningName(meaning: string): string {
  const [role = '', ...target] = meaning.split(' ');
  if (role === 'grant') return textOf(roles, meaning);
  if (role === 'name_of') target.shift();
  const nameOf = role === 'id' ? menuNamespace : /^(consent|optout)/.test(role) ? menuConsent : menuName;
  return [textOf(roles, role), ...target.map(nameOf)].join(' · ');
}
