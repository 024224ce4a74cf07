/** The page on which a guide lands: today's sales, her open tasks, and the coming birthdays. */
import { CircleCheck } from 'lucide-preact';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { titles } from '../../app/pages';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { readSchema, type Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { Badge } from '../../ui/data';
import { Page } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { taskName } from '../person/words';
import { birthdaysOf, List, type Mark, taskViewOf, useTasks, type View } from './Customers';
import { SalesToday } from './MySales';

/** So few that a phone shows the next list soon. */
const PAGE = 5;
/** The schema has today's date, and the page may stay open overnight. */
const REFRESH_MS = 300_000;

const t = texts({
  task: [(name: string) => `Task: ${name}`, (name: string) => `待办：${name}`],
  done: ['No task is open.', '没有待办任务。'],
  birthdays: ['Birthdays within a week', '一周内过生日'],
  nobody: ['Nobody has a birthday.', '没有客户过生日。'],
});

function Day({ schema }: { schema: Schema }): JSX.Element {
  const tasks = useTasks();
  const [marked, setMarked] = useState<Mark[]>([]);
  const onMarked = (mark: Mark): void => {
    setMarked((old) => [...old, mark]);
    tasks.reload();
  };
  const section = (view: View, title: string, count?: number): JSX.Element => (
    <section key={view.name} class="stack tight" aria-label={title}>
      <h2 class="row">
        {title} {count !== undefined && <Badge tone="accent">{format.number(count)}</Badge>}
      </h2>
      <List
        {...{ view, schema, marked, onMarked }}
        expr={view.top.expr}
        size={PAGE}
        empty={<p class="muted">{count === undefined ? t.nobody : t.done}</p>}
      />
    </section>
  );
  // A list keeps its place after its last task, or the next list would move under the finger.
  const counts = useRef(new Map<string, number>()).current;
  for (const name of counts.keys()) counts.set(name, 0);
  for (const { name, count } of tasks.data?.tasks ?? []) counts.set(name, count);
  const birthdays = birthdaysOf(schema, [...counts.keys()]);
  return (
    <>
      <SalesToday schema={schema} />
      <Loaded load={tasks}>
        {({ partial }) =>
          counts.size > 0 || partial ? (
            [...counts].map(([name, count]) => section(taskViewOf(schema, name), t.task(taskName(name)), count))
          ) : (
            <p class="row muted"><CircleCheck size={16} />{t.done}</p>
          )
        }
      </Loaded>
      {birthdays && section(birthdays, t.birthdays)}
    </>
  );
}

export default function Today(): JSX.Element {
  const schema = useLoad(readSchema, [], { every: REFRESH_MS });
  return (
    <Page title={titles.today} hint={schema.data && format.dayOf(schema.data.today)}>
      <Loaded load={schema}>{(data) => <Day key={data.today} schema={data} />}</Loaded>
    </Page>
  );
}
