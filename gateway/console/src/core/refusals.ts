/** The servers' refusals, in the reader's language, and without the words that are meant for programs. */
import { ApiError } from './api';
import { chineseOf } from './chinese/codes';
import { hasCode, type Parts, partsOf, reworded, type Wording } from './parts';
import { language } from './settings';
import { textOf, texts } from './texts';

const t = texts({
  place: ['$&', '第 $1 行第 $2 列'],
  operator: ['; ask your operator', '，请联系运维人员'],
});

const withPlace = (text: string): string => text.replace(/^schema:(\d+):(\d+)/, t.place);

const BUDGETS = new Map([['coupons', '优惠券'], ['grants', '等级和会员卡']]);

/** A marketer's refusal names a counter, or one of the two budgets that are built in. */
const withBudgets = (parts: Parts): Parts =>
  parts.map((part) =>
    hasCode([part], 'marketer_lacks_counter', 'marketer_over_budget')
      ? { ...part, args: part.args?.map((arg) => BUDGETS.get(String(arg)) ?? arg) }
      : part);

/** Sentences that would lose their sense without their command, or that name a key which a form has a label for. */
const ON_PAGES = texts({
  automations_held: ['After a restore, no step runs until your operator ends the hold.', '数据恢复后自动化已挂起，运维人员解除后才会继续。'],
  change_needs_convert: ['the stored values must be converted first: $1', '须先转换已有的值：$1'],
  coupon_kind_expected: ['there is no such coupon', '没有这种优惠券'],
  segment_in_campaigns: ['campaigns use this audience; edit or end them first', '有活动正在使用该人群，请先修改或结束这些活动'],
  import_id_unknown: ['there is no such import', '没有该导入记录'],
  as_of_out_of_range: ['the time of the export is in the future, or too early', '导出时间晚于现在，或过于久远'],
  as_of_needs_key: ['the time of the export dates only balances, and orders with a number', '导出时间只适用于余额和带订单号的订单'],
  choose_sheet: ['$1; choose one: $2', '$1，请选择一个工作表'],
  bad_event_measure: ['expected a count, or a sum or another figure of a field of $2', '应为次数、人数，或 $2 某个字段的总和等统计值'],
  walk_ins_need_true: ['a report with walk-ins cannot be limited to an audience', '包含散客的报表不能限定人群'],
  narrow_events: ['choose fewer days, a narrower filter or fewer groups', '请缩短时段、收窄筛选条件或减少分组'],
  note_no_period: ['the report covers only the last $1 days of $2', '报表只包含 $2 最近 $1 天的数据'],
  run_lacks_order: [
    'the template names an order, so members must enter once for each order',
    '模板用到了订单信息，进入频次须为“每笔订单一次”',
  ],
  coupon_kind_days_order: ['the last day is before the first', '开始日期不能晚于截止日期'],
  earn_ends_too_early: ['the last day is before the first', '截止日期不能早于开始日期'],
  bad_starts: ['a first day needs members who match already, and is not after the last', '开始日期须包含已符合条件的会员，且不能晚于截止日期'],
  coupon_kind_past: ['the last day has passed', '有效期的截止日期不能早于今天'],
  grant_in_past: ['the last day has passed', '截止日期不能早于今天'],
  grant_length_form: ['the length is 1 to $1 days, or 1 to $2 months', '时长须为 1 到 $1 天，或 1 到 $2 个月'],
  coupon_kind_fixed: ['“$1” has been given, so its benefit and its days are fixed', '优惠券“$1”已发放，面值和有效期不能再修改'],
  coupon_kind_shops: ['limit it either to shops or to their properties', '限定门店和限定门店属性只能选其一'],
  coupon_claimed_enough: ['the member has claimed this coupon as often as one may', '该会员领取这种优惠券的次数已达上限'],
  coupon_without_claim: ['“$1” cannot be claimed, only given', '“$1”未开放领取，只能发放'],
  coupon_name_shared: ['a counter has the code “$1”; choose another', '编号“$1”已被一个累计值使用，请换一个'],
  claim_condition_unfit: [
    'the rules for claiming “$1” cannot be tested, so nothing was spent; save the coupon again',
    '无法判断“$1”的领取条件，未扣除积分，请重新保存该优惠券',
  ],
  in_claim_condition: ['who may claim it', '领取条件'],
  marketer_over_stock: ['your budget allows a stock of at most $1; set one, or ask an admin', '按您的预算，须设置不超过 $1 张的库存'],
  claim_not_granted: ['your account cannot claim members; ask an admin', '您的账号不能认领会员，请联系管理员'],
  sales_need_assign: ['your account names no guide; ask an admin', '您的账号没有对应的导购：请管理员在“新客归属”中填写导购工号'],
  template_needs_code: ['enter the provider’s ID of the approved text', '请填写服务商审核通过的模板编号'],
  abroad_needs_sms: ['only an SMS has a template ID for foreign numbers', '只有短信才有境外号码的模板编号'],
  link_needs_wechat: ['only a WeChat message opens a page', '只有微信消息才能带链接'],
  link_needs_program: ['an official account’s link needs the mini-program’s AppID', '公众号消息的链接需要填写小程序 AppID'],
  queues_need_pull: ['fetching from Aliyun needs the names of the queues', '从阿里云主动拉取时，须填写队列名称'],
  step_changes_kind: ['step “$1” cannot change its kind; add one with another name', '步骤“$1”不能改变类型，请另加一个不同名称的步骤'],
});

/** A command, its option or a route. */
const COMMAND = /oneid(ctl|-[a-z]+ -)|\/v1\/|(^|[\s'`(“（，、：；])--[a-z]/;
/** A key of YAML with its value, or the file that has it. */
const KEY = /(['`“]|\p{sc=Han} ?)[a-z_]+: [\w[{]|cluster\.yml/u;
const FOR_OPERATOR =
  /oneidctl (resume|upgrade|directory|webhook|account|schema|check|hash|node|key|status)|oneid-feed|cluster\.yml/;

/** A text says what is wrong, and then how to mend it. Each of its sentences ends before a clause that `isCut`. */
function without(text: string, isCut: (clause: string, isFirst: boolean) => boolean): string {
  const split = (all: string, after: RegExp): string[] => all.replace(after, '$&\0').split('\0');
  const plain = text.replace(/ ?[(（][^()（）]*[)）]/g, (aside) => (COMMAND.test(aside) ? '' : aside));
  const kept = split(plain, /[;.] |[；。]/g).map((sentence, i) => {
    const clauses = split(sentence, i > 0 ? /, (?=or )|，(?=或)/g : /[:,] |[：，]/g);
    const at = clauses.findIndex((clause) => isCut(clause, i === 0));
    return at < 0 ? sentence : clauses.slice(0, at).join('').replace(/[:,] $/, '; ').replace(/[：，]$/, '；');
  }).join('');
  return kept === text ? text : kept.replace(/[;.] ?$|[；。]$/, '') + (FOR_OPERATOR.test(text) ? t.operator : '');
}

/** Such as `definition:1:29: ` or `if: column 3: `. A time of day and a cell's row and column stay. */
const withoutPlaces = (text: string): string =>
  text
    .replace(/(^|: |：)([^:：]*:\d+:\d+)(: |：)/g, (all, before: string, place: string) =>
      (/[T ]\d\d:\d\d:\d\d$/.test(place) ? all : before))
    .replace(/(^|: |：|[(（])([a-z_]+(: |：)|\p{sc=Han}{1,4}：)?(column \d+(: |：)|第 \d+ 个字符：)+/gu, '$1');

const inLanguage = (text: string, parts: Parts | undefined, wording: Wording): string =>
  language.value === 'zh'
    ? reworded(withBudgets(partsOf(text, parts)), (code) => wording(code) ?? chineseOf(code), true)
    : reworded(partsOf(text, parts), wording, false);

const onPages: Wording = (code) => (Object.hasOwn(ON_PAGES, code) ? textOf(ON_PAGES, code) : undefined);

/** For the operator's pages, where a command is the remedy. */
export const operatorText = (text: string, parts: Parts | undefined): string =>
  inLanguage(text, parts, () => undefined);

/** For the editor of the schema's text, whose user needs its places and keys. */
export const editorText = (text: string, parts: Parts | undefined): string =>
  withPlace(without(inLanguage(text, parts, onPages), (clause) => COMMAND.test(clause)));

/** Of any sentence that a server has written. `parts` is the key beside it. `english` has a page's own wordings. */
export function serverText(text: string, parts: Parts | undefined, english: Record<string, string> = {}): string {
  const own = new Map(language.value === 'zh' ? [] : Object.entries(english));
  const worded = inLanguage(text, parts, (code) => own.get(code) ?? onPages(code));
  return without(withoutPlaces(worded), (clause, isFirst) => COMMAND.test(clause) || (!isFirst && KEY.test(clause)));
}

const REFUSED = ['The request was refused.', '请求未被接受。'] as const;
const DENIED = ['Your account may not do this.', '您的账号没有此权限。'] as const;
const CONFLICT = ['This is not possible at present.', '当前无法执行此操作。'] as const;
const OFTEN = ['Too many requests. Wait a moment.', '请求过于频繁，请稍后再试。'] as const;
const AWAY = ['The cluster is busy or partly away.', '集群繁忙或部分不可用。'] as const;

/** By each error code of the gateway. */
export const headings = texts({
  network: ['The gateway does not answer.', '网关没有响应。'],
  invalid: REFUSED,
  syntax: REFUSED,
  bad_request: REFUSED,
  bad_gzip: REFUSED,
  bad_encoding: REFUSED,
  method_not_allowed: REFUSED,
  unauthorized: ['You are not signed in.', '您尚未登录。'],
  forbidden: DENIED,
  identity_in_url: DENIED,
  no_account: DENIED,
  wrong_state: DENIED,
  wecom_failed: ['A call of WeCom has failed.', '调用企业微信失败。'],
  other_account: ['Another account has signed in. Reload the page.', '已登录其他账号，请刷新页面。'],
  needs_password: ['Enter your password again.', '请再次输入密码。'],
  wrong_password: ['The password is wrong.', '密码不正确。'],
  needs_export: [
    'This would list single customers, and your account may not export. Choose fewer or wider groups.',
    '结果会细到单个客户，而您的账号没有导出权限。请减少分组，或改用更粗的分组。',
  ],
  over_allowance: ['This is over today’s allowance. An admin can raise it.', '已超出今日额度，可请管理员调高。'],
  target_not_allowed: ['Webhooks may not post to this address.', '不允许向该地址推送。'],
  not_found: ['Not found.', '未找到。'],
  conflict: CONFLICT,
  changed: CONFLICT,
  refused: CONFLICT,
  own_account: CONFLICT,
  in_file: ['This is defined in a file. Ask your operator.', '该项定义在配置文件中，请联系运维人员修改。'],
  no_secret: ['The gateway lacks its secret. Ask your operator.', '网关缺少密钥文件，请联系运维人员。'],
  short: ['The balance is too small.', '余额不足。'],
  outranked: ['A value of a stronger source stays.', '该值来自优先级更高的来源，未被修改。'],
  no_room: ['This person has too many tags or values.', '该客户的标签或取值已达上限。'],
  not_valid: ['The coupon’s condition is not met.', '不满足优惠券的使用条件。'],
  used: ['The coupon is used.', '该优惠券已使用。'],
  expired: ['The coupon has expired.', '该优惠券已过期。'],
  over_limit: ['This person may get no more of these coupons.', '该客户的优惠券数量已达上限。'],
  ambiguous: ['Two members have this number.', '有两位会员持有相同券码。'],
  not_held: ['An earlier time can be given only after a restore.', '只有在恢复备份之后，才能指定较早的时间。'],
  sold_out: ['It is sold out.', '已兑完。'],
  not_eligible: ['This person may not claim it.', '该客户不符合领取条件。'],
  ended: ['It can no longer be claimed.', '已停止领取。'],
  bad_token: ['The token is not valid.', '令牌无效。'],
  not_open: ['This has ended already.', '该项已经结束或已收回。'],
  erased: ['This person was erased.', '该客户已被删除。'],
  too_old: ['This is no longer available. Begin again.', '内容已过期，请重新开始。'],
  undone: ['This import was undone.', '该导入已撤销。'],
  too_large: ['This is too large.', '内容过大。'],
  busy: OFTEN,
  rate_limited: OFTEN,
  too_many_streams: OFTEN,
  internal: ['Something has failed.', '出现错误。'],
  overloaded: AWAY,
  timeout: AWAY,
  unavailable: AWAY,
});

type Code = keyof typeof headings;
const isCode = (code: string): code is Code => Object.hasOwn(headings, code);

/** A proxy's answer has no code. */
const BY_STATUS: Record<number, Code> = {
  400: 'invalid',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'not_found',
  409: 'conflict',
  413: 'too_large',
  429: 'busy',
  503: 'unavailable',
  504: 'unavailable',
};

export function headingOf(error: Error): string {
  if (!(error instanceof ApiError)) return error instanceof TypeError ? headings.network : headings.internal;
  return headings[isCode(error.code) ? error.code : (BY_STATUS[error.status] ?? 'internal')];
}
