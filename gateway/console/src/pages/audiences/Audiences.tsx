/** #/audiences, #/audiences/new, #/audiences/new/TEMPLATE, #/audiences/cell/KEY and #/audiences/saved/NAME. */
import { SearchX } from 'lucide-preact';
import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { useLoad } from '../../core/load';
import { href, type PageProps } from '../../core/route';
import { type Selection, selectionOf } from '../../core/selection';
import { texts } from '../../core/texts';
import { readNames } from '../../editor/vocabulary';
import { Page } from '../../ui/layout';
import { Empty, Loaded } from '../../ui/states';
import './audiences.css';
import { Listing } from './Listing';
import { readSaved } from './saving';
import { startOf, templateName, templateOf } from './TemplateCards';
import { Workbench } from './Workbench';

const t = texts({
  missing: ['There is no audience of this name.', '没有这个名称的人群。'],
  all: ['See all audiences', '查看全部人群'],
});

function NewAudience({ from, selection }: { from?: string; selection?: Selection }): JSX.Element {
  const template = templateOf(from);
  const load = useLoad(async (signal) => {
    const names = await readNames(signal);
    return { names, start: template ? await startOf(template, names.schema, signal) : (selection?.expr ?? '') };
  }, []);
  if (load.data) return <Workbench {...load.data} proposal={template ? templateName(template) : selection?.name} />;
  return (
    <Page title={titles.audiences}>
      <Loaded load={load}>{() => null}</Loaded>
    </Page>
  );
}

function SavedAudience({ name }: { name: string }): JSX.Element {
  const load = useLoad((signal) => Promise.all([readNames(signal), readSaved(name, signal)]), []);
  const [names, saved] = load.data ?? [];
  if (names && saved) return <Workbench names={names} opened={saved} start={saved.expr} onSaved={load.reload} />;
  return (
    <Page title={name}>
      <Loaded load={load}>
        {() => (
          <Empty icon={SearchX} title={t.missing}>
            <a href={href('audiences')}>{t.all}</a>
          </Empty>
        )}
      </Loaded>
    </Page>
  );
}

export default function Audiences({ parts: [view, name] }: PageProps): JSX.Element {
  if (view === 'new') return <NewAudience key={name} from={name} />;
  const selection = view === 'cell' && name ? selectionOf(name) : undefined;
  if (selection) return <NewAudience key={name} selection={selection} />;
  return view === 'saved' && name ? <SavedAudience key={name} name={name} /> : <Listing />;
}
