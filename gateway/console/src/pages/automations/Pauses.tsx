/** The banner for each pause that no person has made, and the reason of any pause. */
import type { Campaigns } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { seesAutomations, seesCampaigns } from '../../app/pages';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { argsOf, hasCode } from '../../core/parts';
import { serverText } from '../../core/refusals';
import { href } from '../../core/route';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Notice } from '../../ui/states';
import { type Campaign, type Kind, readAutomations, type Saved } from './answers';
import { titleOf } from './parts';
import { reasonName } from './reasons';
import { useTurn } from './turns';

const t = texts({
  stopped: [(title: string) => `“${title}” has paused itself.`, (title: string) => `“${title}”已自动暂停。`],
  open: ['Open it', '去处理'],
  rest: [(n: string) => `${n} more have paused themselves.`, (n: string) => `另有 ${n} 个已自动暂停。`],
  spent: ['Its budget covers no further gift. Raise it, and then resume.', '优惠券或积分预算已不足。请先提高预算，再恢复运行。'],
  coupon: [
    'One of its coupons has ended, or ends too early. Choose another, then resume.',
    '优惠券已停发或来不及发放。请改选其他优惠券，再恢复运行。',
  ],
  braked: [
    'More members would enter than its brake allows in a day. When you resume it, you can leave them out.',
    '当日进入人数已达上限。恢复运行时，可以排除正在等待的会员。',
  ],
  refuses: [
    (name: string, why: string) => `The provider of ${name} refuses. ${why}. Then resume: nobody gets it twice.`,
    (name: string, why: string) => `通道 ${name} 的服务商拒绝发送：${why}。处理后点击“恢复”，不会重复发送。`,
  ],
  skip: ['Skip these members…', '跳过这类会员…'],
  skipTitle: [(code: string) => `Skip this code: ${code}?`, (code: string) => `跳过被 ${code} 拒绝的会员？`],
  skipHint: [
    'Each member who is refused with this code is skipped for good, and the others go on. ' +
      'If the account or the template is at fault, that is everybody: repair it and resume instead.',
    '此后因这个原因被拒的会员将直接跳过，不再补发，其余会员继续发送。如果是账户或模板有问题，所有人都会被跳过，请改为处理后再恢复。',
  ],
  skipNow: ['Skip them and resume', '跳过并恢复'],
});

type Row = Pick<Campaign, 'name' | 'state' | 'reason' | 'reason_parts'> & Partial<Pick<Saved, 'definition'>> &
  { title?: string };

const OWN_PAUSES = [
  'provider_pause', 'budget_pause_figures', 'brake_pause_figures',
  'campaign_pause_late', 'campaign_pause_monthly', 'campaign_pause_restored', 'campaign_pause_sponsor',
  'campaign_pause_unfit',
];
const SHOWN = 3;

export function reasonText({ reason, reason_parts: parts }: Row): string {
  const [channel, code] = argsOf(parts, 'provider_pause') ?? [];
  if (channel && code) return t.refuses(channel, reasonName(code));
  if (hasCode(parts, 'budget_pause_figures')) return t.spent;
  if (hasCode(parts, 'coupon_kind_ended', 'coupon_kind_too_early')) return t.coupon;
  return hasCode(parts, 'brake_pause_figures') ? t.braked : serverText(reason, parts);
}

type SkipProps = { kind: Kind; row: Row; onChange: () => void };

function SkipDialog(props: SkipProps & { code: string; onClose: () => void }): JSX.Element {
  const { kind, row, code, onChange, onClose } = props;
  const turn = useTurn(kind, 'resume', useState(row)[0]);
  const skip = useAction(() => turn({ skip: [code] }).then(onClose).then(onChange));
  return (
    <Dialog title={t.skipTitle(code)} confirm={{ ...skip, text: t.skipNow }} onClose={onClose}>
      <p>{t.skipHint}</p>
    </Dialog>
  );
}

/** It is empty unless a provider's code has caused the pause. */
export function SkipButton(props: SkipProps): JSX.Element | null {
  const [isOpen, setOpen] = useState(false);
  const [, code] = argsOf(props.row.reason_parts, 'provider_pause') ?? [];
  if (!code || !may('automate')) return null;
  return (
    <>
      <Button little onClick={() => setOpen(true)}>{t.skip}</Button>
      {isOpen && <SkipDialog {...props} code={code} onClose={() => setOpen(false)} />}
    </>
  );
}

export function Pauses({ kind, rows, onChange }: { kind: Kind; rows: Row[]; onChange: () => void }): JSX.Element {
  const paused = rows.filter(({ state, reason_parts }) => state === 'paused' && hasCode(reason_parts, ...OWN_PAUSES));
  return (
    <>
      {paused.slice(0, SHOWN).map((row) => (
        <Notice key={row.name} tone="warn">
          <div class="row">
            <span>
              <strong>{t.stopped(titleOf(row.name, row.title ?? row.definition?.title))}</strong> {reasonText(row)}
            </span>
            <a class="button little" href={href(kind, 'saved', row.name)}>{t.open}</a>
            <SkipButton {...{ kind, row, onChange }} />
          </div>
        </Notice>
      ))}
      {paused.length > SHOWN && <Notice tone="warn">{t.rest(format.number(paused.length - SHOWN))}</Notice>}
    </>
  );
}

/** For a page that has not read them. A failed read shows nothing, because that page has its own reads to report. */
export function AllPauses(): JSX.Element {
  const options = { every: 60_000 };
  const readPaused = (signal: AbortSignal): Promise<Campaigns> => get('/v1/campaigns?state=paused', signal);
  const campaigns = useLoad(may('automate') && seesCampaigns() ? readPaused : null, [], options);
  const automations = useLoad(may('automate') && seesAutomations() ? readAutomations : null, [], options);
  return (
    <>
      <Pauses kind="campaigns" rows={campaigns.data?.campaigns ?? []} onChange={campaigns.reload} />
      <Pauses kind="automations" rows={automations.data?.automations ?? []} onChange={automations.reload} />
    </>
  );
}
