/** Deletes an automation, and offers the closed campaigns when there is no room for another. */
import { Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call, get } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { common, texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Notice, toast } from '../../ui/states';
import { pathOf, type Report, type Saved, waitingIn } from './answers';
import { isClosed, titleOf } from './parts';

const AUTOMATIONS_MAX = 32;

const t = texts({
  delete: [(name: string) => `Delete “${name}”?`, (name: string) => `删除“${name}”？`],
  lost: [
    'Members under way get no further step. Gifts and frequency caps stay. A new one of this name goes on from here.',
    '进行中的会员不再执行后续步骤。已发放的积分、标签和发送频次记录会保留；再建同名自动化会接着现有记录继续。',
  ],
  deleted: [(name: string) => `Deleted “${name}”`, (name: string) => `已删除“${name}”`],
  waiting: [(n: string) => `Members who still wait for a step: ${n}`, (n: string) => `仍有 ${n} 位会员在等待后续步骤。`],
  full: ['32 automations are the limit. First delete one, such as a past campaign.', '自动化最多 32 个。请先删除一个，例如已截止的活动。'],
});

export function Delete(props: { name: string; children?: string; onDeleted: () => void }): JSX.Element {
  const [path, title] = [pathOf(props.name), titleOf(props.name)];
  const [isOpen, setOpen] = useState(false);
  const waiting = useLoad(isOpen ? (signal) => get<Report>(path, signal).then(waitingIn) : null, []).data;
  const drop = useAction(async () => {
    await call('DELETE', path);
    toast(t.deleted(title));
    props.onDeleted();
  });
  const confirm = { ...drop, text: common.delete, danger: true };
  const label = [common.delete, props.children].join(' ').trim();
  return (
    <>
      <Button kind={props.children ? undefined : 'quiet'} icon={Trash2} label={label} onClick={() => setOpen(true)}>
        {props.children}
      </Button>
      {isOpen && (
        <Dialog title={t.delete(title)} onClose={() => setOpen(false)} confirm={confirm}>
          <p>{t.lost}</p>
          {waiting ? <Notice tone="warn">{t.waiting(format.number(waiting))}</Notice> : null}
        </Dialog>
      )}
    </>
  );
}

export function Full({ automations, onDeleted }: { automations: Saved[]; onDeleted: () => void }): JSX.Element | null {
  if (automations.length < AUTOMATIONS_MAX) return null;
  return (
    <div class="stack tight">
      <Notice tone="warn">{t.full}</Notice>
      <div class="row">
        {automations.filter(isClosed).map(({ name }) => (
          <Delete key={name} name={name} onDeleted={onDeleted}>
            {titleOf(name)}
          </Delete>
        ))}
      </div>
    </div>
  );
}
