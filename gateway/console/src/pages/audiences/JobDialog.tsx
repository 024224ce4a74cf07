/** Changes all members of an audience. The job runs while the dialog is open. */
import type { JobLine } from 'openapi';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { linesOf, send } from '../../core/api';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { serverText } from '../../core/refusals';
import { href } from '../../core/route';
import { isLost } from '../../core/saving';
import { sentences, texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { Progress } from '../../ui/data';
import { Notice, PartialNotice } from '../../ui/states';
import type { Target } from './count';
import { useLeaving } from './leaving';

const t = texts({
  start: ['Start', '开始'],
  resume: ['Go on', '继续'],
  progress: ['Progress', '进度'],
  running: [
    (done: string, all: string) => `${done} of ${all}. Closing this window stops the job.`,
    (done: string, all: string) => `已处理 ${done} / ${all}。关闭此窗口将中止任务。`,
  ],
  cut: ['The job was interrupted. Go on to reach the remaining members.', '任务已中断，点击“继续”处理剩余会员。'],
  gone: [(n: string) => `${n} were erased meanwhile.`, (n: string) => `${n} 位在此期间已被删除。`],
  failed: [(n: string) => `${n} could not be changed, such as:`, (n: string) => `${n} 位未能修改，例如：`],
});

interface Props extends Target {
  path: '/v1/segments/tag' | '/v1/segments/update';
  /** Keys of the request; undefined while the form is incomplete. */
  change: object | undefined;
  title: (members: string) => string;
  outcome: (members: string) => string;
  children: ComponentChildren;
  onClose: () => void;
}

/** `left` were changed by an earlier attempt, and have left the audience by that. */
function Summary({ job, left, outcome }: { job: JobLine; left: number; outcome: Props['outcome'] }): JSX.Element {
  return (
    <Notice tone={job.failed > 0 ? 'warn' : 'good'}>
      <p>{outcome(format.number(left + job.changed + job.already_done))}</p>
      {job.gone > 0 && <p>{t.gone(format.number(job.gone))}</p>}
      {job.failed > 0 && <p>{t.failed(format.number(job.failed))}</p>}
      {job.failures?.map(({ one_id, reason, reason_parts }) => (
        <p key={one_id} class="small">
          <a class="mono" href={href('person', one_id)}>
            {one_id}
          </a>{' '}
          {serverText(reason, reason_parts)}
        </p>
      ))}
    </Notice>
  );
}

/** Members remember a job. So each dialog has a new one, or a tag could not be given again after its removal. */
const newJob = (): string => `console-${crypto.getRandomValues(new BigUint64Array(1)).join()}`;

export function JobDialog(props: Props): JSX.Element {
  const [name] = useState(newJob);
  const [job, setJob] = useState<JobLine>();
  // The size at the first attempt that may have changed somebody. The inputs stay fixed from then on.
  const [begun, setBegun] = useState<number>();
  const signal = useLeaving();
  const run = useAction(async () => {
    const body = { expr: props.expr, job: name, ...props.change };
    const response = await send('POST', props.path, body, signal).catch((error: unknown) => {
      if (isLost(error)) setBegun(begun ?? props.members);
      throw error;
    });
    let last: JobLine | undefined;
    try {
      for await (const line of linesOf(response)) setJob((last = JSON.parse(line) as JobLine));
    } catch {
      // The summary is missing, which the next line reports.
    }
    const why = serverText(last?.error?.message ?? '', last?.error?.message_parts);
    if (last?.complete) return;
    setBegun(begun ?? last?.members ?? props.members);
    throw new Error(sentences(t.cut, why));
  });
  const members = job?.members ?? props.members;
  const all = Math.max(members, begun ?? 0);
  const done = job ? all - members + job.changed + job.already_done + job.gone + job.failed : 0;
  const confirm = { ...run, text: begun !== undefined && !run.isBusy ? t.resume : t.start, disabled: !props.change };
  const title = props.title(format.number(all));
  return (
    <Dialog title={title} onClose={props.onClose} confirm={job?.complete ? undefined : confirm}>
      {props.isPartial && !job && <PartialNotice />}
      <fieldset class="audiences-tagging stack" disabled={run.isBusy || (job ?? begun) !== undefined}>
        {props.children}
      </fieldset>
      {run.isBusy && !job?.complete && (
        <div class="stack tight">
          <Progress label={t.progress} done={done} all={all} />
          <span class="muted small">{t.running(format.number(done), format.number(all))}</span>
        </div>
      )}
      {job?.complete && <Summary job={job} left={all - members} outcome={props.outcome} />}
    </Dialog>
  );
}
