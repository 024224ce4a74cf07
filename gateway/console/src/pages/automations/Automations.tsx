/** #/automations, and beneath it new, new/TEMPLATE, saved/NAME and edit/NAME. */
import { SearchX } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { useLoad } from '../../core/load';
import type { PageProps } from '../../core/route';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { readNames } from '../../editor/vocabulary';
import { Page } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import { readMessaging } from '../messages/answers';
import { readAutomations } from './answers';
import { Full } from './Delete';
import { draftOf } from './draft';
import { Form } from './Form';
import { Listing } from './Listing';
import { Back, titleOf } from './parts';
import { Results } from './Results';
import { proposals, startOf, TEMPLATES } from './templates';

const t = texts({ missing: ['There is no automation of this name.', '没有这个名称的自动化。'] });

function One({ view, name = '' }: { view: string; name?: string }): JSX.Element {
  const load =
    useLoad((signal) => Promise.all([readNames(signal), readAutomations(signal), readMessaging(signal)]), []);
  const page = ([names, { automations, webhooks }, messaging]: NonNullable<typeof load.data>): JSX.Element => {
    const setting = { ...messaging, names, webhooks, onSchema: load.reload };
    if (view === 'new') {
      const template = TEMPLATES.find((other) => other === name);
      const start = template && startOf(template, names.schema, webhooks);
      const definition = start && !('lacks' in start) ? { ...start, title: proposals[template] } : { steps: [] };
      return (
        <Form {...setting} start={draftOf('', definition)} hasBegun={false}
          takenNames={automations.flatMap((one) => [one.name, one.definition.title ?? one.name])}>
          <Full automations={automations} onDone={load.reload} />
        </Form>
      );
    }
    const saved = automations.find((other) => other.name === name);
    if (!saved) {
      // One that was ended stands among the campaigns.
      return (
        <Page title={titleOf(name)}>
          <Empty icon={SearchX} title={t.missing}><Back kind="automations" /><Back kind="campaigns" /></Empty>
        </Page>
      );
    }
    if (view === 'saved') return <Results {...setting} kind="automations" name={name} listed={saved} />;
    const start = draftOf(name, { take_back: '', ...saved.definition });
    return <Form {...setting} start={start} stored={saved} hasBegun takenNames={[]} />;
  };
  return <Loaded load={load}>{page}</Loaded>;
}

export default function Automations({ parts: [view = '', name] }: PageProps): JSX.Element {
  useEffect(() => void scrollTo(0, 0), [view, name]);
  const views = may('automate') ? ['saved', 'new', 'edit'] : ['saved'];
  return views.includes(view) ? <One key={`${view}/${name}`} view={view} name={name} /> : <Listing />;
}
