/** The page: #/coupons lists the kinds, #/coupons/report[/KEY] has figures, and #/coupons/till scans a number. */
import { Plus } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import { ApiError } from '../../core/api';
import { useKinds } from '../../core/kinds';
import { useLoad } from '../../core/load';
import { go, type PageProps } from '../../core/route';
import { isGuide, may } from '../../core/session';
import { texts } from '../../core/texts';
import { Button, Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import './coupons.css';
import { readRows, type Row } from './figures';
import { KindDialog } from './KindDialog';
import { Kinds } from './Kinds';
import { Report } from './Report';
import { Till } from './Till';

const t = texts({
  kinds: ['Kinds', '券种'],
  report: ['Report', '效果报表'],
  till: ['Scan', '核销'],
  new: ['New coupon', '新建优惠券'],
  hint: [
    'A member claims a coupon, or gets it from an automation, an earning rule or a desk.',
    '优惠券可由会员领取，也可通过自动化、积分规则或客服发放。',
  ],
});

const TABS = ['kinds', 'report', 'till'] as const;

/** Null: the account may not see them, as a cashier. */
const readFigures = (signal: AbortSignal): Promise<Row[] | null> =>
  readRows(['kind'], undefined, signal).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 403) return null;
    throw error;
  });

function Tabbed({ parts: [part, by] }: PageProps): JSX.Element {
  const report = useLoad(part === 'report' || part === 'till' ? null : readFigures, [], { keep: true });
  const tabs = TABS.filter((tab) => (tab === 'till' ? may('redeem') : tab === 'kinds' || report.data !== null));
  const open = tabs.find((tab) => tab === part) ?? 'kinds';
  const kinds = useKinds();
  const [isNew, setNew] = useState(false);
  const actions = may('automate') && (
    <Button kind="primary" icon={Plus} disabled={!kinds.data} onClick={() => setNew(true)}>
      {t.new}
    </Button>
  );
  const close = (): void => {
    setNew(false);
    kinds.reload();
  };
  return (
    <Page title={titles.coupons} hint={t.hint} actions={actions}>
      <Tabs label={titles.coupons} tabs={tabs.map((tab) => [tab, t[tab]])} value={open}
        onChange={(tab) => go('coupons', tab)} />
      {open === 'till' ? (
        <Till />
      ) : (
        <Loaded load={kinds}>
          {(all) =>
            open === 'kinds' ? <Kinds kinds={all} report={report} onChanged={kinds.reload} /> : <Report first={by} />}
        </Loaded>
      )}
      {isNew && (
        <KindDialog serial={(kinds.data?.[0]?.serial ?? 0) + 1} onSaved={() => go('coupons')} onClose={close} />
      )}
    </Page>
  );
}

export default function Coupons({ parts }: PageProps): JSX.Element {
  return isGuide() ? <Page title={titles.coupons}><Till /></Page> : <Tabbed parts={parts} />;
}
