/** Ends or deletes an automation or a campaign, and offers closed automations when there is no room for another. */
import { CircleStop, Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { common, texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Notice, toast } from '../../ui/states';
import { type Kind, pathOf, type Report, type Saved, waitingIn } from './answers';
import { isClosed, titleOf } from './parts';
import { type Shown, useTurn } from './turns';

const AUTOMATIONS_MAX = 128;

const t = texts({
  delete: [(name: string) => `Delete “${name}”?`, (name: string) => `删除“${name}”？`],
  automations: [
    'Members under way get no further step. Gifts and frequency caps stay. If you set it up again, members may ' +
      'get the same again. The check counts those who would enter at once and have had a step in this period.',
    '进行中的会员不再执行后续步骤。已发放的积分、标签和发送频次记录会保留。重新创建后，会员可能再次收到；启动前检查会统计立即进入的会员中，本周期内已收到过的人数。',
  ],
  campaigns: ['Its results are lost. Gifts and frequency caps stay.', '活动的效果数据将无法再查看。已发放的优惠券、积分和发送频次记录会保留。'],
  deleted: [(name: string) => `Deleted “${name}”`, (name: string) => `已删除“${name}”`],
  stop: ['End it', '提前结束'],
  end: [(name: string) => `End “${name}”?`, (name: string) => `结束“${name}”？`],
  final: [
    'Nobody gets a further step, and it cannot start again. Its results stay under Campaigns.',
    '不再执行任何步骤，也不能重新启动。效果数据会保留在“营销活动”中。',
  ],
  ended: [(name: string) => `Ended “${name}”`, (name: string) => `已结束“${name}”`],
  waiting: [(n: string) => `Members who still wait for a step: ${n}`, (n: string) => `仍有 ${n} 位会员在等待后续步骤。`],
  full: [`${AUTOMATIONS_MAX} automations are the limit. First end one.`, `自动化最多 ${AUTOMATIONS_MAX} 个，请先结束一个。`],
});

interface Props {
  kind: Kind;
  shown: Shown;
  title: string;
  onDone: () => void;
  deletes?: boolean;
}

function StopDialog({ kind, shown, title, deletes, onDone, onClose }: Props & { onClose: () => void }): JSX.Element {
  const [opened] = useState(shown);
  const waiting = useLoad((signal) => get<Report>(pathOf(shown.name, kind), signal).then(waitingIn), []).data;
  const turn = useTurn(kind, deletes ? 'delete' : 'end', opened);
  const stop = useAction(async () => {
    await turn();
    toast(t[deletes ? 'deleted' : 'ended'](title));
    onClose();
    onDone();
  });
  return (
    <Dialog title={t[deletes ? 'delete' : 'end'](title)} onClose={onClose}
      confirm={{ ...stop, text: deletes ? common.delete : t.stop, danger: true }}>
      <p>{deletes ? t[kind] : t.final}</p>
      {waiting ? <Notice tone="warn">{t.waiting(format.number(waiting))}</Notice> : null}
    </Dialog>
  );
}

function Stop({ text, ...props }: Props & { text?: string }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const verb = props.deletes ? common.delete : t.stop;
  return (
    <>
      <Button icon={props.deletes ? Trash2 : CircleStop} label={text && `${verb} ${text}`}
        onClick={() => setOpen(true)}>
        {text ?? verb}
      </Button>
      {isOpen && <StopDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

export const Delete = (props: Props): JSX.Element => <Stop {...props} deletes />;
export const End = (props: Props): JSX.Element => <Stop {...props} />;

export function Full({ automations, onDone }: { automations: Saved[]; onDone: () => void }): JSX.Element | null {
  if (automations.length < AUTOMATIONS_MAX) return null;
  return (
    <div class="stack tight">
      <Notice tone="warn">{t.full}</Notice>
      <div class="row">
        {automations.filter(isClosed).map((shown) => {
          const title = titleOf(shown.name, shown.definition.title);
          return <Stop key={shown.name} kind="automations" {...{ shown, title, onDone }} text={title} />;
        })}
      </div>
    </div>
  );
}
