/** The notes of a dry run or of an automation's figures. */
import type { JSX } from 'preact';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { hasCode, type Parts } from '../../core/parts';
import { serverText } from '../../core/refusals';
import { href } from '../../core/route';
import { texts } from '../../core/texts';
import { Notice } from '../../ui/states';
import { type Kind, pathOf, type Report, type Step } from './answers';
import { type Known, UnansweredOf } from './Guards';
import { titleOf } from './parts';

/** The server's English names keys of the definition. Its Chinese speaks of the form already. */
const ENGLISH: Record<string, string> = {
  automation_stays_paused: 'It is paused, and stays so until you resume it.',
  budget_nearly_spent: 'The budget has only $1 left, so it may pause before all are served.',
  present_matches_left_out:
    'Members who match already are left out. You can change that in the entry, but only before the start.',
  name_was_used: 'This continues a deleted automation of the same name, so nobody gets a step twice.',
  gift_was_given: 'Members who have had this from a deleted or ended automation in this period: $1.',
  runs_keep_steps: 'Members under way keep their finished steps, and go on by the new rules.',
  steps_lack_hours: 'These steps also send SMS at night: $1. Set their hours, or use a template.',
  steps_page_is_no_link: 'For an official account, “page” is no link: $1. Use a template with a link.',
  param_lacks_names: 'In step “$1”, “$2” has no name in its table for $3 of the members, who may read a code.',
  brake_will_pause: 'The brake will pause it after $1 entries.',
  entry_holds_one_day:
    'The entry holds for one day, so a pause or an outage misses members. Let it hold for some days, and set a rest.',
  enters_again_at_once:
    'Members who still match when the next period begins enter again at once. Set a rest between runs.',
  tag_gives_points: 'Anybody who may set its tag can give its gifts, outside any allowance. Set a budget or a brake.',
  people_missed: 'Members missed in $1 days: $2. Their day fell in a pause or an outage, or their data came later.',
  automations_held: 'After a restore, no step runs until your operator ends the hold.',
  rehearsal_takes_no_steps: 'This cluster is a rehearsal, which takes no steps.',
  automations_unattended_now: 'No gateway runs the automations at the moment. If this lasts, tell your operator.',
  gateway_reports_failure: 'A step fails. Tell your operator: $2',
};

const t = texts({
  automation_has_twin: [
    'These members get the same from another one, and would get it twice:',
    '这些会员会从下面这一项获得相同内容，将会重复收到：',
  ],
  twin_has_people: ['Another one gives the same. Its members would get it twice:', '下面这一项发放相同内容，会员可能重复收到：'],
  counts: [
    (had: string, waits: string) => `Had it in the last 7 days: ${had}. Still wait for it there: ${waits}.`,
    (had: string, waits: string) => `最近 7 天已收到 ${had} 人，尚在等待发放 ${waits} 人。`,
  ],
  twin_is_unknown: [
    (n: string) =>
      `Members who have had perhaps the same since yesterday, from a deleted campaign or one you cannot see: ${n}.`,
    (n: string) => `昨天以来，有 ${n} 位会员收到过已删除（或您无权查看）的活动的消息或权益，内容可能相同。`,
  ],
  step_was_taken: [
    (n: string) =>
      `Members who have had a step of a deleted or ended automation in this period, perhaps the same: ${n}.`,
    (n: string) => `有 ${n} 位会员本周期内收到过已删除或已结束的自动化的消息或权益，内容可能相同。`,
  ],
});

/** The notes that members may get the same twice. The user must answer them. */
export const repeatsIn = (notes: Parts[] = []): Parts =>
  notes.flat().filter((part) =>
    hasCode([part], 'automation_has_twin', 'twin_has_people', 'twin_is_unknown', 'step_was_taken'));

export function Repeat({ kind, note: { code, args = [] } }: { kind: Kind; note: Parts[number] }): JSX.Element {
  const [name = '', ...counts] = args.map(String);
  const isNamed = code === 'automation_has_twin' || code === 'twin_has_people';
  const twin = useLoad(isNamed ? (signal) => get<Report>(pathOf(name, kind), signal) : null, [name]).data;
  const [had, waits = ''] = counts.map((n) => format.number(Number(n)));
  if (!isNamed) return <p>{t[code === 'step_was_taken' ? code : 'twin_is_unknown'](format.number(Number(name)))}</p>;
  return (
    <p>
      {t[code]} <a href={href(kind, 'saved', name)}>{titleOf(name, twin?.definition.title)}</a>
      {had && <><br />{t.counts(had, waits)}</>}
    </p>
  );
}

function Remark({ note, parts = [{ text: note }] }: { note: string; parts?: Parts }): JSX.Element {
  const warns =
    hasCode(parts, ...Object.keys(ENGLISH)) && !hasCode(parts, 'present_matches_left_out', 'runs_keep_steps');
  // This note ends with a condition, which may have come apart at its commas.
  const told = hasCode(parts, 'people_missed') ? parts.slice(0, 1) : parts;
  const original = told.map((part) => part.text).join('');
  const text = serverText(original, told, ENGLISH);
  return (
    <Notice tone={hasCode(parts, 'gateway_reports_failure') ? 'bad' : warns ? 'warn' : 'plain'}>
      <p>{text}</p>
    </Notice>
  );
}

interface Props {
  notes: string[];
  parts?: Parts[];
  /** All of them, also those within others. */
  steps: Pick<Step, 'post' | 'consent'>[];
  webhooks: Known['webhooks'];
}

export function Remarks({ notes, parts, steps, webhooks }: Props): JSX.Element {
  return (
    <>
      {notes.map((note, i) =>
        !repeatsIn(parts?.slice(i, i + 1)).length && <Remark key={note} note={note} parts={parts?.[i]} />)}
      <UnansweredOf steps={steps} webhooks={webhooks} />
    </>
  );
}
