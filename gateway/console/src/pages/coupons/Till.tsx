/** Scans a number, shows its coupon and its member, and uses it. */
import type { ScannedCoupon } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, get, unlessMissing } from '../../core/api';
import { useLoad } from '../../core/load';
import { texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Entry } from '../../ui/fields';
import { Card } from '../../ui/layout';
import { Loaded, Notice } from '../../ui/states';
import { Brief } from '../person/Brief';
import { Issued } from '../person/Coupons';

const t = texts({
  number: ['Coupon number', '券码'],
  hint: ['Scan the code, or type its 20 digits.', '用扫码枪扫描，或输入 20 位券码。'],
  find: ['Look up', '查询'],
  unknown: [
    'There is no such coupon among your customers, or it ended over 90 days ago.',
    '没有找到这张券：券码有误、不属于您的客户，或已过期 90 天以上。',
  ],
  ambiguous: [
    'Two members have this number. Find the member, and use the coupon on that page.',
    '有两位会员持有相同券码。请先查找会员，再在其页面核销。',
  ],
  rewards: [
    'To claim a reward for a member, open that member’s page.',
    '如需代会员兑换奖励，请打开该会员的页面。',
  ],
});

export function Till(): JSX.Element {
  const [typed, setTyped] = useState('');
  const [asked, setAsked] = useState<{ number: string }>();
  const read = (signal: AbortSignal) => unlessMissing(get<ScannedCoupon>(`/v1/coupons/${asked?.number}`, signal));
  const scan = useLoad(asked ? read : null, [asked]);
  const isAmbiguous = scan.error instanceof ApiError && scan.error.code === 'ambiguous';
  // The field is emptied, because a scanner types the next number without selecting the last.
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    setAsked({ number: typed.replace(/\D/g, '') });
    setTyped('');
  };
  return (
    <div class="stack coupons-till">
      <Card>
        <form class="coupons-scan" onSubmit={onSubmit}>
          <Entry autofocus required label={t.number} hint={t.hint} pattern="\s*(\d[\s\-]*){20}" value={typed}
            onChange={(text) => setTyped(text.normalize('NFKC'))} />
          <Button submits kind="primary" busy={scan.isLoading}>{t.find}</Button>
        </form>
      </Card>
      {isAmbiguous ? (
        <Notice tone="warn">{t.ambiguous}</Notice>
      ) : (
        <Loaded load={scan}>
          {(found) =>
            found ? (
              <>
                <Card flush><Issued coupon={found.coupon} oneId={found.one_id} onAdjusted={scan.reload} /></Card>
                <Brief oneId={found.one_id} />
              </>
            ) : (
              <Notice tone="warn"><code>{asked?.number}</code> {t.unknown}</Notice>
            )
          }
        </Loaded>
      )}
      <p class="muted small">{t.rewards}</p>
    </div>
  );
}
