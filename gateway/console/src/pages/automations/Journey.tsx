/** A journey as a picture from top to bottom. The lists within a step stand side by side, and join again beneath. */
import { Clock, Flag, FlaskConical, Gift, type LucideIcon, Send, Split, Tag, Ticket, Users } from 'lucide-preact';
import { type ComponentChildren, Fragment, type JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { textOf, texts } from '../../core/texts';
import { Card } from '../../ui/layout';
import { useSentence } from '../../ui/Sentence';
import './automations.css';
import { type Draft, type Lane, restOf, type StepDraft } from './draft';
import { onces, quantityText, stepName, stepText, words } from './parts';
import { laneKey } from './tree';

const t = texts({
  then: ['Yes', '是'],
  else: ['No', '否'],
  variant: [
    (name: string, share: string) => `${name} · ${share}%`,
    (name: string, share: string) => `${name} 组 · ${share}%`,
  ],
  wait: [(time: string) => `after ${time}`, (time: string) => `等待 ${time}`],
  control: [(n: string) => `${n}% get nothing, for comparison`, (n: string) => `留 ${n}% 作对照，不发任何内容`],
  rest: [(time: string) => `at least ${time} between runs`, (time: string) => `再次进入须间隔 ${time}`],
  end: ['End', '结束'],
  exit: [(expr: string) => `Members leave early if ${expr}`, (expr: string) => `提前退出：${expr}`],
});

/** The ids of the first and the last card. No step can have these names. */
export const [ENTRY, EXIT] = ['entry', 'exit'];

export const laneName = ({ name, share }: Lane): string =>
  (share === undefined ? textOf(t, name) : t.variant(name, share));
export const entryTitle = ({ at }: Draft): string => (at === undefined ? words.when : words.audience);
export const startText = (at: string): string => (at === 'now' ? words.now : at.replace('T', ' '));

function iconOf({ lanes, branch, post, send, changes: [change] }: StepDraft): LucideIcon {
  if (lanes) return branch === undefined ? FlaskConical : Split;
  if ((post ?? send) !== undefined) return Send;
  return change?.kind === 'coupon' ? Ticket : /tag|set/.test(change?.kind ?? '') ? Tag : Gift;
}

interface Props {
  draft: Draft;
  title: string;
  hint?: string;
  /** The id of the card whose `panel` is shown. */
  open: string;
  onOpen: (id: string) => void;
  panel: ComponentChildren;
  /** The text of a step's template. */
  messageOf: (step: StepDraft) => string | undefined;
  /** At the foot of a card, and beside the name of one of its lanes. */
  noteOf: (id: string, lane?: Lane) => ComponentChildren;
  /** On the line before the step at this index. */
  gapOf?: (key: string, index: number, depth: number) => ComponentChildren;
}

export function Journey({ draft, title, hint, open, onOpen, panel, messageOf, noteOf, gapOf }: Props): JSX.Element {
  const say = useSentence();
  const side = useRef<HTMLDivElement>(null);
  const show = (id: string): void => {
    onOpen(id);
    // On a narrow screen the panel is beneath the picture.
    requestAnimationFrame(() => side.current?.scrollIntoView({ block: 'nearest' }));
  };
  const card = (id: string, Icon: LucideIcon, name: string, lines: unknown[], message?: string): JSX.Element => (
    <div class={`journey-card ${id === open ? 'open' : ''}`} role="group" aria-label={name} onClick={() => show(id)}>
      <button type="button" aria-pressed={id === open}>
        <Icon size={26} />
        {name}
      </button>
      {message && <p class="journey-message">{message}</p>}
      {lines.map((line, i) => typeof line === 'string' && line && <p key={i} class="muted">{line}</p>)}
      {noteOf(id)}
    </div>
  );
  const list = (steps: StepDraft[], key: string, depth: number): JSX.Element => (
    <>
      {steps.map((step, i) => (
        <Fragment key={step.id}>
          {gapOf?.(key, i, depth)}
          {step.wait && <span class="journey-pill"><Clock size={13} />{t.wait(quantityText(step.wait))}</span>}
          {card(step.id, iconOf(step), stepName(step.name), [stepText(step, say)], messageOf(step))}
          {step.lanes && (
            <div class="journey-fork">
              <div class="journey-lanes">
                {step.lanes.map((lane) => (
                  <div key={lane.name} class="journey-list" role="group" aria-label={laneName(lane)}>
                    <span class="journey-pill lane">{laneName(lane)}{noteOf(step.id, lane)}</span>
                    {list(lane.steps, laneKey(step, lane), depth + 1)}
                  </div>
                ))}
              </div>
            </div>
          )}
        </Fragment>
      ))}
      {gapOf?.(key, steps.length, depth)}
    </>
  );
  const { when, at, exit, control } = draft;
  const rest = restOf(draft);
  const entry = [
    when.trim() ? say(when) : at && words.everybody,
    at === undefined ? onces[draft.once] : startText(at),
    rest && t.rest(quantityText(rest)),
    Number(control) > 0 && t.control(control),
  ];
  return (
    <div class="journey">
      <Card flush title={title} hint={hint}>
        <div class="journey-picture">
          <div class="journey-list">
            {card(ENTRY, Users, entryTitle(draft), entry)}
            {list(draft.steps, '', 0)}
            {card(EXIT, Flag, t.end, [exit.trim() && t.exit(say(exit))])}
          </div>
        </div>
      </Card>
      <div ref={side} key={open} class="journey-panel stack">{panel}</div>
    </div>
  );
}
