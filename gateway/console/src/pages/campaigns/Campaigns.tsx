/**
 * #/campaigns, and beneath it calendar/MONTH, day/DATE, new, new/STARTER, audience/NAME, saved/NAME, edit/NAME and
 * copy/NAME. A campaign has the journey of an automation, so the pages of one campaign are those of automations.
 */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import type { PageProps } from '../../core/route';
import { isScoped, may } from '../../core/session';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { readNames } from '../../editor/vocabulary';
import { Loaded } from '../../ui/states';
import { pathOf, readAutomations, type Report } from '../automations/answers';
import { type Draft, draftOf, type StepDraft } from '../automations/draft';
import { Form, type Setting } from '../automations/Form';
import { Results } from '../automations/Results';
import { type Action, newStep } from '../automations/Steps';
import { readMessaging } from '../messages/answers';
import { Listing } from './Listing';

const t = texts({
  title: [(day: string) => `Campaign of ${day}`, (day: string) => `${day}活动`],
  copy: [(title: string) => `${title} (copy)`, (title: string) => `${title}（副本）`],
});

function stepsOf(starter: string | undefined, { names, webhooks }: Setting): StepDraft[] {
  const made: StepDraft[] = [];
  const step = (action: Action): StepDraft => {
    const one = { ...newStep(action, made, names.schema, webhooks), id: String(made.length) };
    made.push(one);
    return one;
  };
  if (starter === 'message') return [step('message')];
  if (starter === 'coupon') return [step('coupon'), step('message')];
  if (starter !== 'messages' && starter !== 'coupons') return [];
  const test = step('variants');
  const lanes = test.lanes?.map((lane) => ({ ...lane, steps: [step(starter === 'coupons' ? 'coupon' : 'message')] }));
  return [{ ...test, lanes }, ...(starter === 'coupons' ? [step('message')] : [])];
}

function newDraft(setting: Setting, starter?: string, audience?: string): Draft {
  const [, month = 1, day = 1] = format.today().split('-').map(Number);
  const title = [audience && valueName('segment', audience), t.title(format.dayOfYear(month, day))].join(' ').trim();
  const definition = { title, audience: audience ? `segment(${quoted(audience)})` : '', control: 10, steps: [] };
  return { ...draftOf('', definition), steps: stepsOf(starter, setting) };
}

function Edit({ name, copies, ...setting }: Setting & { name: string; copies: boolean }): JSX.Element {
  const load = useLoad((signal) => get<Report>(pathOf(name, 'campaigns'), signal), []);
  const form = ({ state, definition, entered, campaign }: Report): JSX.Element => {
    const saved = draftOf(name, definition);
    const start = copies ? { ...saved, name: '', title: t.copy(saved.title), at: 'now' } : saved;
    const hasBegun = !copies && (state === 'running' || entered > 0);
    const stored = copies ? undefined : { version: campaign?.version ?? 0, definition };
    return <Form {...setting} {...{ start, stored, hasBegun }} takenNames={[]} />;
  };
  return <Loaded load={load}>{form}</Loaded>;
}

function One({ view, name = '' }: { view: string; name?: string }): JSX.Element {
  const read = (signal: AbortSignal) =>
    Promise.all([readNames(signal), readMessaging(signal), isScoped() ? undefined : readAutomations(signal)]);
  const load = useLoad(read, []);
  const page = ([names, messaging, all]: NonNullable<typeof load.data>): JSX.Element => {
    // A shop sends only templates, so it is offered no webhook.
    const setting = { ...messaging, names, webhooks: all?.webhooks ?? [], onSchema: load.reload };
    if (view === 'saved') return <Results {...setting} kind="campaigns" name={name} />;
    if (view === 'edit' || view === 'copy') return <Edit {...setting} name={name} copies={view === 'copy'} />;
    const start = view === 'new' ? newDraft(setting, name) : newDraft(setting, 'message', name);
    return <Form {...setting} start={start} hasBegun={false} takenNames={[]} />;
  };
  return <Loaded load={load}>{page}</Loaded>;
}

export default function Campaigns({ parts: [view = '', name] }: PageProps): JSX.Element {
  useEffect(() => void scrollTo(0, 0), [view, name]);
  const views = may('automate') ? ['saved', 'new', 'audience', 'edit', 'copy'] : ['saved'];
  if (!views.includes(view)) return <Listing view={view} date={name} />;
  return <One key={`${view}/${name}`} view={view} name={name} />;
}
