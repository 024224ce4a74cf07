/** The journey of a saved automation or campaign, with the members at each card. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { common, sentences, texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { Facts } from '../../ui/data';
import { Drill } from '../../ui/Drill';
import { Card } from '../../ui/layout';
import { Sentence, useSentence } from '../../ui/Sentence';
import { Phone } from '../messages/Phone';
import { type Report, waitingIn } from './answers';
import { budgetedCounter, budgetedCoupon, type Draft, type Lane, type StepDraft } from './draft';
import type { Setting } from './Form';
import { ENTRY, EXIT, Journey, startText } from './Journey';
import { froms, isGift, onces, quantityText, stepName, stepText, words } from './parts';
import { outcomes, reasonName } from './reasons';
import { allSteps, giftsBefore } from './tree';

const t = texts({
  people: ['Members by step', '各步骤人数'],
  hint: ['Click a figure for its members, and a card for its details.', '点击数字查看是哪些会员，点击卡片查看详情。'],
  unknown: [
    'Unknown: no clear answer came from the provider. The message may have arrived, so it is not sent again.',
    '结果未知：未收到服务商的明确答复。消息可能已送达，因此不会重发。',
  ],
  closed: [
    (hours: string) => `Messages are waiting for the sending hours, ${hours}.`,
    (hours: string) => `现在不在发送时段，消息会等到 ${hours} 再发送。`,
  ],
  skipped: ['Skipped also counts the control group.', '“已跳过”含对照组中同样不符合条件的会员。'],
  again: ['A member who has entered several times counts once.', '多次进入的会员只计一次。'],
  entered: ['Entered', '已进入'],
  entering: ['Waiting to enter', '等待进入'],
  underWay: ['Under way', '进行中'],
  exited: ['Exited', '已退出'],
  members: [(n: string) => ` · ${n}`, (n: string) => ` · ${n} 人`],
  points: ['Points given', '已发放积分'],
  coupons: ['Coupons given', '已发放优惠券'],
  grants: ['Levels and cards given', '已赠送等级和会员卡'],
  budget: [(n: string) => `of a budget of ${n}`, (n: string) => `预算 ${n}`],
  rules: ['Rules', '规则'],
});

function Rules({ draft }: { draft: Draft }): JSX.Element {
  const { when, at, once, rest, brake, from, exit, control, take_back } = draft;
  const facts: [string, ComponentChildren][] = [
    [words.when, when ? <Sentence text={when} /> : words.everybody],
    [words.at, at && startText(at)],
    [words.starts, draft.starts],
    [words.ends, draft.ends],
    [words.once, !at && onces[once]],
    [words.rest, rest && quantityText(rest)],
    [words.brake, brake && format.number(Number(brake))],
    [words.from, !at && froms[from]],
    [words.take_back, take_back && quantityText(take_back)],
    [words.exit, exit ? <Sentence text={exit} /> : common.none],
    [words.control, Number(control) ? format.percent(Number(control), 100) : common.none],
  ];
  return <Card title={t.rules}><Facts facts={facts.filter(([, value]) => value)} /></Card>;
}

const Figure = ({ label, children }: { label: string; children: ComponentChildren }): JSX.Element => (
  <div><span class="muted small">{label}</span><div>{children}</div></div>
);

/** The days from the first record until today. A window of all kept days would open as "the last 14,640 days". */
function useWindow(records: string, report?: Report): string | undefined {
  const first = `first(${records})`;
  const query = { expr: `${first} <= 0d ago`, measure: [`max((0d ago) - ${first})`] };
  const read = async (signal: AbortSignal): Promise<string | undefined> => {
    const today = format.today();
    const age = (await post<{ rows: (number | null)[][] }>('/v1/segments/report', query, signal)).rows[0]?.[0];
    return typeof age === 'number' ? `${format.dateBefore(today, age)}..today` : undefined;
  };
  return useLoad(report?.entered ? read : null, [records]).data;
}

/** A member with several records of a step counts under the first of these, as the gateway counts her. */
const RANKED = ['done', 'unknown', 'taken_back', 'control', 'skipped'];

interface Props extends Setting {
  draft: Draft;
  /** Absent while it is read. */
  report?: Report;
  /** The beginning of a test of its records, such as `step where automation = welcome`. */
  records: string;
}

export function Progress({ draft, report, records, names, channels }: Props): JSX.Element {
  const [open, setOpen] = useState(ENTRY);
  const [say, window] = [useSentence(), useWindow(records, report)];
  const all = allSteps(draft.steps);
  const count = (label: string, n: number): JSX.Element =>
    <Figure key={label} label={label}>{format.number(n)}</Figure>;

  const entryNote = ({ entered, entering, points }: Report): JSX.Element => {
    const counter = budgetedCoupon(draft, names.schema) ? 'coupons' : budgetedCounter(draft);
    // Without a budget, `points` counts only what steps add to a counter.
    const gives = draft.budget || all.some(({ changes }) => changes.some(({ kind }) => kind === 'add'));
    return (
      <div class="journey-figures">
        {count(t.entered, entered)}
        {entering > 0 && count(t.entering, entering)}
        {report && count(t.underWay, waitingIn(report) - entering)}
        {gives && (
          <Figure label={t[isGift(counter) ? counter : 'points']}>
            {format.number(points)}
            {draft.budget && <div class="muted small">{t.budget(format.number(Number(draft.budget)))}</div>}
          </Figure>
        )}
      </div>
    );
  };

  /** The hours that hold back a step's messages at present: its own, or its channel's. */
  const closedHoursOf = (id: string): string | undefined => {
    const { send, post: webhook, hours, copy } = all.find((step) => step.id === id) ?? {};
    const channel = channels.find(({ name }) => name === copy?.channel);
    return (send ?? webhook) && [hours, channel?.hours].find((one) => one && !format.isNowWithin(one));
  };

  /** Absent if no condition of the records selects exactly the members of the figure. */
  const membersOf = (row: Report['steps'][number], outcome: string): string | undefined => {
    const repeats = draft.at === undefined && draft.once !== 'ever';
    if (!window || (outcome === 'unknown' && row.sending)) return undefined;
    if (repeats && row === report?.steps[0] && row.waiting > report.entering) return undefined;
    const step = `step = ${quoted(row.name)}`;
    const newest = (test: string): string => `max(${records.replace(' ', '.run ')}${test})`;
    const before = RANKED.slice(0, RANKED.indexOf(outcome)).join(', ');
    return [
      `count(${records} and outcome = ${outcome} and ${step}, ${window}) >= 1`,
      before && `count(${records} and outcome in (${before}) and ${step}, ${window}) = 0`,
      repeats && `(${newest(` and ${step}`)} = ${newest('')} or ${newest(' and state = ended')} = ${newest('')})`,
    ].filter(Boolean).join(' and ');
  };

  const noteOf = (id: string, lane?: Lane): ComponentChildren => {
    if (!report) return null;
    if (id === ENTRY) return entryNote(report);
    if (id === EXIT) return report.exited > 0 && <div class="journey-figures">{count(t.exited, report.exited)}</div>;
    const row = report.steps.find(({ name }) => name === id);
    if (!row) return null;
    if (lane) return t.members(format.number(row.choices?.find(({ name }) => name === lane.name)?.people ?? 0));
    const others = (keys: ('waiting' | 'stopped' | 'not_reached')[]): JSX.Element[] =>
      keys.filter((key) => row[key] > 0).map((key) => count(outcomes[key], row[key]));
    if (row.choices) {
      const before = others(['waiting', 'stopped', 'not_reached']);
      return before.length > 0 && <div class="journey-figures">{before}</div>;
    }
    const figures = { ...row, unknown: (row.unknown ?? 0) - (row.sending ?? 0) };
    const shown =
      (['done', 'skipped', 'control', 'unknown', 'taken_back'] as const).filter((key, i) => i < 2 || figures[key]);
    const reasons =
      Object.entries(row.reasons ?? {}).map(([why, n]): [string, string] => [format.number(n), reasonName(why)]);
    const closed = row.waiting > 0 && closedHoursOf(id);
    return (
      <>
        <div class="journey-figures">
          {count(outcomes.waiting, row.waiting)}
          {!!row.sending && count(outcomes.sending, row.sending)}
          {shown.map((outcome) => (
            <Figure key={outcome} label={outcomes[outcome]}>
              <Drill names={[draft.title, stepName(id), outcomes[outcome]]} expr={membersOf(row, outcome)}>
                {format.number(figures[outcome] ?? 0)}
              </Drill>
            </Figure>
          ))}
          {others(['stopped', 'not_reached'])}
        </div>
        {closed && <p class="muted small">{t.closed(closed.replace('..', '–'))}</p>}
        {reasons.length > 0 && <Facts facts={reasons} />}
        {row.skipped > 0 && Number(draft.control) > 0 && <p class="muted small">{t.skipped}</p>}
        {figures.unknown > 0 && <p class="muted small">{t.unknown}</p>}
      </>
    );
  };

  const details = (step: StepDraft): JSX.Element => (
    <Card title={stepName(step.name)} hint={stepText(step, say)}>
      {step.copy && <Phone definition={step.copy} channels={channels} gifts={giftsBefore(draft, step.id)} />}
    </Card>
  );
  const opened = all.find(({ id }) => id === open);
  const panel = <>{opened && details(opened)}<Rules draft={draft} /></>;
  return (
    <Journey {...{ draft, open, panel, noteOf }} title={t.people} onOpen={setOpen} messageOf={({ copy }) => copy?.text}
      hint={sentences(t.hint, draft.once !== 'ever' && t.again)} />
  );
}
