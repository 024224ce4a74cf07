/** Makes one person of this one and another. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { may } from '../../../core/session';
import { texts } from '../../../core/texts';
import { Check } from '../../../ui/fields';
import { Notice } from '../../../ui/states';
import { mayWrite } from '../adjust/rights';
import type { Preview } from '../answers';
import { Separations } from '../identities/Evidence';
import { Search } from '../Search';
import { ChangeDialog, type DialogProps, usePlan } from './ChangeDialog';
import { SideCard } from './SideCard';

const t = texts({
  title: ['Link with another profile', '与另一份档案合并'],
  confirm: ['Link', '确认合并'],
  hint: [
    'Find the other profile of this customer. Points and orders add up, and the older One-ID remains.',
    '请查找这位客户的另一份档案。合并后积分和订单累加，保留较早的 One-ID。',
  ],
  find: ['Find the other profile', '查找另一份档案'],
  first: ['This profile', '当前档案'],
  second: ['The other profile', '另一份档案'],
  same: ['That key belongs to this person already.', '该标识已经属于这位客户。'],
  lifts: ['They were unlinked before. Linking ends that separation.', '两人曾被拆分，合并将撤销该次拆分。'],
  force: ['Link them in spite of these rules', '忽略上述规则，强制合并'],
  oneCustomer: ['Both are hers: link them, and keep both cards', '确认属于同一人：合并并保留两张卡'],
  adminMay: ['An admin can link them all the same.', '管理员可以强制合并。'],
});

export function LinkDialog(props: DialogProps & { oneId: string; other?: string }): JSX.Element {
  const [other, setOther] = useState(props.other);
  const [force, setForce] = useState(false);
  const isSame = other === props.oneId;
  const plan = usePlan('link', other && !isSame ? { key: props.oneId, other, force } : null);
  const show = ({ first, second, same_person, lifts = [], obstacles }: Preview): JSX.Element => {
    const isForceable = force || (obstacles.length > 0 && obstacles.every(({ forceable }) => forceable));
    const isOfLimits = obstacles.every(({ reason, namespace: ns }) => reason === 'limit' && ns && mayWrite('id', ns));
    const mayForce = may('erase') || (may('adjust') && isOfLimits);
    if (same_person) return <Notice tone="plain">{t.same}</Notice>;
    return (
      <>
        {isForceable && mayForce && (
          <Check label={may('erase') ? t.force : t.oneCustomer} checked={force} onChange={setForce} />
        )}
        {isForceable && !mayForce && <p class="muted">{t.adminMay}</p>}
        <div class="person-pair">
          {first && <SideCard title={t.first} tone="accent" side={first} schema={props.schema} />}
          {second && <SideCard title={t.second} tone="good" side={second} schema={props.schema} />}
        </div>
        {lifts.length > 0 && (
          <div class="person-evidence">
            <Notice tone="warn">{t.lifts}</Notice>
            <Separations apart={lifts} />
          </div>
        )}
      </>
    );
  };
  const isHeld = plan.preview.data?.same_person;
  return (
    <ChangeDialog {...props} plan={plan} title={t.title} confirm={t.confirm} isHeld={isHeld} show={show}>
      <p class="muted">{t.hint}</p>
      <Search
        label={t.find}
        onPick={(match) => {
          setOther(match.one_id);
          setForce(false);
        }}
      />
      {isSame && <Notice tone="plain">{t.same}</Notice>}
    </ChangeDialog>
  );
}
