/** Shows what a resume would set off, and then does it. */
import { Play } from 'lucide-preact';
import type { ChangeDryRun } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call } from '../../core/api';
import * as format from '../../core/format';
import { useAction } from '../../core/load';
import { texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { type Kind, pathOf } from './answers';
import { EntrantsNotice } from './Entrants';
import { stepName } from './parts';
import { type Shown, useTurn } from './turns';

const t = texts({
  button: ['Resume', '恢复'],
  title: [(name: string) => `Resume “${name}”?`, (name: string) => `恢复“${name}”？`],
  resume: ['Resume now', '立即恢复'],
  overdue: [
    (step: string, n: string) => `Members who are overdue for “${step}”: ${n}.`,
    (step: string, n: string) => `步骤“${step}”有 ${n} 位会员待补执行。`,
  ],
  late: [(n: string) => ` It is skipped as too late for ${n}.`, (n: string) => `其中 ${n} 位因错过太久而跳过。`],
});

interface Props {
  kind: Kind;
  shown: Shown;
  title: string;
  onChange: () => void;
}

/** It resumes at once, unless the dry run has found people, or the attempt fails. Give it the version as its key. */
export function Resume({ kind, shown, title, onChange }: Props): JSX.Element {
  const [asked, setAsked] = useState<Partial<ChangeDryRun>>();
  const [leavesOut, setLeavesOut] = useState(false);
  const turn = useTurn(kind, 'resume', shown);
  const resume = useAction(async () => {
    try {
      const tries = kind === 'automations' && !asked?.automations && !asked?.overdue;
      const run = tries ? await call<ChangeDryRun>('POST', `${pathOf(shown.name)}/resume?dry_run=true`) : undefined;
      if (run?.automations ?? run?.overdue) return setAsked(run);
      await turn(tries || kind === 'campaigns' ? undefined : { leave_out: leavesOut });
    } catch (error) {
      setAsked(asked ?? {});
      throw error;
    }
    setAsked(undefined);
    onChange();
  });
  return (
    <>
      <Button icon={Play} busy={resume.isBusy} onClick={resume.run}>{t.button}</Button>
      {asked && (
        <Dialog title={t.title(title)} onClose={() => setAsked(undefined)} confirm={{ ...resume, text: t.resume }}>
          {asked.automations && (
            <EntrantsNotice entrants={asked.automations} leavesOut={leavesOut} onChange={setLeavesOut} />
          )}
          {asked.overdue?.map(({ step, people, too_late }) => (
            <p key={step}>
              {t.overdue(stepName(step), format.number(people))}
              {too_late > 0 && t.late(format.number(too_late))}
            </p>
          ))}
        </Dialog>
      )}
    </>
  );
}
