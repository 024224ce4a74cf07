import type { AccessChange, AccountEntry, AccountForm } from 'openapi';
import type { JSX } from 'preact';
import { call } from '../../core/api';
import { roleNames } from '../../core/roles';
import type { Lines } from '../../core/saving';
import { common, sentences, textOf, texts } from '../../core/texts';
import { Choice, Entry } from '../../ui/fields';
import { type CallerProps, Callers } from './Callers';
import { ChangeDialog, pathOf, SecretDialog, useEntrySave, useSecret } from './changes';
import { useDraft } from './inputs';
import { draftOf, TermsInputs, termsLines, termsOf } from './Terms';
import { words } from './words';

const t = texts({
  hint: ['People who sign in here.', '可以登录控制台的人员。'],
  add: ['New account', '新建账号'],
  search: ['Name, role or scope', '搜索名称、角色或范围'],
  nameRule: ['Letters and digits, or an e-mail address.', '用于登录：字母和数字，或邮箱地址。'],
  role: ['Role', '角色'],
  password: ['Password', '密码'],
  passwordOf: [(name: string) => `The password of ${name}`, (name: string) => `${name} 的密码`],
  sees: [
    'It sees the revenue and all reports, and can list members by their spend. A scope or hidden fields limit that.',
    '该角色还能查看销售额和全部报表，并可按消费金额列出会员。如需限制，请设置数据范围或字段权限。',
  ],
  own: ['Its owner can change it after signing in.', '本人登录后可自行修改。'],
});

const passwords = texts({
  keep: ['Leave it as it is', '保持不变'],
  make: ['Make a new one', '生成新密码'],
  none: ['None: single sign-on', '不设密码（单点登录）'],
});

const duties = texts({
  guide: ['Sees, tags and enrols own customers. Needs a scope.', '查看、录入自己的客户并打标签，须填写数据范围。'],
  agent: ['Finds customers, and corrects their identities.', '查找客户，合并或拆分其身份。'],
  desk: ['An agent who also adjusts points and traits, and gives coupons.', '在客服的基础上，还可调整积分和资料、发放优惠券。'],
  analyst: ['Saves, tags and exports audiences.', '保存和导出人群，批量打标签。'],
  marketer: ['An analyst who also runs automations, within a budget.', '在分析师的基础上，还可在预算内运行自动化。'],
  admin: ['Does everything. With restrictions, has no Settings.', '拥有全部权限；设有范围或字段权限时不能进入设置。'],
});

const linesOf = (account: Omit<AccountForm, 'role'> & { name: string; role?: string }): Lines =>
  [[common.name, account.name], [t.role, textOf(roleNames, account.role ?? '')], ...termsLines(account)];

function Form({ entry, schema, onClose }: CallerProps<AccountEntry>): JSX.Element {
  const [draft, bind] = useDraft<Record<'name' | 'role' | 'password', string>>({
    name: entry?.name ?? '',
    role: entry?.role ?? 'agent',
    password: entry ? 'keep' : 'make',
  });
  const [terms, bindTerms] = useDraft(draftOf(entry));
  const [secret, finish] = useSecret(onClose);
  const name = draft.name.toLowerCase();
  const password = draft.password === 'keep' ? undefined : draft.password === 'make';
  const save = useEntrySave('accounts', { entry, name, linesOf, rewrites: password });
  const change = async (): Promise<void> => {
    const body = { ...(await termsOf(terms, schema, draft.role)), role: draft.role, password };
    const put = (version: number): Promise<AccessChange> => call('PUT', pathOf('accounts', name), { ...body, version });
    finish((await save(linesOf({ ...body, name }), put))?.password);
  };
  if (secret) return <SecretDialog title={t.passwordOf(name)} text={secret} hint={t.own} onClose={onClose} />;
  const duty = sentences(textOf(duties, draft.role), !/guide|admin/.test(draft.role) && t.sees);
  return (
    <ChangeDialog title={entry ? words.edit(name) : t.add} change={change} onClose={onClose}>
      <div class="settings-grid">
        {!entry && <Entry required pattern="\w[\w.@+\-]*" label={common.name} hint={t.nameRule} {...bind('name')} />}
        <Choice label={t.role} hint={duty} choices={Object.entries(roleNames)} {...bind('role')} />
        <Choice label={t.password} choices={Object.entries(passwords).slice(entry ? 0 : 1)} {...bind('password')} />
      </div>
      <TermsInputs schema={schema} bind={bindTerms} role={draft.role} />
    </ChangeDialog>
  );
}

export const Accounts = (): JSX.Element => (
  <Callers<AccountEntry>
    kind="accounts"
    wording={t}
    column={{ title: t.role, cell: ({ role }) => role && <span class="unbroken">{roleNames[role]}</span> }}
    Form={Form}
    linesOf={linesOf}
  />
);
