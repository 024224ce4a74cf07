/** Readable forms of a schema's names and of values. A name that is not listed here is shown as it is. */
import * as format from '../../core/format';
import { language } from '../../core/settings';
import { textOf, texts } from '../../core/texts';
import type { Metric, Parts, Value } from './answers';

const namespaces = texts({
  member: ['Member card', '会员卡号'],
  user: ['Login', '登录账号'],
  unionid: ['WeChat UnionID', '微信 UnionID'],
  openid: ['WeChat OpenID', '微信 OpenID'],
  tmall: ['Tmall', '天猫账号'],
  douyin: ['Douyin', '抖音账号'],
  jd: ['JD', '京东账号'],
  customer: ['Customer no.', '客户编号'],
  order: ['Order no.', '订单号'],
  phone: ['Phone', '手机号'],
  mix_mobile: ['Hashed phone', '加密手机号'],
  email: ['E-mail', '邮箱'],
  anon: ['Visitor', '匿名访客'],
  device: ['Device', '设备'],
  former: ['Freed', '已解绑'],
  '': ['Hidden', '无权查看'],
});

const fields = texts({
  name: ['Name', '姓名'],
  nickname: ['Nickname', '昵称'],
  city: ['City', '城市'],
  province: ['Province', '省份'],
  country: ['Country', '国家'],
  gender: ['Gender', '性别'],
  birth: ['Birthday', '生日'],
  birth_year: ['Year of birth', '出生年份'],
  interests: ['Interests', '兴趣'],
  points: ['Points', '积分'],
  growth: ['Growth', '成长值'],
  order: ['Order', '订单'],
  view: ['View', '浏览'],
  amount: ['Amount', '金额'],
  category: ['Category', '品类'],
  sku: ['SKU', '商品编码'],
  qty: ['Quantity', '数量'],
  store: ['Store', '门店'],
});

const t = texts({
  unnamed: ['Member without a name', '未留姓名的会员'],
  yes: ['Yes', '是'],
  no: ['No', '否'],
  comma: [', ', '、'],
});

export const namespaceName = (name: string): string => textOf(namespaces, name);
export const fieldName = (name: string): string => textOf(fields, name);
export const operatorName = (operator: string): string => operator.replace(/^account:/, '');
export const listed = (items: string[]): string => items.join(t.comma);
export const signed = (n: number): string => `${n > 0 ? '+' : ''}${format.number(n)}`;

export function valueText(value: Value | undefined, name = ''): string {
  if (value === null || value === undefined || value === '') return '–';
  if (typeof value === 'boolean') return value ? t.yes : t.no;
  // A year has no separator of thousands.
  if (typeof value === 'number') return /(^|_)year$/.test(name) ? `${value}` : format.number(value);
  return Array.isArray(value) ? listed(value) : value;
}

export function money(amount: number, currency?: string): string {
  if (!currency || !/^[A-Z]{3}$/.test(currency)) return format.number(amount);
  return amount.toLocaleString(language.value, {
    style: 'currency',
    currency,
    currencyDisplay: 'narrowSymbol',
    minimumFractionDigits: Number.isInteger(amount) ? 0 : 2,
    maximumFractionDigits: 2,
  });
}

export function ownName(person: Parts): string | undefined {
  const names = ['name', 'full_name', 'nickname'].map((trait) => person.traits?.[trait]);
  return names.find((name): name is string => typeof name === 'string' && name.trim() !== '');
}

export const nameOf = (person: Parts): string => ownName(person) ?? t.unnamed;

/** The event `order`, or else the first one with amounts. */
export const ordersOf = ({ metrics = {} }: Parts): Metric | undefined =>
  metrics.order ?? Object.values(metrics).find((metric) => 'amount' in metric.sums);
