/** Parts two people who were merged by mistake. */
import { ArrowLeftRight } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { narrowest } from '../../../core/schema';
import { texts } from '../../../core/texts';
import { consentName, fieldName } from '../../../core/words';
import { Button, Field } from '../../../ui/controls';
import { Badge } from '../../../ui/data';
import { Notice } from '../../../ui/states';
import type { Graph, Preview } from '../answers';
import { Links } from '../identities/Evidence';
import { List } from '../identities/List';
import { labelOf, namespaceOf, strengthOf, useShown } from '../identity';
import { listed } from '../words';
import { ChangeDialog, type DialogProps, usePlan } from './ChangeDialog';
import { SideCard } from './SideCard';

const MOST_LEAVES = 63;
const MOST_NAMED = 5;

const t = texts({
  title: ['Unlink two people', '拆分为两位客户'],
  confirm: ['Unlink', '确认拆分'],
  hint: [
    'Each gets their own traits, points and orders back, and later events will not merge them again.',
    '双方各自取回自己的属性、积分和订单，之后的事件不会再将他们合并。',
  ],
  keeps: ['Keeps the One-ID', '保留 One-ID 的一方'],
  keepsHint: [
    'The other identities stay too, unless only a ticked one connects them.',
    '未勾选的标识也会保留；仅通过已勾选标识关联的，会随之分出。',
  ],
  others: ['Belongs to the other person', '属于另一个人的识别号'],
  follows: ['leaves too', '随之分出'],
  pick: ['Tick an account of the other person to see the preview.', '请勾选属于另一个人的账号，即可看到预览。'],
  tooMany: [`Tick at most ${MOST_LEAVES} identities.`, `最多勾选 ${MOST_LEAVES} 个识别号。`],
  stays: ['Stays', '保留的客户'],
  leaves: ['Leaves', '分出的客户'],
  sharedStays: [
    (ids: string) =>
      `Both have used ${ids}. It stays, with the events that named nothing else. Tick it if it should leave.`,
    (ids: string) => `双方都用过${ids}。它将保留，仅带有该标识的事件也一并保留；如应分出，请勾选。`,
  ],
  sharedLeaves: [
    (ids: string) => `Both have used ${ids}. It leaves, with the events that named nothing else.`,
    (ids: string) => `双方都用过${ids}。它将分出，仅带有该标识的事件也一并分出。`,
  ],
  debt: [
    (side: string, counter: string) => `${side}: ${counter} will be below 0. This person may have spent the other's.`,
    (side: string, counter: string) => `${side}的${counter}将为负数，可能用掉了对方的${counter}。`,
  ],
  lostNo: [
    (side: string, names: string) =>
      `The person under “${side}” will no longer be opted out of ${names}. If they asked to opt out, record it again.`,
    (side: string, names: string) => `${side}将不再带有“${names}”的退订记录。如果是其本人退订的，请重新登记。`,
  ],
  reachable: [
    (names: string) => ` Otherwise their consent to ${names} holds again.`,
    (names: string) => `否则“${names}”将恢复为已同意。`,
  ],
  partedCoupons: [
    (numbers: string) =>
      `These used coupons part from their orders: ${numbers}. If such an order is cancelled, give a new coupon.`,
    (numbers: string) => `以下已使用的优惠券将与其订单分属两人：${numbers}。订单之后如被取消，券不会退回，请补发。`,
  ],
  sharedCoupons: [
    (numbers: string) => `Both people keep these coupons, and each can use them: ${numbers}. Cancel them for one.`,
    (numbers: string) => `双方都将持有以下优惠券，且各自都能使用：${numbers}。请为其中一方作废。`,
  ],
  gifts: [
    (lost: number, regained: number) =>
      `Gifts of automations: ${lost} taken back, ${regained} given back. The two sides do not show this yet.`,
    (lost: number, regained: number) => `自动化的赠礼将收回 ${lost} 份、恢复 ${regained} 份，双方的预览数据尚未计入。`,
  ],
  reached: [
    (side: string, ids: string) => `${side}: messages will go to ${ids}.`,
    (side: string, ids: string) => `${side}：消息将发往${ids}。`,
  ],
  unreached: [
    (side: string) => `${side}: no number will get this person's messages.`,
    (side: string) => `${side}：将没有可接收消息的号码。`,
  ],
  founder: [
    'The One-ID was first given to the person who leaves. If other systems have stored it, swap the sides.',
    '这个 One-ID 最初属于分出的一方。如果其他系统保存过它，请交换双方。',
  ],
  swap: ['Swap', '交换'],
  noData: [
    'One side gets no data. To part two people, choose an account of each.',
    '有一方不会分到任何数据。要拆分两个人，请为双方各选一个账号。',
  ],
  cut: ['These links end', '将断开的关联'],
  cutHint: [
    'A message that named both people counts for its strongest identity.',
    '同时涉及双方的消息，归属于其中优先级最高的识别号。',
  ],
});

/** Refs. Without `stays`, the first identity that does not leave keeps the One-ID. */
export interface Parting {
  stays?: string;
  leaves: string[];
}

const consentsOf = (all: { name: string }[]): string => listed(narrowest(all.map(({ name }) => name)).map(consentName));

function Warnings({ graph, preview, onSwap }: { graph: Graph; preview: Preview; onSwap: () => void }): JSX.Element {
  const shown = useShown();
  const leaving = new Set(preview.leaving_refs);
  const shared = (preview.shared ?? []).map((id, i) => ({ id, ref: preview.shared_refs?.[i] ?? '' }));
  const warnings: string[] = [];
  for (const [leaves, text] of [
    [false, t.sharedStays],
    [true, t.sharedLeaves],
  ] as const) {
    const names = shared.filter(({ ref }) => leaving.has(ref) === leaves).map((one) => labelOf(shown(one)));
    if (names.length > 0)
      warnings.push(text(listed(names.slice(0, MOST_NAMED)) + (names.length > MOST_NAMED ? '…' : '')));
  }
  for (const side of ['stays', 'leaves'] as const) {
    for (const [counter, balance] of Object.entries(preview[side]?.counters ?? {})) {
      if (balance < 0) warnings.push(t.debt(t[side], fieldName(counter)));
    }
    const current = Object.entries(preview[side]?.current ?? {}).map((id) => labelOf(id.join(':')));
    if (preview.stays?.current ?? preview.leaves?.current)
      warnings.push(current.length > 0 ? t.reached(t[side], listed(current)) : t.unreached(t[side]));
    const lost = preview.lost_withdrawals?.filter((no) => no.side === side) ?? [];
    const given = lost.filter((no) => no.given);
    if (lost.length > 0)
      warnings.push(t.lostNo(t[side], consentsOf(lost)) + (given.length > 0 ? t.reachable(consentsOf(given)) : ''));
  }
  if (preview.parted_coupons) warnings.push(t.partedCoupons(listed(preview.parted_coupons)));
  if (preview.shared_coupons) warnings.push(t.sharedCoupons(listed(preview.shared_coupons)));
  if (preview.lost_gifts || preview.regained_gifts)
    warnings.push(t.gifts(preview.lost_gifts ?? 0, preview.regained_gifts ?? 0));
  const sidesWithData = new Set(graph.identities.filter((one) => one.has_data).map(({ ref }) => leaving.has(ref)));
  if (sidesWithData.size < 2 && !graph.identities.some(({ hidden }) => hidden)) warnings.push(t.noData);
  return (
    <div class="stack tight">
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      {preview.founder_leaves && (
        <Notice
          tone="warn"
          action={
            <Button little icon={ArrowLeftRight} onClick={onSwap}>
              {t.swap}
            </Button>
          }
        >
          {t.founder}
        </Notice>
      )}
    </div>
  );
}

export function UnlinkDialog(props: DialogProps & { graph: Graph; start?: Parting }): JSX.Element {
  const { graph, schema } = props;
  const shown = useShown();
  const rankOf = ({ id }: { id: string }): number => strengthOf(namespaceOf(id), schema);
  // The graph's order depends on the order of the merges, so the strongest identity is put first.
  const visible = graph.identities.filter(({ hidden }) => !hidden).sort((a, b) => rankOf(a) - rankOf(b));
  const [leaves, setLeaves] = useState(props.start?.leaves ?? []);
  const [stays, setStays] = useState(props.start?.stays ?? visible.find(({ ref }) => !leaves.includes(ref))?.ref);
  const isComplete = leaves.length > 0 && leaves.length <= MOST_LEAVES;
  const plan = usePlan('unlink', isComplete ? { key: stays, leaves } : null);
  const leaving = new Set(plan.preview.data?.leaving_refs);
  const without = (ref: string): string[] => leaves.filter((other) => other !== ref);
  const keep = (ref: string): void => {
    setStays(ref);
    setLeaves(without(ref));
  };
  // An identity that is not ticked stays if it can. So the ends of the cut must be ticked, or they would change sides.
  const swap = ({ cut = [] }: Preview): void => {
    const ends = new Set([stays, ...cut.flatMap((link) => [link.from_ref, link.to_ref])]);
    setStays(leaves[0]);
    setLeaves(visible.map(({ ref }) => ref).filter((ref) => ends.has(ref) && !leaving.has(ref) && ref !== leaves[0]));
  };
  const show = (preview: Preview): JSX.Element => (
    <>
      <div class="person-pair">
        {preview.stays && <SideCard title={t.stays} tone="accent" side={preview.stays} schema={schema} />}
        {preview.leaves && <SideCard title={t.leaves} tone="good" side={preview.leaves} schema={schema} />}
      </div>
      <Warnings graph={graph} preview={preview} onSwap={() => swap(preview)} />
      <section class="person-evidence" aria-label={t.cut}>
        <h3>{t.cut}</h3>
        <p class="muted small">{t.cutHint}</p>
        <Links links={preview.cut ?? []} first={3} />
      </section>
    </>
  );
  return (
    <ChangeDialog {...props} plan={plan} title={t.title} confirm={t.confirm} show={show}>
      <p class="muted">{t.hint}</p>
      <div class="person-pair">
        <Field label={t.keeps} hint={t.keepsHint}>
          <select value={stays} onChange={(event) => keep(event.currentTarget.value)}>
            {visible.map((one) => (
              <option key={one.ref} value={one.ref}>
                {labelOf(shown(one))}
              </option>
            ))}
          </select>
        </Field>
        <div class="field person-leavers">
          <span class="field-label">{t.others}</span>
          <List
            label={t.others}
            identities={visible.filter(({ ref }) => ref !== stays)}
            schema={schema}
            chosen={leaves}
            onToggle={(ref) => setLeaves(leaves.includes(ref) ? without(ref) : [...leaves, ref])}
            after={({ ref }) => leaving.has(ref) && !leaves.includes(ref) && <Badge tone="good">{t.follows}</Badge>}
          />
        </div>
      </div>
      {!isComplete && <Notice tone="plain">{leaves.length > 0 ? t.tooMany : t.pick}</Notice>}
    </ChangeDialog>
  );
}
