/** Words for the usual names of traits, events and their fields. Any other name is shown as it is. */
import { language } from './settings';
import { textOf, texts } from './texts';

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
  line: ['Line', '明细'],
  refund: ['Refund', '退款'],
  view: ['View', '浏览'],
  amount: ['Amount', '金额'],
  category: ['Category', '品类'],
  sku: ['SKU', '商品编码'],
  qty: ['Quantity', '数量'],
  store: ['Store', '门店'],
});

export const fieldName = (name: string): string => textOf(fields, name);

/** For a menu beside an expression. English keeps the schema's names, such as order.line, to match its text. */
export const menuName = (path: string): string =>
  language.value === 'zh' ? path.split('.').map(fieldName).join('') : path;
