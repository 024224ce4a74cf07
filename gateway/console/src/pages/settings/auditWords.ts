/** Words for the lines of the audit log. An unknown action or key is shown as it is. */
import type { AuditPage } from 'openapi';
import * as format from '../../core/format';
import type { Parts } from '../../core/parts';
import { serverText } from '../../core/refusals';
import { roleNames } from '../../core/roles';
import { language } from '../../core/settings';
import { textOf, texts } from '../../core/texts';
import { consentName, fieldName, namespaceName, tableName, valueName } from '../../core/words';
import { reasons } from '../person/changes/reason';
import { rights } from './Sources';
import { limitsOf } from './Terms';
import { actorOf, permissionName } from './words';

export type Line = AuditPage['lines'][number]['line'] & { changes_parts?: Parts[] };
export type Say = (expression: string) => string;

export const actions = texts({
  sign_in: ['Sign in', '登录'],
  confirm: ['Confirm with the password', '验证登录密码'],
  file_change: ['Change a gateway’s file', '修改网关配置文件'],
  file_password: ['Reset a password', '重置密码'],
  directory_set: ['Change settings', '修改设置'],
  directory_password: ['Change a password', '修改密码'],
  directory_resume: ['Resume restored access', '恢复账号和数据源'],
  coupon_define: ['Save a kind of coupon', '保存优惠券'],
  coupon_end: ['End a kind of coupon', '停发优惠券'],
  schema_apply: ['Change the schema', '修改数据模型'],
  segment_define: ['Save an audience', '保存人群'],
  segment_drop: ['Delete an audience', '删除人群'],
  trait_define: ['Save a computed trait', '保存计算属性'],
  trait_drop: ['Delete a computed trait', '删除计算属性'],
  automation_define: ['Save an automation', '保存自动化'],
  automation_begin: ['Start an automation', '启动自动化'],
  automation_pause: ['Pause an automation', '暂停自动化'],
  automation_resume: ['Resume an automation', '恢复自动化'],
  automation_end: ['End an automation', '结束自动化'],
  automation_drop: ['Delete an automation', '删除自动化'],
  automation_test: ['Send a test message', '发送测试消息'],
  campaign_define: ['Save a campaign', '保存活动'],
  campaign_start: ['Start a campaign', '启动活动'],
  campaign_pause: ['Pause a campaign', '暂停活动'],
  campaign_resume: ['Resume a campaign', '恢复活动'],
  campaign_end: ['End a campaign', '结束活动'],
  campaign_finish: ['Finish a campaign', '活动执行完毕'],
  campaign_drop: ['Delete a campaign', '删除活动'],
  model_define: ['Save a model', '保存预测或推荐模型'],
  model_delete: ['Delete a model', '删除预测或推荐模型'],
  model_accept: ['Accept a prediction’s version', '采用新版预测'],
  model_due: ['Ask for a training', '要求重新训练'],
  model_begin: ['Begin a training', '开始训练'],
  model_finish: ['End a training', '结束训练'],
  feed_confirm: ['Let a feed remove rows', '确认数据流删除'],
  export: ['Export', '导出'],
  export_person: ['Export a person’s data', '导出个人信息'],
  points_report: ['Report of points', '积分报表'],
  update: ['Tag, update or hand over', '打标签、批量修改或交接'],
  import_begin: ['Begin an import', '开始导入'],
  import_end: ['End an import', '结束导入'],
  table_write: ['Change a table’s rows', '修改资料表'],
  undo_preview: ['Preview an undo', '预览撤销'],
  undo: ['Undo an import', '撤销导入'],
  adjust: ['Adjust', '调整积分或资料'],
  enrol: ['Enrol', '录入会员'],
  enrol_trial: ['Try an enrolment', '预检录入会员'],
  reveal: ['Reveal', '查看完整号码'],
  link: ['Link', '合并客户'],
  current: ['Change the phone or e-mail', '更换手机号或邮箱'],
  unlink: ['Unlink', '拆分客户'],
  free: ['Free an identity', '解绑身份'],
  erase: ['Erase', '删除客户'],
  reads: ['Reads', '查询'],
  audit_lines: ['Read the audit log', '查看审计日志'],
  audit_people: ['Read the people of jobs', '查看任务涉及的客户'],
  upgrade: ['Upgrade', '升级'],
  node_task: ['Change nodes', '调整节点'],
  lead: ['Move a shard’s leader', '切换分片主节点'],
  resync: ['Rebuild a replica', '重建副本'],
  mend: ['Repair data', '修复数据'],
  unwatch: ['End the watch of an audience', '取消人群订阅'],
  unwatch_fields: ['End the watch of fields', '取消字段订阅'],
  ignored_clear: ['Clear the list of ignored input', '清空被忽略数据列表'],
  export_more: ['Add people to an export', '补充导出客户'],
  job_end: ['End an export or update', '结束导出或批量修改'],
});

const outcomes = texts({
  OK: ['Done', '成功'],
  UNFINISHED: ['Unfinished', '未结束'],
  INCOMPLETE: ['Stopped early', '已中断'],
  SUMMARY: ['Summary', '汇总'],
  DENIED: ['Denied', '无权限'],
  CONFLICT: ['Conflict', '冲突'],
  INVALID: ['Invalid', '无效'],
  NOT_FOUND: ['Not found', '未找到'],
  TIMEOUT: ['Timed out', '超时'],
  FAILED: ['Failed', '失败'],
});

const parts = texts({
  add: ['add', '新建'],
  change: ['change', '修改'],
  remove: ['remove', '删除'],
  define: ['save', '保存'],
  end: ['end', '停发'],
  coupon: ['coupon', '优惠券'],
  template: ['template', '模板'],
  campaign: ['campaign', '活动'],
  account: ['account', '账号'],
  source: ['source', '数据源'],
  webhook: ['webhook', '推送'],
  labels: ['labels', '显示名称'],
  report: ['report', '报表'],
  segment: ['audience', '人群'],
  trait: ['trait', '属性'],
  automation: ['automation', '自动化'],
  model: ['model', '模型'],
  step: ['step', '步骤'],
  claim: ['Claimed by a guide', '导购认领'],
  version: ['version', '版本'],
  previous: ['previous', '上一版本'],
  fields: ['fields', '字段'],
  import: ['import', '导入编号'],
  message: ['message', '消息'],
  task: ['task', '任务'],
  rules: ['rules', '规则版本'],
  generation: ['generation', '恢复代次'],
  opt_out: ['opt-out', '退订'],
  tags: ['tags', '标签'],
  added: ['added', '添加'],
  removed: ['removed', '移除'],
  job: ['job', '任务编号'],
  condition: ['condition', '条件'],
  hidden: ['some value', '某值'],
  ids: ['identities', '识别号'],
  unset: ['clear', '清空'],
  new_person: ['new', '新会员'],
  known_person: ['already known', '已有记录'],
  feed: ['feed', '数据流'],
  query: ['query', '查询'],
  earlier: ['earlier', '此前已确认'],
  rows: ['rows', '行数'],
  person: ['person', '客户'],
  result: ['person', '客户'],
  left: ['split off as', '拆分为'],
  now: ['now', '现为'],
  merged: ['merged with', '并入的客户'],
  forever: ['for ever', '永久'],
  forced: ['forced', '强制'],
  in_graphs: ['of these only in identity graphs and previews', '其中仅查看身份图谱或预览'],
  visible: ['may see', '有权查看'],
  role: ['role', '角色'],
  rights: ['rights', '权限'],
  manage: ['Settings', '管理设置'],
  design: ['Design the programme', '设计会员体系'],
  scope: ['scope', '数据范围'],
  assign: ['enrols with', '新客归属'],
  rate: ['requests a second', '每秒请求上限'],
  public: ['public', '公开'],
  anonymous: ['identity of visitors', '访客的识别号'],
  password: ['by password', '密码登录'],
  wecom: ['by WeCom', '企业微信登录'],
  proxy: ['by the proxy', '单点登录'],
  wrong_password: ['wrong password', '密码错误'],
  no_account: ['no such account', '账号不存在'],
  attempts: ['further failed attempts in one minute', '一分钟内的其他失败次数'],
  at: ['happened at', '实际发生于'],
  people: ['people', '人数'],
  ticket: ['ticket', '工单号'],
  since: ['since', '起始时间'],
  requests: ['requests', '请求'],
  denied: ['denied', '被拒绝'],
  not_found: ['not found', '未找到'],
});

const isNewNumber = (line: Line): boolean => line.action === 'link' && line['reason'] === 'new_number';

export const actionOf = (line: Line): string => textOf(actions, isNewNumber(line) ? 'current' : line.action);

const IN_COLUMNS = ['time', 'name', 'fingerprint', 'source', 'action', 'outcome'];
const LIMITS = ['fields', 'mask', 'write', 'watch', 'daily', 'budget', 'monthly'];

/** Such as "points +100", "trait birth" or "opt_out marketing.sms". */
const adjustmentOf = (text: string): string =>
  text.replace(/[a-z][\w.]*/g, (word) =>
    Object.hasOwn(parts, word) ? textOf(parts, word) : (text.startsWith('opt_out ') ? consentName : fieldName)(word),
  );

/** Also "guide = g022". */
function updateOf(text: string): string {
  const [name = '', value] = text.split(/ = (.*)/);
  return adjustmentOf(name) + (value ? ` = ${valueName(name, value)}` : '');
}

function plainOf(key: string, value: unknown): string {
  if (Array.isArray(value)) return value.map(String).map(permissionName).join(', ');
  if (typeof value === 'object') return String(Object.values<number>({ ...value }).reduce((all, n) => all + n, 0));
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return key === 'since' || key === 'at' ? format.time(Date.parse(text)) : valueName(key, text);
}

/** Of an account or a source. Undefined: the key is not about those. */
function accessOf(line: Line, key: string, say: Say): string | undefined {
  const value = line[key];
  const named = (text: string): string => `${textOf(parts, key)} ${text}`;
  if (LIMITS.includes(key)) return limitsOf({ [key]: value }).join();
  if (key === 'role') return named(textOf(roleNames, String(value)));
  if (key === 'scope') return named(say(String(value)));
  if (key === 'anonymous') return named(namespaceName(String(value)));
  if (key === 'assign') return named(Object.entries(value ?? {}).map((pair) => updateOf(pair.join(' = '))).join(', '));
  if (key === 'public') return value ? parts.public : '';
  if (key === 'rate' && !value) return '';
  if (key !== 'rights' || !Array.isArray(value)) return undefined;
  // They would make each sign-in long, and follow from its role.
  if (line.action === 'sign_in') return '';
  return named(value.map(String).map((right) => textOf(right in rights ? rights : parts, right)).join(', '));
}

function signInOf({ action, source, outcome }: Line, by: string): string {
  const failure = outcome !== 'OK' && (source ? parts.wrong_password : parts.no_account);
  return [action === 'sign_in' && textOf(parts, by), failure].filter(Boolean).join(' · ');
}

/** The `result` of a line that names a person. */
function resultOf(line: Line, result: string): string {
  if (String(line['person']).startsWith(result)) return '';
  return `${line.action === 'unlink' ? parts.left : parts.now} ${result}`;
}

function detailOf(line: Line, key: string, say: Say): string {
  const value = line[key];
  const access = 'rights' in line ? accessOf(line, key, say) : undefined;
  if (access !== undefined) return access;
  if (key === 'message' && isNewNumber(line)) return String(value).endsWith(' forced') ? parts.forced : '';
  if (key === 'by') return signInOf(line, String(value));
  if (key === 'result' && 'person' in line) return resultOf(line, String(value));
  if (key === 'is_new') return value ? parts.new_person : parts.known_person;
  if ('job' in line && Array.isArray(value)) {
    const items = value.map(String);
    if (key === 'changes') return items.map(updateOf).join(', ');
    const names = items.map((name) => (key === 'ids' ? namespaceName : name.includes('(') ? say : fieldName)(name));
    return names.length ? `${textOf(parts, key)} ${names.join(', ')}` : '';
  }
  const wording = (text: string, i: number): string =>
    line.action === 'adjust' ? adjustmentOf(text) : serverText(text, line.changes_parts?.[i]);
  if (key === 'changes' && Array.isArray(value)) return value.map(String).map(wording).join(' ');
  // The log has a ? in the place of each value of a condition.
  const text =
    key === 'condition' ? say(String(value).replace(/([ (,=<>])\?/g, `$1"${parts.hidden}"`)) : plainOf(key, value);
  if (key === 'reason') return textOf({ ...parts, ...reasons }, text);
  if (key === 'table') return tableName(text);
  if (key === 'namespace') return namespaceName(text);
  const label = textOf(parts, key === 'fields' && line.action === 'reads' ? 'visible' : key);
  const worded = text.replace(/ (forever|forced)$/, (_, word: string) => ` ${textOf(parts, word)}`);
  if (key !== 'entry') return text && `${label} ${worded}`;
  const [verb = '', kind = '', ...name] = text.split(' ');
  return [textOf(parts, verb), textOf(parts, kind), ...(kind === 'labels' ? [] : name)].join(' ');
}

export const detailsOf = (line: Line, say: Say): string =>
  Object.keys(line)
    .filter((key) => !IN_COLUMNS.includes(key) && key !== 'changes_parts')
    .map((key) => detailOf(line, key, say))
    .filter(Boolean)
    .join(' · ');

export function outcomeOf({ action, outcome }: Line): string {
  const isWrongPassword = outcome === 'DENIED' && (action === 'sign_in' || action === 'confirm');
  return textOf(outcomes, outcome in outcomes && !isWrongPassword ? outcome : 'FAILED');
}

const shownOf = (line: Line, say: Say): string =>
  [actorOf(line.source, line.name), actionOf(line), outcomeOf(line), detailsOf(line, say)].join(' ');

/** Is each word of the search in the row, in either language, or among the line's own values? Case is ignored. */
export function isFound(line: Line, search: string, say: Say): boolean {
  const shown = (['en', 'zh'] as const).map((tongue) => language.supposing(tongue, () => shownOf(line, say)));
  const own = Object.values({ ...line, name: '' }).filter((value) => typeof value === 'string');
  const text = [...shown, ...own].join(' ').toLowerCase();
  return search.toLowerCase().split(/\s+/).every((word) => text.includes(word));
}
