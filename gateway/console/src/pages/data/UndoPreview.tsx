/** What an undo would take back, and what it leaves (docs/reference/undo.md). */
import type { ImportEntry, UndoPreview as Preview } from 'openapi';
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { sentences, texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Notice } from '../../ui/states';
import { importName } from './imports';

const t = texts({
  people: [(n: string) => `People with data of this import: ${n}.`, (n: string) => `本次导入涉及 ${n} 位客户。`],
  nobody: ['Nobody has data of this import.', '没有客户含有本次导入的数据。'],
  same: ['The undo changes none of their data.', '撤销不会改变他们的数据。'],
  become: [(n: string) => `After the undo they are ${n}.`, (n: string) => `撤销后将变为 ${n} 位。`],
  peopleTitle: ['People', '客户变化'],
  people_gone: ['Removed, because only this import brought them', '仅来自本次导入、将被移除的客户'],
  people_parted: [
    'Separate again, with new One-IDs, because only this import joined them',
    '因本次导入而被合并、将重新拆分出的客户（使用新的 One-ID）',
  ],
  people_changed: ['Stay, with other traits, tags or consent', '保留，但属性、标签或授权会改变的客户'],
  ordersTitle: ['Orders', '订单变化'],
  orders: ['Stay, and get their earlier lines, fields or time back', '保留，但商品明细、字段或时间会恢复原样的订单'],
  net: [
    'Only what changes is listed: not orders that came cancelled, nor people who keep their traits, tags and consent.',
    '以上只列出会变化的部分：不含导入时已取消的订单，也不含属性、标签和授权不变的客户。',
  ],
  goes: ['Taken away', '将撤回'],
  returns: ['Given back', '将恢复'],
  identities: ['Identities, such as phones and cards', '识别号（手机号、会员卡号等）'],
  records: ['Records of automations, also of people who were left out', '自动化记录（含未进入自动化的标记）'],
  links: ['Links between identities', '身份之间的关联'],
  copies: [
    (n: string) => `Some of this data was sent again later, and stays. Such messages: ${n}.`,
    (n: string) => `部分数据之后又被发送过（${n} 条消息），这些内容会保留。`,
  ],
  lost: [
    (n: string) => `People who lose an opt-out, unless you keep it: ${n}.`,
    (n: string) => `若不保留退订，${n} 位客户的退订记录将被撤回。`,
  ],
  campaigns: [
    (n: string) => `People who remain stay in the audiences of campaigns that have started. Check these (${n}):`,
    (n: string) => `撤销后仍存在的会员不会退出已开始的活动。请检查以下活动（${n} 个）：`,
  ],
  mismatched: [
    (n: string) =>
      `Orders will count with coupons that were used again, cancelled or kept by another person. Check them (${n}):`,
    (n: string) => `部分订单所用的优惠券已被再次使用、已作废或将归属他人（共 ${n} 张），请核对：`,
  ],
  copying: ['To remove that data, undo these imports too:', '如需一并移除，请同时撤销以下导入：'],
  stays: ['Not taken back', '无法撤回'],
  gifted: ['People who keep steps of automations that this import began', '因本次导入而进入自动化的客户，已执行的步骤保持不变'],
  giftPoints: ['Points that these steps gave', '这些步骤已赠送的积分'],
  exits: ['People who left an automation because of this import', '因本次导入而退出自动化的客户，不会重新进入'],
  always: [
    'Exports, and changes that were already sent to other systems stay as they are.',
    '已导出的文件，以及已推送给其他系统的变动不会改变。',
  ],
});

const stays = texts({
  spends: ['People whose spends stay paid or refused', '期间有过积分消耗的客户，消耗结果保持不变'],
  overdrawn: ['People whose balance will be negative', '余额将变为负数的客户'],
  refused_links: [
    'People with a refused or replaced identity, at most. It is tried once more, and may fail',
    '有识别号被拒绝或被替换的客户（人数上限），将重试关联，但可能失败',
  ],
  operators: ['People who were unlinked, or had an identity freed', '做过拆分或解绑的客户，操作保持不变'],
  writes: ['People who were changed or tagged by their One-ID', '按 One-ID 修改或打过标签的客户，改动保持不变'],
  limits: ['People of whom a size limit has kept data out', '因容量上限而未写入数据的客户，这些数据不会补回'],
});

type Figure = [name: string, amount: number];

function Figures({ title, of }: { title: string; of: Figure[] }): JSX.Element | null {
  const shown = of.filter(([, amount]) => amount > 0);
  if (!shown.length) return null;
  return (
    <section class="data-figures" aria-label={title}>
      <h3>{title}</h3>
      <dl>
        {shown.map(([name, amount], i) => (
          <div key={i}>
            <dt>{name}</dt>
            <dd>{format.number(amount)}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

const amountsOf = ({ events, counters }: Preview, steps?: string): Figure[] => [
  ...events.flatMap(({ event, count, sums }): Figure[] => [
    [event === steps ? t.records : fieldName(event), count],
    ...Object.entries(sums)
      .filter(() => event !== steps)
      .map(([field, sum]): Figure => [`${fieldName(event)} · ${fieldName(field)}`, sum]),
  ]),
  ...Object.entries(counters).map(([counter, sum]): Figure => [fieldName(counter), sum]),
];

interface Props {
  preview: Preview;
  /** Gives names to those that have sent copies. */
  imports: ImportEntry[];
  stepEvent?: string;
}

export function UndoPreview({ preview, imports, stepEvent }: Props): JSX.Element {
  const amounts = amountsOf(preview, stepEvent);
  const people = (['people_gone', 'people_parted', 'people_changed'] as const).map(
    (name): Figure => [t[name], preview[name]],
  );
  const standing = (Object.keys(stays) as (keyof typeof stays)[]).map(
    (name): Figure => [stays[name], preview.stays[name]],
  );
  const automated: Figure[] = [
    [t.gifted, preview.gifts?.people ?? 0],
    [t.giftPoints, preview.gifts?.points ?? 0],
    [t.exits, preview.exits ?? 0],
  ];
  const lost = preview.lost_withdrawals ?? 0;
  const after = preview.people + preview.people_parted - preview.people_gone;
  const orders: Figure[] = [[t.orders, preview.changed_orders ?? 0]];
  const isSame =
    [...people, ...orders, ...amounts].every(([, amount]) => !amount) && !preview.identities && !preview.links;
  const nameOf = (id: string): string => {
    const found = imports.find((entry) => entry.id === id);
    return found ? importName(found) : id;
  };
  return (
    <>
      <p role="status">
        {sentences(
          preview.people > 0 || !isSame ? t.people(format.number(preview.people)) : t.nobody,
          preview.people_parted > 0 && t.become(format.number(after)),
          preview.people > 0 && isSame && !lost && t.same,
        )}
      </p>
      <Figures title={t.peopleTitle} of={people} />
      <Figures title={t.ordersTitle} of={orders} />
      <Figures title={t.goes} of={[...amounts, [t.identities, preview.identities], [t.links, preview.links]]} />
      <Figures title={t.returns} of={amounts.map(([name, amount]) => [name, -amount])} />
      {!isSame && <p class="muted small">{t.net}</p>}
      {lost > 0 && <Notice tone="warn">{t.lost(format.number(lost))}</Notice>}
      {preview.mismatched_coupons && (
        <Notice tone="warn">
          {t.mismatched(format.number(preview.mismatched_coupons.count))} {preview.mismatched_coupons.first.join(', ')}
        </Notice>
      )}
      {preview.campaigns && (
        <Notice tone="warn">
          {t.campaigns(format.number(preview.campaigns.count))} {preview.campaigns.first.join(', ')}
        </Notice>
      )}
      {preview.copies > 0 && (
        <Notice tone="warn">
          {sentences(t.copies(format.number(preview.copies)), preview.copying_imports.length > 0 && t.copying)}
          {preview.copying_imports.map((id) => (
            <div key={id}>{nameOf(id)}</div>
          ))}
        </Notice>
      )}
      <Figures title={t.stays} of={[...standing, ...automated]} />
      <p class="muted small">{t.always}</p>
    </>
  );
}
