/** The steps of automations that a person has had, newest first. */
import type { JSX } from 'preact';
import { seesAutomations, titles } from '../../app/pages';
import * as format from '../../core/format';
import { href } from '../../core/route';
import { textOf, texts } from '../../core/texts';
import { fieldName, valueName } from '../../core/words';
import { Badge } from '../../ui/data';
import { outcomes, reasonName } from '../automations/reasons';
import { type ItemProps, Pages } from './Timeline';
import { signed } from './words';

const t = texts({ sent: [(name: string) => `sent by ${name}`, (name: string) => `已通过 ${name} 发送`] });

/** Records with these reserved names are not steps of the definition. */
const marks = texts({
  entry: ['Entered', '已进入'],
  exit: ['Exited', '已退出'],
  end: ['Ended by an edit', '因修改而结束'],
  before: ['Matched before it began', '启动前已符合，未进入'],
});

function Step({ item: { fields, counters, ts } }: ItemProps): JSX.Element {
  const [automation, step, outcome] = [String(fields.automation), String(fields.step), String(fields.outcome)];
  const name = valueName('automation', automation);
  const isMark = Object.hasOwn(marks, step);
  const facts = [
    format.time(ts),
    ...Object.entries(counters).map(([counter, amount]) => `${fieldName(counter)} ${signed(amount)}`),
    outcome === 'done' && fields.post && t.sent(String(fields.post)),
    fields.reason && reasonName(String(fields.reason)),
  ];
  return (
    <div class="person-item person-step row">
      <div class="grow">
        {seesAutomations() ? <a href={href('automations', 'saved', automation)}>{name}</a> : name}
        {!isMark && ` · ${valueName('step', step)}`}
        <div class="muted small">{facts.filter(Boolean).join(' · ')}</div>
      </div>
      <Badge tone={outcome === 'done' ? 'good' : outcome === 'unknown' ? 'warn' : 'plain'}>
        {isMark ? textOf(marks, step) : textOf(outcomes, outcome)}
      </Badge>
    </div>
  );
}

export const Steps = ({ oneId, event }: { oneId: string; event: string }): JSX.Element => (
  <Pages oneId={oneId} event={event} Row={Step} title={titles.automations} />
);
