/** The outcome of a change, with the way to the other person. It takes the focus from the dialog. */
import { X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { common, texts } from '../../../core/texts';
import { Button } from '../../../ui/controls';
import { Notice } from '../../../ui/states';
import { Brief } from '../Brief';
import { Others } from '../Others';
import { type Done, mayMerge } from './ChangeDialog';

const t = texts({
  unlink: ['Unlinked. This is the person who left:', '已拆分。分出的客户：'],
  link: ['Linked. The two profiles are one person.', '已合并，两份档案现为同一位客户。'],
  free: ['Freed. The old owner has kept all data.', '已解绑，原持有人的数据均已保留。'],
  given: ['Freed, and given to this person:', '已解绑，并转给这位客户：'],
  current: ['The phone is changed. Messages now go to the new number.', '手机号已更换，今后的消息将发往新号码。'],
  remain: ['These profiles shared an identity with her, and were not erased.', '以下档案曾与其使用同一号码，未被删除。'],
  erase: ['Erased. Keep the One-ID to see this receipt again.', '已删除。凭 One-ID 可随时再次查看回执。'],
});

export function Result({ done, here, onClose }: { done: Done; here: string; onClose: () => void }): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  useEffect(() => frame.current?.focus(), []);
  const hasOther = !mayMerge(done) && done.oneId !== here;
  return (
    <div ref={frame} class="person-result stack" tabIndex={-1}>
      <Notice tone="good" action={<Button little kind="quiet" icon={X} label={common.close} onClick={onClose} />}>
        <div class="stack tight">
          {hasOther && done.action === 'free' ? t.given : t[done.action]}
          {hasOther && (
            <div class="person-briefs">
              <Brief oneId={done.oneId} />
            </div>
          )}
        </div>
      </Notice>
      <Others of={{ refused: done.refused }} text={t.remain} />
    </div>
  );
}
