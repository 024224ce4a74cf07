/** Loading, empty, partial and failed states, and short messages. */
import { CircleAlert, CircleCheck, Inbox, Info, type LucideIcon, TriangleAlert } from 'lucide-preact';
import { type ComponentChildren, type JSX, toChildArray } from 'preact';
import { partsOfError } from '../core/api';
import type { Load } from '../core/load';
import { argsOf, type Parts } from '../core/parts';
import { editorText, headingOf, serverText } from '../core/refusals';
import { Store, useStore } from '../core/store';
import { common, texts } from '../core/texts';
import { WithManualLinks } from './manual';

const t = texts({
  partial: ['A shard did not answer, so these figures lack its members.', '部分会员的数据暂时读不到，以下数字不包含他们。'],
  ownWindow: [
    (event: string, days: string) =>
      `A window of ${event} begins at each member’s own date. It has no value if that is over ${days} days ago.`,
    (event: string, days: string) => `${event} 的时间窗口从每位会员自己的日期算起；早于最近 ${days} 天的不计入。`,
  ],
  keptDays: [
    (event: string, days: string) =>
      `A measure of ${event} has no window, so it covers only the last ${days} days. ` +
      `Write ${days}d to confirm that, or ever for a count, sum or avg of all time.`,
    (event: string, days: string) =>
      `${event} 的指标未指定时间窗口，因此只统计最近 ${days} 天。` +
      `写上 ${days}d 以确认；count、sum 和 avg 可用 ever 统计全部时间。`,
  ],
});

export type Tone = 'good' | 'warn' | 'bad' | 'accent' | 'plain';
const ICONS = { good: CircleCheck, warn: TriangleAlert, bad: CircleAlert, accent: Info, plain: Info };

/** Its text often comes from a server, so the paths of the manual in it become links. */
export function Notice(props: { tone: Tone; action?: ComponentChildren; children: ComponentChildren }): JSX.Element {
  const Icon = ICONS[props.tone];
  return (
    <div class={`notice ${props.tone}`} role={props.tone === 'bad' ? 'alert' : 'status'}>
      <Icon size={16} />
      <div class="grow">
        {toChildArray(props.children).map((child) =>
          typeof child === 'string' && child.includes('docs/') ? <WithManualLinks key={child} text={child} /> : child,
        )}
      </div>
      {props.action}
    </div>
  );
}

interface FailureProps {
  error: Error;
  onRetry?: () => void;
  /** The user edits the very text whose places and keys the error names. */
  ofText?: boolean;
}

export function Failure({ error, onRetry, ofText }: FailureProps): JSX.Element {
  const retry = onRetry && (
    <button type="button" class="button little" onClick={onRetry}>
      {common.retry}
    </button>
  );
  return (
    <Notice tone="bad" action={retry}>
      <div>{headingOf(error)}</div>
      <div class="muted small">
        <WithManualLinks text={(ofText ? editorText : serverText)(error.message, partsOfError(error))} />
      </div>
    </Notice>
  );
}

export const PartialNotice = (): JSX.Element => <Notice tone="warn">{t.partial}</Notice>;

/** Two notes are reworded for the page, in English too. */
function wordingOf(note: string, parts?: Parts): string {
  const [own, kept] = argsOf(parts, 'note_own_date') ?? [];
  if (own && kept) return t.ownWindow(own, kept);
  const [event, days] = argsOf(parts, 'note_no_window') ?? [];
  return event && days ? t.keptDays(event, days) : serverText(note, parts);
}

/** The notes of an answer. */
export function Notes({ notes = [], parts }: { notes?: string[]; parts?: Parts[] }): JSX.Element {
  return (
    <>
      {notes.map((note, i) => (
        <Notice key={note} tone="plain">
          {wordingOf(note, parts?.[i])}
        </Notice>
      ))}
    </>
  );
}

export function Loading(): JSX.Element {
  return (
    <div class="skeleton" role="status" aria-busy="true" aria-label={common.loading}>
      <div />
      <div />
      <div />
    </div>
  );
}

export function Empty(props: { icon?: LucideIcon; title: string; children?: ComponentChildren }): JSX.Element {
  const Icon = props.icon ?? Inbox;
  return (
    <div class="empty">
      <Icon size={28} strokeWidth={1.5} />
      <strong>{props.title}</strong>
      {props.children}
    </div>
  );
}

/** Shows a read in any state. An answer with `partial: true` gets its warning; a failed refresh keeps the old one. */
export function Loaded<T>({
  load,
  ofText,
  children,
}: {
  load: Load<T>;
  ofText?: boolean;
  children: (data: T) => ComponentChildren;
}): JSX.Element {
  const { data, error } = load;
  const isPartial = typeof data === 'object' && data !== null && 'partial' in data && data.partial === true;
  return (
    <>
      {error && <Failure error={error} onRetry={load.reload} ofText={ofText} />}
      {isPartial && <PartialNotice />}
      {data !== undefined ? children(data) : load.isLoading && <Loading />}
    </>
  );
}

const message = new Store('');
let timer = 0;

/** Confirms an action for a few seconds. */
export function toast(text: string): void {
  message.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => message.set(''), 4000);
}

export function Toast(): JSX.Element {
  const text = useStore(message);
  return (
    <div class="toast" role="status">
      {text && <div>{text}</div>}
    </div>
  );
}
