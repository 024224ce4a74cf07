/** The state of the editor, which outlasts a reload, and its saves. However often it is sent, it makes one thing. */
import { ApiError, call, get, unlessMissing } from '../../core/api';
import * as format from '../../core/format';
import { go } from '../../core/route';
import { Conflict, isLost, useSave } from '../../core/saving';
import { texts } from '../../core/texts';
import type { Names } from '../../editor/names';
import { toast } from '../../ui/states';
import { useDraft } from '../audiences/draft';
import { type Definition, type DryRun, type Kind, pathOf, readAutomations, type Report } from './answers';
import { type Draft, nameOf } from './draft';
import { linesOf } from './lines';
import { titleOf } from './parts';
import { Misfit, TITLE } from './refusals';

const t = texts({
  saved: [(name: string) => `Saved “${name}”`, (name: string) => `已保存“${name}”`],
  taken: ['This name is in use. Choose another.', '该名称已被使用，请换一个。'],
  gone: ['Somebody else has ended and deleted this campaign meanwhile.', '其他人刚刚结束并删除了该活动。'],
});

export interface Stored {
  version: number;
  definition: Definition;
}

interface State {
  draft: Draft;
  /** Absent: it is new. */
  opened?: Stored;
  /** The month and the day, and letters that tell the campaigns of 2,000 shops apart. */
  suffix: string;
  /** The last save, while its outcome is unknown. A new title then keeps its name. */
  sent?: { name: string; definition: Definition };
}

export interface Editing extends State {
  kind: Kind;
  name: string;
  set: (part: Partial<Draft>) => void;
  check: (definition: Definition, query: string, signal?: AbortSignal) => Promise<DryRun>;
  /** Opens the saved thing afterwards. */
  save: (definition: Definition, query?: string) => Promise<void>;
  /** Opens it, if this definition was sent and is stored. */
  hasArrived: (definition: Definition) => Promise<boolean>;
}

async function readStored(kind: Kind, name: string, sent?: Definition): Promise<Stored | undefined> {
  if (kind === 'automations') return (await readAutomations()).automations.find((one) => one.name === name);
  const { definition, campaign } = await get<Report & { definition: Definition }>(pathOf(name, kind));
  // A start writes saved audiences out in the steps' conditions.
  const isSent = sent?.at === 'now' && definition.at === 'now' && campaign?.state !== 'scheduled';
  return { version: campaign?.version ?? 0, definition: isSent ? sent : definition };
}

export function useEditing(start: Draft, stored: Stored | undefined, hasBegun: boolean, names: Names): Editing {
  const suffix = `${format.today().slice(5).replace('-', '')}_${Math.random().toString(36).slice(2, 7)}`;
  const [text, setText, forget] = useDraft(JSON.stringify({ draft: start, opened: stored, suffix }), true);
  const state = JSON.parse(text) as State;
  const { draft, opened, sent } = state;
  const kind = draft.at === undefined ? 'automations' : 'campaigns';
  const name = sent?.name ?? nameOf(draft, state.suffix);
  const update = (part: Partial<State>): void => setText(JSON.stringify({ ...state, ...part }));
  const read = async () => {
    const now = await readStored(kind, name, opened?.definition.at ? undefined : sent?.definition);
    return now ? { version: now.version, lines: linesOf(name, now.definition, names) } : null;
  };
  const says = (lines: unknown, definition?: Definition): boolean =>
    definition !== undefined && JSON.stringify(lines) === JSON.stringify(linesOf(name, definition, names));
  const taken = (): Error => new Misfit(new ApiError(409, 'conflict', t.taken), TITLE, t.taken);
  const mayBeTaken = kind === 'automations' && !sent;
  const write = useSave({ version: opened?.version ?? 0, read, taken: mayBeTaken ? taken : undefined });
  /** A deleted campaign's name stays taken, so the draft gets a new one. One that had begun would be sent twice. */
  const renameIfDeleted = async (): Promise<string | undefined> => {
    if (kind !== 'campaigns' || !opened || (await unlessMissing(read()))) return undefined;
    if (hasBegun) throw new ApiError(404, 'not_found', t.gone);
    const fresh = { draft: { ...draft, name: '' }, suffix };
    setText(JSON.stringify(fresh));
    return nameOf(fresh.draft, suffix);
  };
  const check = async (definition: Definition, query: string, signal?: AbortSignal): Promise<DryRun> => {
    const under = (one: string) =>
      call<DryRun>('PUT', `${pathOf(one, kind)}?dry_run=true${query}`, definition, signal);
    return under(name).catch(async (error: unknown) => {
      const fresh = error instanceof ApiError && !isLost(error) && (await renameIfDeleted());
      if (!fresh) throw error;
      return under(fresh);
    });
  };
  const finish = (): true => {
    forget();
    toast(t.saved(titleOf(name, draft.title.trim())));
    go(kind, 'saved', name);
    return true;
  };
  const save = async (definition: Definition, query = ''): Promise<void> => {
    const put = () => write(linesOf(name, definition, names), (version) =>
      call('PUT', `${pathOf(name, kind)}?version=${version}${query}`, definition));
    update({ sent: { name, definition } });
    try {
      await put().catch((error: unknown) => {
        if (!(error instanceof Conflict)) throw error;
        if (says(error.theirs, definition)) return undefined;
        // A pause or a start raises the version too, and so does this editor's own save before a reload.
        if (![opened, sent].some((one) => says(error.theirs, one?.definition))) throw error;
        error.accept();
        return put();
      });
    } catch (error) {
      if (!isLost(error)) update({ sent });
      if (error instanceof Conflict && !error.theirs) await renameIfDeleted();
      throw error;
    }
    finish();
  };
  const hasArrived = async (definition: Definition): Promise<boolean> =>
    !!sent && says(linesOf(name, definition, names), sent.definition) &&
    says((await read().catch(() => null))?.lines, definition) && finish();
  return { ...state, kind, name, check, save, hasArrived, set: (part) => update({ draft: { ...draft, ...part } }) };
}
