/** Erases a person. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { texts } from '../../../core/texts';
import { Check } from '../../../ui/fields';
import type { Preview } from '../answers';
import { ExportData } from '../ExportData';
import { Others } from '../Others';
import { ChangeDialog, type DialogProps, usePlan } from './ChangeDialog';
import { SideCard } from './SideCard';

const t = texts({
  title: ['Erase this person', '删除该客户的个人信息'],
  confirm: ['Erase', '确认删除'],
  hint: [
    'All identities, traits, points and orders go at once. Backups keep them until they expire; ' +
      'files that were exported are not changed.',
    '全部识别号、属性、积分和订单将立即删除。备份中的数据保留至备份过期，已导出的文件不受影响。',
  ],
  others: [
    'These profiles share an identity with her, and are not erased. If one is hers, link it first, or erase it too.',
    '以下档案与其使用同一号码，不会随之删除。如属同一人，请先合并，或另行删除。',
  ],
  erased: ['To be erased', '将被删除'],
  forever: ['Also refuse all future events of these identities', '同时永久拒收这些识别号的新事件'],
  sure: ['I understand that this cannot be undone', '我已知晓此操作无法撤销'],
});

export function EraseDialog(props: DialogProps & { oneId: string }): JSX.Element {
  const [forever, setForever] = useState(false);
  const [isSure, setSure] = useState(false);
  const plan = usePlan('erase', { key: props.oneId, forever });
  const show = ({ leaves, ...rest }: Preview): JSX.Element => (
    <>
      {leaves && <SideCard title={t.erased} tone="bad" side={leaves} schema={props.schema} />}
      <Others of={rest} text={t.others} />
      <div class="stack tight">
        <Check label={t.forever} checked={forever} onChange={setForever} />
        <Check label={t.sure} checked={isSure} onChange={setSure} />
      </div>
    </>
  );
  return (
    <ChangeDialog {...props} plan={plan} title={t.title} confirm={t.confirm} isHeld={!isSure} show={show}>
      <ExportData oneId={props.oneId} />
      <p class="muted">{t.hint}</p>
    </ChangeDialog>
  );
}
