/** Shows what a resume would set off, and then does it. */
import type { ChangeDryRun } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { texts } from '../../core/texts';
import { Dialog } from '../../ui/controls';
import { EntrantsNotice } from './Entrants';
import { stepName } from './parts';
import { type Shown, useTurn } from './turns';

const t = texts({
  title: [(name: string) => `Resume “${name}”?`, (name: string) => `恢复“${name}”？`],
  resume: ['Resume now', '立即恢复'],
  overdue: [
    (step: string, n: string) => `Members who are overdue for “${step}”: ${n}.`,
    (step: string, n: string) => `步骤“${step}”有 ${n} 位会员待补执行。`,
  ],
  late: [(n: string) => ` It is skipped as too late for ${n}.`, (n: string) => `其中 ${n} 位因错过太久而跳过。`],
});

interface Props {
  shown: Shown;
  title: string;
  run: ChangeDryRun;
  onChange: () => void;
  onClose: () => void;
}

export function ResumeDialog({ shown, title, run, onChange, onClose }: Props): JSX.Element {
  const [leavesOut, setLeavesOut] = useState(false);
  const turn = useTurn('automations', onChange);
  const resume = useAction(async () => {
    await turn('resume', shown, { leave_out: leavesOut });
    onClose();
    onChange();
  });
  return (
    <Dialog title={t.title(title)} onClose={onClose} confirm={{ ...resume, text: t.resume }}>
      {run.automations && <EntrantsNotice entrants={run.automations} leavesOut={leavesOut} onChange={setLeavesOut} />}
      {run.overdue?.map(({ step, people, too_late }) => (
        <p key={step}>
          {t.overdue(stepName(step), format.number(people))}
          {too_late > 0 && t.late(format.number(too_late))}
        </p>
      ))}
    </Dialog>
  );
}
