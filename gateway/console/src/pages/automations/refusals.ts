/** A server's refusal of a definition, at its card and in the form's words. */
import { ApiError } from '../../core/api';
import { chineseOf } from '../../core/chinese/codes';
import { argsOf, hasCode, type Parts, reworded } from '../../core/parts';
import { serverText } from '../../core/refusals';
import { language } from '../../core/settings';
import { textOf, texts } from '../../core/texts';
import { definitionOf, type Draft, stepOf } from './draft';
import { ENTRY, entryTitle, EXIT } from './Journey';
import { stepTitle } from './lines';
import { words } from './parts';
import { allSteps } from './tree';

/** The places of the name's field and of the time's. No step has these ids. */
export const [TITLE, TIME] = [' title', ' time'];

/** The server's sentences name keys of the definition, or commands. */
const t = texts({
  campaign_at_past: ['This time has passed. Choose a later one.', '该时间已过，请选择之后的时间。'],
  campaign_name_taken: ['This name is in use, or was. Choose another.', '该名称已被使用过，请换一个。'],
  campaign_has_ended: ['This campaign has already been sent or ended.', '该活动已发送完毕或已结束。'],
  campaign_key_fixed: [
    'The campaign has begun, so its audience, its time and its control group stay.',
    '活动已开始，人群、时间和对照组不能再修改。',
  ],
  bad_duration: ['A wait or a rest lasts at most $2 hours, or $3 days.', '等待或间隔最长为 $2 小时或 $3 天。'],
  bad_step_days: ['A number of days is at most $1.', '天数最多为 $1。'],
  bad_step_hours: ['The hours begin and end at the same time.', '开始和结束时间不能相同。'],
  bad_step_rate: ['A batch has at most $1 members.', '每批最多 $1 人。'],
  bad_brake: ['The brake is at most $1.', '每日进入上限最多为 $1。'],
  config_bad_number: ['A number is too large. The most is $2.', '数字过大，最大为 $2。'],
  step_wrong_value: ['The value for “$2” must be $1.', '“$2”应为$1。'],
  step_unknown_trait: ['There is no trait “$2”.', '没有属性“$2”。'],
  step_unknown_consent: ['There is no consent “$1”.', '没有授权“$1”。'],
  step_changes_sum: ['“$2” is a sum, which no step can change.', '“$2”是求和属性，步骤不能修改。'],
  step_last_day: ['Only points that expire can have their own end.', '只有会过期的积分才能单独设置有效期。'],
  post_needs_consent: ['Choose the consent that it needs, or mark it as a service notice.', '请选择“所需授权”，或将它标为服务通知。'],
  coupon_kind_expected: ['This coupon does not exist. Choose another.', '没有这种优惠券，请另选一种。'],
  coupon_kind_ended: ['This coupon has ended. Choose another.', '该优惠券已结束发放，请选择另一种。'],
  coupon_kind_too_early: [
    'The coupon is valid until $2, but this step comes on $3 or later. Choose another coupon, or an earlier time.',
    '该优惠券的有效期至 $2，但此步骤最早在 $3 执行。请改选其他优惠券，或提前时间。',
  ],
  grant_not_declared: ['This level or card does not exist. Choose another.', '没有这个等级或会员卡，请另选一个。'],
  no_such_template: ['The template “$1” was deleted. Choose another.', '模板“$1”已被删除，请另选一个。'],
  run_lacks_coupon: ['The template names a coupon, but no earlier step gives one.', '模板用到了优惠券，但前面的步骤没有发券。'],
  run_lacks_order: ['The template names an order, so it needs one run for each order.', '模板用到了订单，进入频次须为“每笔订单一次”。'],
  run_needs_order: ['“Once for each order” needs orders in the schema.', '“每笔订单一次”需要数据模型中有订单。'],
  offer_never_fits: [
    'The coupon’s name has $2 characters, but the template has room for $4.',
    '优惠券名称有 $2 个字，但模板最多只能容纳 $4 个。',
  ],
});

const FIELDS = { campaign_at_past: TIME, campaign_name_taken: TITLE, bad_title: TITLE, campaign_key_fixed: ENTRY };

export class Misfit extends ApiError {
  /** `place` is a card's id, TITLE or TIME. Empty: the refusal is of the whole. */
  constructor(refusal: ApiError, readonly place: string, readonly fault: string, card?: string) {
    super(refusal.status, refusal.code, card ? `${card}${language.value === 'zh' ? '：' : ': '}${fault}` : fault);
  }
}

function placeOf(draft: Draft, parts: Parts, lead: string): string {
  const [name, column] = [argsOf(parts, 'in_step')?.[0], /:1:(\d+):/.exec(lead)?.[1]];
  const definition = definitionOf(draft);
  const json = JSON.stringify(definition);
  const offset = [...json].slice(0, Number(column) - 1).join('').length;
  const step = allSteps(draft.steps).reverse().find((one) => {
    const own = JSON.stringify(one === draft.steps[0] ? definition.steps[0] : stepOf(one));
    return column ? json.indexOf(own) <= offset && offset < json.indexOf(own) + own.length : one.name.trim() === name;
  });
  const field = Object.entries(FIELDS).find(([code]) => hasCode(parts, code))?.[1];
  const key = /^(audience|when|exit): /.exec(lead)?.[1];
  return field ?? step?.id ?? (key === 'exit' ? EXIT : key || (column && !json.startsWith('[', offset)) ? ENTRY : '');
}

/** For `catch`. Other failures stay as they are. */
export const atCard = (draft: Draft) => (error: unknown): never => {
  if (!(error instanceof ApiError) || error instanceof Misfit || ![400, 403, 409].includes(error.status)) throw error;
  const all = error.parts ?? [{ text: error.message }];
  const parts = all.slice(Math.max(0, all.findIndex(({ code }) => code && code !== 'in_step')));
  const own = parts.find(({ code }) => code && code in t);
  const wording = (code: string) =>
    (code in t ? textOf(t, code) : language.value === 'zh' ? chineseOf(code) : undefined);
  const fault = own ? reworded([own], wording, false) : serverText(parts.map(({ text }) => text).join(''), parts);
  const place = placeOf(draft, all, all[0]?.text ?? '');
  const step = allSteps(draft.steps).find(({ id }) => id === place);
  const cards: Record<string, string> = { [ENTRY]: entryTitle(draft), [EXIT]: words.exit };
  throw new Misfit(error, place, fault, step ? stepTitle(step.name) : cards[place]);
};
