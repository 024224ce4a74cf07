/** Claims a member who has no guide. */
import type { JSX } from 'preact';
import { post } from '../../core/api';
import { useAction } from '../../core/load';
import { may, session } from '../../core/session';
import { texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { toast } from '../../ui/states';
import { Allowances } from '../person/Allowances';
import { isUnsure, Unsure } from '../person/changes/repeats';
import { readProfile } from '../person/reads';
import { type KeyDialogProps, useKey } from './key';

export const claimWords = texts({
  title: ['Claim a member', '认领会员'],
  confirm: ['Claim', '确认认领'],
  rule: [
    'You can claim a member who has no guide. Their details and consents stay as they are. Each number that you try ' +
      'uses one claim.',
    '可认领还没有专属导购的会员，其资料和授权保持不变。每个号码无论是否认领成功，都占用 1 次额度。',
  ],
  done: ['This member is your customer now.', '认领成功，现在是您的客户。'],
  yours: ['This is your customer already.', '这位会员已经是您的客户。'],
});

export const mayClaim = (): boolean =>
  may('adjust') && Boolean(session.value?.daily?.claim && session.value.assign?.guide);

export function ClaimDialog({ schema, typed, onOpen, onClose }: KeyDialogProps & { typed?: string }): JSX.Element {
  const { id, key, input, check } = useKey(schema, typed);
  const claim = useAction(async () => {
    if (!check()) return;
    const seen = await readProfile(key, ['traits']);
    const isOwn = seen && seen.traits?.guide === session.value?.assign?.guide;
    const { one_id } = isOwn ? seen : await post<{ one_id: string }>('/v1/people/claim', { key });
    toast(isOwn ? claimWords.yours : claimWords.done);
    onOpen(one_id);
  });
  return (
    <Dialog title={claimWords.title} confirm={{ ...claim, text: claimWords.confirm, disabled: !id }} onClose={onClose}>
      <div class="stack person-form">{input}</div>
      <p class="muted small">{claimWords.rule}</p>
      <Allowances key={claim.error} only="claim" />
      {isUnsure(claim.error) && <Unsure />}
    </Dialog>
  );
}
