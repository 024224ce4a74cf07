/** Words that several tabs use. */
import { texts } from '../../core/texts';
import { columnName, consentName, menuName, namespaceName, tableName } from '../../core/words';

export const words = texts({
  hint: ['Changes reach all gateways within seconds, and are logged.', '修改将在几秒内对所有网关生效，并记入审计日志。'],
  accounts: ['Accounts', '账号'],
  sources: ['Sources', '数据源'],
  webhooks: ['Webhooks', 'Webhook 推送'],
  fields: ['Fields', '字段'],
  schema: ['Schema', '数据模型'],
  labels: ['Labels', '显示名称'],
  audit: ['Audit log', '审计日志'],
  edit: [(name: string) => `Edit ${name}`, (name: string) => `编辑 ${name}`],
  remove: [(name: string) => `Delete ${name}`, (name: string) => `删除 ${name}`],
  saved: ['Saved.', '已保存。'],
  nothing: ['Nothing here', '暂无内容'],
  time: ['Time', '时间'],
  author: ['By', '操作人'],
  source: ['source', '数据源'],
  key: ['key', '密钥'],
  identity: ['Identity', '识别号'],
  trait: ['Trait', '属性'],
  event: ['Event', '事件'],
  consent: ['Consent', '授权'],
  level: ['Level', '等级'],
  tags: ['Tags', '标签'],
  table: ['Table', '资料表'],
  channels: ['Channels', '来源渠道'],
  zh: ['Chinese label', '中文名称'],
  en: ['English label', '英文名称'],
});

/** Of id:phone, trait:city or level. */
export function permissionName(text: string): string {
  const [name = '', kind] = text.split(':').reverse();
  if (kind === 'table') {
    const [table = '', column] = name.split('.');
    return tableName(table) + (column ? ` › ${columnName(table, column)}` : '');
  }
  return (kind === 'id' ? namespaceName : kind === 'consent' ? consentName : menuName)(name);
}

/** An account, a source and a cluster key may have the same name. */
export function actorOf(source?: string | null, key?: string | null): string {
  if (source) return /^account:(.*)/.exec(source)?.[1] ?? `${words.source} ${source}`;
  return key ? `${words.key} ${key}` : '';
}
