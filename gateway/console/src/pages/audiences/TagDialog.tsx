/** Adds a tag to all members, or removes one. The job runs while the dialog is open. */
import type { JobLine } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { linesOf, send } from '../../core/api';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { href } from '../../core/route';
import { texts } from '../../core/texts';
import { Dialog, Tabs } from '../../ui/controls';
import { Progress } from '../../ui/data';
import { Notice, PartialNotice } from '../../ui/states';
import type { Target } from './count';
import { useLeaving } from './leaving';
import { Picker } from './Picker';

const t = texts({
  title: [(n: string) => `Tag ${n} members`, (n: string) => `为 ${n} 位会员打标`],
  change: ['Change', '操作'],
  tag: ['Add a tag', '添加标签'],
  untag: ['Remove a tag', '移除标签'],
  name: ['Tag', '标签'],
  hint: [
    'This changes those who are members at present. They keep a tag when they leave the audience.',
    '仅作用于当前在人群中的会员；之后离开人群，标签仍会保留。',
  ],
  start: ['Start', '开始'],
  resume: ['Go on', '继续'],
  progress: ['Progress', '进度'],
  running: [
    (done: string, all: string) => `${done} of ${all}. Closing this window stops the job.`,
    (done: string, all: string) => `已处理 ${done} / ${all}。关闭此窗口将中止任务。`,
  ],
  cut: ['The job was interrupted. Go on to reach the remaining members.', '任务已中断，点击“继续”处理剩余会员。'],
  tagged: [(n: string) => `${n} members have the tag.`, (n: string) => `${n} 位会员已打上标签。`],
  untagged: [(n: string) => `${n} members are without the tag.`, (n: string) => `${n} 位会员已不带该标签。`],
  gone: [(n: string) => `${n} were erased meanwhile.`, (n: string) => `${n} 位在此期间已被删除。`],
  failed: [(n: string) => `${n} could not be changed, such as:`, (n: string) => `${n} 位未能修改，例如：`],
});

function Summary({ job, isTag }: { job: JobLine; isTag: boolean }): JSX.Element {
  return (
    <Notice tone={job.failed > 0 ? 'warn' : 'good'}>
      <p>{(isTag ? t.tagged : t.untagged)(format.number(job.changed + job.already_done))}</p>
      {job.gone > 0 && <p>{t.gone(format.number(job.gone))}</p>}
      {job.failed > 0 && <p>{t.failed(format.number(job.failed))}</p>}
      {job.failures?.map(({ one_id, reason }) => (
        <p key={one_id} class="small">
          <a class="mono" href={href('person', one_id)}>
            {one_id}
          </a>{' '}
          {reason}
        </p>
      ))}
    </Notice>
  );
}

/** Members remember a job. So each dialog has a new one, or a tag could not be given again after its removal. */
const newJob = (): string => `console-${crypto.getRandomValues(new BigUint64Array(1)).join()}`;

export function TagDialog(props: Target & { onClose: () => void }): JSX.Element {
  const [name] = useState(newJob);
  const [change, setChange] = useState<'tag' | 'untag'>('tag');
  const [tag, setTag] = useState('');
  const [job, setJob] = useState<JobLine>();
  const signal = useLeaving();
  const run = useAction(async () => {
    const body = { expr: props.expr, job: name, [change]: tag.trim() };
    const response = await send('POST', '/v1/segments/tag', body, signal);
    let last: JobLine | undefined;
    try {
      for await (const line of linesOf(response)) setJob((last = JSON.parse(line) as JobLine));
    } catch {
      // The summary is missing, which the next line reports.
    }
    if (!last?.complete) throw new Error(`${t.cut} ${last?.error?.message ?? ''}`);
  });
  const done = job ? job.changed + job.already_done + job.gone + job.failed : 0;
  const all = job?.members ?? props.members;
  const confirm = { ...run, text: job && !run.isBusy ? t.resume : t.start, disabled: !tag.trim() };
  return (
    <Dialog title={t.title(format.number(all))} onClose={props.onClose} confirm={job?.complete ? undefined : confirm}>
      {props.isPartial && !job && <PartialNotice />}
      <fieldset class="audiences-tagging stack" disabled={run.isBusy || job !== undefined}>
        <Tabs
          label={t.change}
          tabs={[
            ['tag', t.tag],
            ['untag', t.untag],
          ]}
          value={change}
          onChange={setChange}
        />
        <div class="field">
          <span class="field-label">{t.name}</span>
          <Picker label={t.name} choices={{ by: 'tags' }} value={tag} onInput={setTag} />
          <span class="muted small">{t.hint}</span>
        </div>
      </fieldset>
      {run.isBusy && !job?.complete && (
        <div class="stack tight">
          <Progress label={t.progress} done={done} all={all} />
          <span class="muted small">{t.running(format.number(done), format.number(all))}</span>
        </div>
      )}
      {job?.complete && <Summary job={job} isTag={change === 'tag'} />}
    </Dialog>
  );
}
