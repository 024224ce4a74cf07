/** A saved automation or campaign: its state, its results in money, and its members by step. */
import { Copy, Pause, Pencil, RefreshCw } from 'lucide-preact';
import type { CampaignResults } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call, get } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { go } from '../../core/route';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { Button, Tabs } from '../../ui/controls';
import { Page } from '../../ui/layout';
import { Failure, Loaded, Notice } from '../../ui/states';
import { Gone } from '../messages/Gone';
import { type Kind, pathOf, type Report, type Saved } from './answers';
import { CouponEffect } from './CouponNotes';
import { Delete, End } from './Delete';
import { draftOf } from './draft';
import { Effect } from './Effect';
import type { Setting } from './Form';
import { Back, isClosed, State, titleOf } from './parts';
import { reasonText, SkipButton } from './Pauses';
import { Progress } from './Progress';
import { Remarks } from './Remarks';
import { Resume } from './Resume';
import { allSteps } from './tree';
import { versionOf } from './turns';

const t = texts({
  refresh: ['Refresh', '刷新'],
  edit: ['Edit', '编辑'],
  copy: ['Copy', '复制'],
  pause: ['Pause', '暂停'],
  paused: ['Nobody enters or gets a step until you resume it.', '恢复之前，不会有会员进入，也不会执行任何步骤。'],
  closed: ['To reach those who have not entered yet, edit the last day.', '如需覆盖尚未进入的会员，请先编辑进入截止日期。'],
  draft: ['This is a draft. Choose Edit to start it.', '这是草稿，不会发送。点击“编辑”即可启动。'],
  effect: ['Results', '效果'],
  window: ['Days after the entry', '观察天数'],
  days: [(n: number) => `${n} days`, (n: number) => `${n} 天`],
});

const DAYS = [3, 7, 14, 30];
const [BUSY_MS, QUIET_MS] = [2000, 30_000];

/** A campaign that is to start at once, or that has nobody left and is about to end, has work due too. */
function isBusy({ state, campaign, steps }: Report): boolean {
  if (state === 'scheduled') return Date.parse(campaign?.at ?? '') < Date.now() + QUIET_MS;
  if (steps.some(({ sending }) => sending) || state === 'starting') return true;
  return state === 'running' && (steps.some(({ due }) => due) || (!!campaign && !steps.some(({ waiting }) => waiting)));
}

const pauseAfter = (report: Report): number | undefined =>
  isBusy(report) ? BUSY_MS : ['running', 'scheduled'].includes(report.state) ? QUIET_MS : undefined;

/** One that has started at once shows when that was. */
const startOf = (report: Report | undefined, at: string): string =>
  at === 'now' && report?.campaign?.at ? format.time(Date.parse(report.campaign.at)) : at;

interface Props extends Setting {
  kind: Kind;
  name: string;
  /** From the list of automations. With it, one can be paused while its figures are slow or fail. */
  listed?: Saved;
}

export function Results({ kind, name, listed, ...setting }: Props): JSX.Element {
  const { names: { schema }, webhooks, onSchema } = setting;
  const path = pathOf(name, kind);
  const [days, setDays] = useState(7);
  const report =
    useLoad((signal) => get<Report>(path, signal), [setting.names], { keep: true, againAfter: pauseAfter });
  const isLive = report.data !== undefined && isBusy(report.data);
  const hasEntries = Boolean(report.data?.entered || report.data?.campaign?.figures?.entered);
  const readResults = (signal: AbortSignal): Promise<CampaignResults> => get(`${path}/results?days=${days}`, signal);
  const every = isLive ? 5 * BUSY_MS : undefined;
  const results = useLoad(hasEntries ? readResults : null, [setting.names, days, isLive], { keep: true, every });
  const saved = (report.isLoading || report.error ? listed : undefined) ?? report.data;
  const pause = useAction(() => call('POST', `${path}/pause`).then(onSchema));
  const back = <Back kind={kind} />;
  if (!saved) return <Page title={titleOf(name)} hint={back}><Loaded load={report}>{() => null}</Loaded></Page>;

  const { state, definition } = saved;
  const draft = draftOf(name, definition);
  const title = titleOf(name, definition.title);
  const records = draft.at === undefined
    ? `${schema.step_event} where automation = ${quoted(name)}`
    : `${schema.campaign_step_event} where campaign = ${quoted(name)}`;
  const isOn = state !== 'draft' && state !== 'ended';
  const stop = { kind, title, shown: saved };
  const actions = (
    <>
      <State {...saved} />
      <Button kind="quiet" icon={RefreshCw} label={t.refresh} busy={report.isLoading} onClick={onSchema} />
      {may('automate') && (
        <>
          {(kind === 'automations' || !isOn) && <Delete {...stop} onDone={() => go(kind)} />}
          {isOn && <End {...stop} onDone={kind === 'campaigns' ? onSchema : () => go('campaigns')} />}
          {state === 'paused' && <Resume key={versionOf(saved)} {...stop} onChange={onSchema} />}
          {isOn && state !== 'paused' && (
            <Button icon={Pause} busy={pause.isBusy} onClick={pause.run}>{t.pause}</Button>
          )}
          {draft.at && <Button icon={Copy} onClick={() => go(kind, 'copy', name)}>{t.copy}</Button>}
          {state !== 'ended' && <Button icon={Pencil} onClick={() => go(kind, 'edit', name)}>{t.edit}</Button>}
        </>
      )}
    </>
  );
  return (
    <Page title={title} hint={back} actions={actions}>
      {pause.error && state !== 'paused' && <Failure error={pause.error} />}
      {state === 'draft' && <Notice tone="accent">{t.draft}</Notice>}
      {state !== 'ended' && <Gone {...setting} steps={allSteps(draft.steps)} />}
      {state === 'paused' && (
        <Notice tone="warn">
          <p>{t.paused}</p>
          <div class="row">{reasonText(saved)}<SkipButton kind={kind} row={saved} onChange={onSchema} /></div>
          {isClosed(saved) && <p>{t.closed}</p>}
        </Notice>
      )}
      {hasEntries && (
        <section class="stack" aria-label={t.effect} aria-busy={results.isLoading}>
          <div class="row">
            <h2 class="grow">{t.effect}</h2>
            <span class="muted small" aria-hidden>{t.window}</span>
            <Tabs label={t.window} tabs={DAYS.map((n) => [n, t.days(n)])} value={days} onChange={setDays} />
          </div>
          <Loaded load={results}>
            {(data) => (
              <Effect results={data} stopped={report.data?.steps.reduce((sum, step) => sum + step.stopped, 0)}>
                <CouponEffect plan={draft} days={data.days} records={records} />
              </Effect>
            )}
          </Loaded>
        </section>
      )}
      <Loaded load={report}>
        {({ notes, notes_parts }) => state !== 'ended' && (
          <Remarks notes={notes} parts={notes_parts} steps={allSteps(draft.steps)} webhooks={webhooks} />
        )}
      </Loaded>
      <Progress {...setting} records={records} report={state === 'draft' ? undefined : report.data}
        draft={{ ...draft, title, at: draft.at && startOf(report.data, draft.at) }} />
    </Page>
  );
}
