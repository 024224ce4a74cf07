/** The changes in words, and the members who rise and fall. An admin then saves them. */
import type { LevelMoves, Programme, SchemaPreview } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get, post, send } from '../../core/api';
import * as format from '../../core/format';
import { refreshLabels } from '../../core/labels';
import { useAction, useLoad } from '../../core/load';
import { allParts, argsOf, type Parts } from '../../core/parts';
import { serverText } from '../../core/refusals';
import { isLost, type Lines, useSavePart } from '../../core/saving';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { common, sentences, texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { Notes, Notice, toast } from '../../ui/states';
import { EntrantsNotice } from '../automations/Entrants';
import { useLabelsSave } from '../settings/declared';
import { altersRules, type Draft, draftOf, eventOf, isSame, rulesOf, setOf, traitOf, type Work } from './draft';
import { Previewed } from './inputs';
import { NewRanking, StoredOrders } from './Levels';
import { labelled, linesOf, say, w } from './sentences';

const t = texts({
  title: ['Preview', '变更预览'],
  saved: ['Saved.', '已保存。'],
  admin: ['Only an admin can save these changes.', '这些修改须由管理员保存。'],
  late: [
    'Nothing was saved, because the rules were edited before midnight. Discard your changes, and begin again.',
    '规则是在今天之前修改的，生效日期已过，因此没有保存。请放弃修改后重新填写。',
  ],
  key: [
    'Orders now need their number. Do not import stored orders again: they may count twice.',
    '此后订单须带订单号。请勿重新导入已有的订单，否则可能重复计入。',
  ],
  held: [
    (n: string) => `Members who were given it: ${n}. Keep it, or first end it on their pages.`,
    (n: string) => `有 ${n} 位会员获赠了它。请保留，或先在这些会员的页面上结束赠送。`,
  ],
  details: ['Effects on stored data', '对已有数据的影响'],
});

function movesWords({ rise = 0, fall = 0, approximate }: LevelMoves): string {
  const [up, down] = [rise, fall].map((n) => (approximate ? say('about ', '约 ') : '') + format.number(n));
  return say(`Members who rise: ${up}. Members who fall: ${down}.`, `${up} 位会员升级，${down} 位会员降级。`);
}

/** Equal rules add up, so each of `others` cancels only one line. */
const without = (lines: string[], others: string[]): string[] =>
  others.reduce((rest, other) => rest.filter((_, i) => i !== rest.indexOf(other)), lines);

/** The server's own advice repeats the condition that it has counted, which is of no use in a form. */
function refusalOf(text: string, parts?: Parts): string {
  const code = 'change_refused_in_use';
  const [change, holders = ''] = argsOf(parts, code) ?? [];
  const own = allParts(parts).find((part) => part.code === code)?.args?.[0];
  if (!change || !Array.isArray(own)) return serverText(text, parts);
  return sentences(serverText(change, own as Parts), t.held(holders));
}

/** Of a programme, only the declarations that saving `work` replaces. */
const partIn = ({ traits, events, levels }: Draft, { saved, draft }: Work): Draft => ({
  traits: traits.filter(({ name }) => !isSame(traitOf(saved, name), traitOf(draft, name))),
  events: Object.fromEntries(Object.entries(events).filter(([key]) => !isSame(saved.events[key], draft.events[key]))),
  levels: isSame(saved.levels, draft.levels) ? null : levels,
  labels: draft.labels,
});

const NOTHING = draftOf({});
const sidesOf = ({ traits, events, levels, labels }: Draft): Lines =>
  ([[w.points, { traits }], [w.rules, { events }], [w.levels, { levels }]] as const)
    .map(([label, part]) => [label, linesOf({ ...NOTHING, labels, ...part }).join(say('; ', '；'))]);

type Props = Work & { labels: Draft['labels']; onSaved: () => void; onClose: () => void };

export function Review(props: Props): JSX.Element {
  const { saved, draft, isEmpty } = props;
  const body = { set: setOf(props), moves: !isEmpty && !isSame(saved.levels, draft.levels) };
  const load = useLoad((signal) => post<SchemaPreview>('/v1/schema/preview', body, signal), []);
  // If only the labels fail, the next click sends only them.
  const [isStored, setStored] = useState(isSame(saved, { ...draft, labels: {} }));
  const [isLate, setLate] = useState(false);
  const [leavesOut, setLeavesOut] = useState(false);
  const entrants = load.data?.automations;
  const partOf = (whole: Draft): Draft => partIn(whole, props);
  const read = async (): Promise<Draft> => draftOf((await get<Programme>('/v1/schema/programme')).programme);
  const savePart = useSavePart({ opened: saved, read, partOf, linesOf: (whole) => sidesOf(partOf(whole)) });
  const saveLabels = useLabelsSave(props.labels, draft.labels);
  const store = (): Promise<unknown> =>
    send('PUT', '/v1/schema', { ...body, replaces: load.data?.from, leave_out: entrants && leavesOut });
  const save = useAction(async () => {
    if (!isStored && altersRules(props) && (await get<Schema>('/v1/schema')).today !== props.today) {
      setLate(true);
      return;
    }
    try {
      if (!isStored) await savePart(sidesOf(partOf(draft)), store);
    } catch (error) {
      if (!isLost(error)) load.reload(); // the effects of another version differ
      throw error;
    }
    setStored(true);
    if (!isSame(draft.labels, {})) await saveLabels();
    await refreshLabels();
    toast(t.saved);
    props.onSaved();
  });
  const [before, after] = [linesOf(saved), linesOf(draft)];
  const disabled = isLate || load.isLoading || load.data?.refused.length !== 0;
  const confirm = may('design') ? { ...save, text: common.save, disabled } : undefined;
  const moves = load.data?.moves;
  const worded = (text: string, parts?: Parts): string => labelled(draft, saved, serverText(text, parts));
  const effects = ({ refused, refused_parts, ...preview }: SchemaPreview): JSX.Element => (
    <>
      {refused.map((text, i) => (
        <Notice key={i} tone="bad">{labelled(draft, saved, refusalOf(text, refused_parts?.[i]))}</Notice>
      ))}
      {!isEmpty && <Notes notes={preview.notes} parts={preview.notes_parts} />}
      {!isEmpty && (
        <details class="settings-more" open={rulesOf(draft).length < rulesOf(saved).length}>
          <summary>{t.details}</summary>
          {preview.changes.map((text, i) => <p key={i}>{worded(text, preview.changes_parts?.[i])}</p>)}
        </details>
      )}
    </>
  );
  return (
    <Dialog wide title={t.title} confirm={confirm} staysOpen={save.isBusy} onClose={props.onClose}>
      {moves?.known && <Notice tone={moves.fall ? 'warn' : 'accent'}>{movesWords(moves)}</Notice>}
      {entrants && <EntrantsNotice entrants={entrants} leavesOut={leavesOut} onChange={setLeavesOut} />}
      <StoredOrders {...props} />
      <NewRanking {...props} />
      <div class="stack tight">
        {without(before, after).map((line, i) => <del key={i} class="muted">{line}</del>)}
        {without(after, before).map((line, i) => <p key={i}>+ {line}</p>)}
      </div>
      {!isEmpty && !eventOf(saved).key && eventOf(draft).key && <Notice tone="warn">{t.key}</Notice>}
      <Previewed {...props} load={load}>{effects}</Previewed>
      {isLate && <Notice tone="bad">{t.late}</Notice>}
      {!confirm && <p class="muted">{t.admin}</p>}
    </Dialog>
  );
}
