import type { AccessChange, SourceEntry, SourceForm } from 'openapi';
import type { JSX } from 'preact';
import { call } from '../../core/api';
import type { Lines } from '../../core/saving';
import type { Right } from '../../core/session';
import { common, textOf, texts } from '../../core/texts';
import { menuNamespace } from '../../core/words';
import { Dialog } from '../../ui/controls';
import { Badge } from '../../ui/data';
import { Check, Checks, Choice, Entry } from '../../ui/fields';
import { type CallerProps, Callers } from './Callers';
import { ChangeDialog, pathOf, Secret, useEntrySave, useSecret } from './changes';
import { choicesOf, including, useDraft } from './inputs';
import { draftOf, TermsInputs, termsLines, termsOf } from './Terms';
import { TestEvent } from './TestEvent';
import { words } from './words';

const t = texts({
  hint: ['Applications with a key, such as tills and shops.', '凭密钥接入的系统，例如收银机、商城和小程序。'],
  nameRule: ['Lower-case letters, digits, - and _.', '由小写字母、数字、- 和 _ 组成。'],
  add: ['New source', '新建数据源'],
  search: ['Name or scope', '搜索名称或范围'],
  rights: ['Rights', '权限'],
  rate: ['Requests and events a second', '每秒请求和事件上限'],
  unlimited: ['No limit', '不限'],
  public: ['Public', '公开'],
  isPublic: ['Public: the key is in a web page, an app or a mini-program', '公开数据源：密钥会写在网页、App 或小程序中'],
  anonymous: ['Identity of visitors', '访客的识别号'],
  usual: ['The usual one', '默认'],
  publicHint: [
    'It only sends anonymous behaviour. List its events under Permissions for fields, Writes only.',
    '公开数据源只能发送匿名行为。请在“字段权限”的“仅可写入”中列出其事件。',
  ],
  newKey: ['Replace the key. The old one stops working at once', '更换密钥（旧密钥立即失效）'],
  keyOf: [(name: string) => `The key of ${name}`, (name: string) => `${name} 的密钥`],
});

const NAME = '[a-z0-9_][a-z0-9_\\-]*';

export const rights: Record<Exclude<Right, 'manage' | 'design'>, string> = texts({
  write: ['Send events', '发送事件'],
  read: ['Read', '查询客户和报表'],
  schema: ['Read the schema', '读取数据模型'],
  statement: ['Points statements', '查询积分明细'],
  export: ['Export', '导出'],
  watch: ['Watch', '订阅变动'],
  import: ['Import', '导入文件'],
  undo: ['Undo imports', '撤销导入'],
  define: ['Save audiences', '保存人群'],
  tag: ['Tag audiences', '批量打标签'],
  update: ['Hand over', '批量修改属性'],
  automate: ['Automate', '管理自动化'],
  adjust: ['Adjust', '调整积分和资料'],
  redeem: ['Redeem coupons', '兑换与核销优惠券'],
  enrol: ['Enrol', '录入会员'],
  reveal: ['Reveal phones', '查看完整号码'],
  graph: ['Identity graphs', '查看身份图谱'],
  why: ['Reasons of links', '查看关联依据'],
  preview: ['Preview changes', '预览身份变更'],
  link: ['Link', '合并客户'],
  unlink: ['Unlink', '拆分客户'],
  free: ['Free identities', '解绑身份'],
  erase: ['Erase', '删除客户'],
  refused: ['Refused links', '查看未关联身份'],
  ignored: ['Ignored input', '查看被忽略数据'],
  status: ['Cluster status', '查看集群状态'],
});

const linesOf = (source: Partial<SourceForm> & { name: string }): Lines => [
  [common.name, source.name],
  [t.rights, (source.rights ?? []).map((right) => textOf(rights, right)).sort().join(' · ')],
  [t.rate, source.rate ? String(source.rate) : t.unlimited],
  [t.public, source.public ? common.yes : ''],
  [t.anonymous, source.anonymous ? menuNamespace(source.anonymous) : ''],
  ...termsLines(source),
];

function Form({ entry, schema, onClose }: CallerProps<SourceEntry>): JSX.Element {
  const [draft, bind] = useDraft({
    name: entry?.name ?? '',
    rights: entry?.rights ?? ['write'],
    rate: entry?.rate ? String(entry.rate) : '',
    isPublic: entry?.public ?? false,
    anonymous: entry?.anonymous ?? '',
    newKey: !entry,
  });
  const [terms, bindTerms] = useDraft(draftOf(entry));
  const [key, finish] = useSecret(onClose);
  const { name } = draft;
  const save = useEntrySave('sources', { entry, name, linesOf, rewrites: draft.newKey });
  const change = async (): Promise<void> => {
    const body: SourceForm = {
      ...(await termsOf(terms, schema)),
      rights: draft.rights,
      rate: Number(draft.rate) || undefined,
      ...(draft.isPublic && { public: true, anonymous: draft.anonymous || undefined }),
      new_key: draft.newKey,
    };
    const put = (version: number): Promise<AccessChange> => call('PUT', pathOf('sources', name), { ...body, version });
    finish((await save(linesOf({ ...body, name }), put))?.key);
  };
  if (key) {
    const shown = { title: t.keyOf(draft.name), onClose, children: <Secret text={key} /> };
    if (!draft.rights.includes('write')) return <Dialog {...shown} />;
    return <TestEvent {...shown} source={draft.name} secret={key} schema={schema} />;
  }
  const title = entry ? words.edit(entry.name) : t.add;
  const options = including(Object.entries(rights), draft.rights);
  return (
    <ChangeDialog title={title} disabled={!draft.rights.length} change={change} onClose={onClose}>
      <div class="settings-grid">
        {!entry && <Entry required pattern={NAME} label={common.name} hint={t.nameRule} {...bind('name')} />}
        <Entry type="number" label={t.rate} placeholder={t.unlimited} {...bind('rate')} />
      </div>
      <Checks title={t.rights} options={options} values={draft.rights} onChange={bind('rights').onChange} />
      <Check label={t.isPublic} checked={draft.isPublic} onChange={bind('isPublic').onChange} />
      {draft.isPublic && (
        <Choice
          label={t.anonymous}
          hint={t.publicHint}
          choices={[['', t.usual], ...choicesOf(schema.identities, menuNamespace)]}
          {...bind('anonymous')}
        />
      )}
      <TermsInputs schema={schema} bind={bindTerms} />
      {entry && <Check label={t.newKey} checked={draft.newKey} onChange={bind('newKey').onChange} />}
    </ChangeDialog>
  );
}

const rightsCell = (source: SourceEntry): JSX.Element => (
  <>
    {source.public && <Badge tone="accent">{t.public}</Badge>}{' '}
    {source.rights?.map((right) => textOf(rights, right)).join(' · ')}
  </>
);

export const Sources = (): JSX.Element => (
  <Callers<SourceEntry> kind="sources" wording={t} column={{ title: t.rights, cell: rightsCell }} Form={Form}
    linesOf={linesOf} />
);
