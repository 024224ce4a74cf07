/** How a step has ended, and why, in words. */
import { textOf, texts } from '../../core/texts';

export const outcomes = texts({
  done: ['Done', '已执行'],
  skipped: ['Skipped', '已跳过'],
  control: ['Control group', '对照组'],
  taken_back: ['Taken back', '已收回'],
  unknown: ['Unknown', '结果未知'],
  sending: ['Sending', '发送中'],
  waiting: ['Waiting', '等待中'],
  stopped: ['Stopped by the end', '因提前结束未执行'],
  not_reached: ['Not reached', '未到此步骤'],
});

const own = texts({
  if: ['The step’s condition is not met', '不符合步骤条件'],
  no_consent: ['No consent', '未授权或已退订'],
  too_late: ['Too late', '已错过时间'],
  cap: ['Frequency cap reached', '已达发送频次上限'],
  no_id: ['No phone or OpenID', '没有手机号或 OpenID'],
  no_value: ['A variable has no value', '模板变量没有值'],
  refused: ['Refused by your messaging service', '被消息服务拒绝'],
  kind_ended: ['The coupon has ended', '优惠券已停发'],
  over_limit: ['Too many coupons, grants or tags', '持有的券、权益或标签已达上限'],
  too_long: ['A variable is too long', '模板变量超出字数限制'],
  abroad: ['A foreign number', '境外号码'],
  already_sent: ['Already sent', '此前已发送'],
});

const t = texts({
  number: ['Wrong phone or OpenID', '手机号或 OpenID 无效'],
  often: ['The provider’s limit for this member', '已达服务商对该会员的频次限制'],
  unwanted: ['Not subscribed, or blocked', '未订阅、未关注或已拒收'],
  region: ['The template does not serve this phone’s region', '模板不支持该号码所在的地区'],
  word: ['The text has a forbidden word', '内容含有违禁词'],
  address: ['Add the gateway’s address to the app’s IP whitelist', '请把网关的公网地址加入微信的 IP 白名单'],
  value: ['A variable does not fit the template', '变量与模板不符'],
  money: ['The account is empty. Top it up at the provider', '账户余额不足，请到服务商处充值'],
  key: ['The key is not accepted. An admin corrects it under Messages', '密钥无效，请管理员在“消息通道”中更正'],
  template: ['Check that the template and the signature are approved', '请核对模板和短信签名是否已通过审核'],
  other: ['Look up this answer at the provider', '请向服务商查询此返回结果'],
  coded: [(text: string, code: string) => `${text} (${code})`, (text: string, code: string) => `${text}（${code}）`],
});

/** Of the providers' codes. The first that matches counts. */
const KINDS = [
  ['number', /MOBILE_NUMBER|IncorrectPhoneNumber|PhoneNumberParse|^40003$/],
  ['often', /BUSINESS_LIMIT|LimitExceeded\.(PhoneNumber|Delivery)|^(40241|43117)$/],
  ['unwanted', /NumberInBlacklist|CUSTOMER_REFUSED|BLACK_KEY|^(43101|43004|43019)$/i],
  ['region', /NUMBER_NOT_SUPPORTED|SUPPORTED_COUNTRY|RegionInBlacklist|^UnsupportedOperation.*(Region|Phone)/],
  ['word', /CONTENT_ILLEGAL|SensitiveWord|^45168$/],
  ['address', /^40164$/],
  ['value', /PARAM|TemplateParam|ContentLength|UNSUPPORTED_CONTENT|^47003$/],
  ['money', /AMOUNT_NOT_ENOUGH|OUT_OF_SERVICE|InsufficientBalance|Arrears/],
  ['key', /AccessKey|SignatureDoesNotMatch|SignatureFailure|SecretId|^(40001|40013|40125)$/],
  ['template', /Template|SMS_SIGN|SignatureIncorrect|^40037$/i],
] as const;

export function reasonName(reason: string): string {
  if (Object.hasOwn(own, reason)) return textOf(own, reason);
  return t.coded(t[KINDS.find(([, codes]) => codes.test(reason))?.[0] ?? 'other'], reason);
}
