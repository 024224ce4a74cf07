/** A person's open tasks, which are the tags task:NAME. */
import { Check } from 'lucide-preact';
import type { JSX } from 'preact';
import { useContext, useRef } from 'preact/hooks';
import { ApiError, post } from '../../core/api';
import { useAction } from '../../core/load';
import { texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Card } from '../../ui/layout';
import { Failure, toast } from '../../ui/states';
import type { CardProps } from './adjust/AdjustDialog';
import { CheckPerson } from './adjust/found';
import { mayAdjust } from './adjust/rights';
import { useRequestId } from './changes/repeats';
import { nameOf, TASK, taskName } from './words';

export const taskTexts = texts({
  finished: [(name: string) => `The task for ${name} is done.`, (name: string) => `${name}的任务已完成。`],
});

const t = texts({
  tasks: ['Open tasks', '待办任务'],
  finish: ['Done', '完成'],
  gone: ['That task was no longer open.', '该任务此前已完成或已撤销。'],
});

export const mayFinish = (task: string): boolean => mayAdjust('tag', TASK + task) && mayAdjust('event', 'task');

/** False: it was no longer open. */
export async function finishTask(oneId: string, task: string, request_id: string): Promise<boolean> {
  try {
    await post('/v1/people/adjust', { key: oneId, request_id, task });
    return true;
  } catch (error) {
    if (error instanceof ApiError && error.code === 'not_open') return false;
    throw error;
  }
}

function Task({ task, isOpen, oneId, person, onAdjusted }: CardProps & { task: string; isOpen: boolean }): JSX.Element {
  const request_id = useRequestId([task, isOpen]);
  const checkPerson = useContext(CheckPerson);
  const finish = useAction(async () => {
    await checkPerson();
    toast((await finishTask(oneId, task, request_id)) ? taskTexts.finished(nameOf(person)) : t.gone);
    onAdjusted();
  });
  return (
    <>
      <div class="row">
        <span class="grow">{isOpen ? taskName(task) : <s>{taskName(task)}</s>}</span>
        {mayFinish(task) && (
          <Button icon={Check} disabled={!isOpen} busy={finish.isBusy} onClick={finish.run}>
            {t.finish}
          </Button>
        )}
      </div>
      {finish.error && <Failure error={finish.error} />}
    </>
  );
}

/** A finished task keeps its place, or a double tap would finish the next one. */
export function Tasks(props: CardProps): JSX.Element | null {
  const tags = props.person.tags?.filter((tag) => tag.startsWith(TASK) && tag !== TASK) ?? [];
  const seen = useRef(new Set<string>()).current;
  for (const tag of tags) seen.add(tag);
  if (seen.size === 0) return null;
  return (
    <Card title={t.tasks}>
      <div class="stack tight">
        {[...seen].map((tag) => (
          <Task key={tag} {...props} task={tag.slice(TASK.length)} isOpen={tags.includes(tag)} />
        ))}
      </div>
    </Card>
  );
}
