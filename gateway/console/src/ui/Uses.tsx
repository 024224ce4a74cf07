/** Lists what depends on a thing, before the user changes, ends or deletes it. */
import type { Use, Uses } from 'openapi';
import type { JSX } from 'preact';
import { get } from '../core/api';
import { useLoad } from '../core/load';
import { textOf, texts } from '../core/texts';
import { fieldName, valueName } from '../core/words';
import { Table } from './data';
import { Loaded, Notice } from './states';

const t = texts({
  title: ['These use it', '以下内容正在使用它'],
  kind: ['Kind', '类型'],
  name: ['Name', '名称'],
  state: ['State', '状态'],
  more: ['These are only the first 100.', '仅列出前 100 项。'],
  hidden: ['Things that your account cannot see may use it too.', '您的账号无权查看的内容也可能在使用它。'],
  segment: ['Audience', '人群'],
  trait: ['Computed trait', '计算属性'],
  report: ['Saved report', '已保存的报表'],
  coupon: ['Coupon', '优惠券'],
  automation: ['Automation', '自动化'],
  webhook: ['Webhook', '数据推送'],
  template: ['Template', '消息模板'],
  rule: ['Earning rule', '积分规则'],
  campaign: ['Campaign', '活动'],
  draft: ['Draft', '草稿'],
  scheduled: ['Scheduled', '待开始'],
  running: ['Running', '运行中'],
  paused: ['Paused', '已暂停'],
});

const titleOf = ({ kind, name = '', title }: Use): string =>
  title ?? (kind === 'rule' || kind === 'trait' ? fieldName(name) : valueName(kind, name));

function List({ uses, more, hidden, effect }: Uses & { effect?: string }): JSX.Element {
  const columns = [
    { title: t.name, cell: titleOf },
    { title: t.kind, cell: ({ kind }: Use) => textOf(t, kind) },
    { title: t.state, cell: ({ state = '' }: Use) => textOf(t, state) },
  ];
  return (
    <>
      {uses.length > 0 && (
        <Notice tone="warn">
          <p><strong>{t.title}</strong></p>
          {effect && <p>{effect}</p>}
          <Table label={t.title} columns={columns} rows={uses} />
          {more && <p>{t.more}</p>}
        </Notice>
      )}
      {hidden && <p class="muted small">{t.hidden}</p>}
    </>
  );
}

/** `kind` is that of the route. Without a `name`, nothing is read. `effect` says what the change does to the users. */
export function useUses(kind: string, name?: string, effect?: string): { list: JSX.Element; isLoading: boolean } {
  const path = name && `/v1/uses/${kind}/${encodeURIComponent(name)}`;
  const load = useLoad(path ? (signal) => get<Uses>(path, signal) : null, [path]);
  const list = <Loaded load={load}>{(all) => <List {...all} effect={effect} />}</Loaded>;
  return { list, isLoading: load.isLoading };
}
