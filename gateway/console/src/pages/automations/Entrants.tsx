/** Asks before a change lets members into automations. */
import type { ChangeDryRun, Entrants } from 'openapi';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { seesAutomations } from '../../app/pages';
import { call } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { isLost } from '../../core/saving';
import { may } from '../../core/session';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Check } from '../../ui/fields';
import { Notice } from '../../ui/states';
import { readAutomations } from './answers';
import { withoutSuffix } from './naming';

const t = texts({
  enter: [
    (name: string, n: string) => `Members who would enter the automation “${name}” at once: ${n} (or when it begins)`,
    (name: string, n: string) => `将有 ${n} 位会员立即进入自动化“${name}”。待开始的活动在开始当天进入。`,
  ],
  stayOut: [
    (name: string, n: string) => `Members who are left out of the automation “${name}”: ${n}`,
    (name: string, n: string) => `${n} 位会员将被排除，不进入自动化“${name}”。`,
  ],
  about: ['about ', '约 '],
  leaveOut: ['Leave them out', '排除这些会员'],
  forced: ['Your account cannot start automations, so they are left out.', '您的账号无权启动自动化，这些会员将被排除。'],
  final: [
    'They get nothing in this period. If members enter only once, that is for good.',
    '他们在本周期内不会收到任何内容；若进入频次为“仅一次”，则以后也不会进入。',
  ],
});

interface Props {
  entrants: (Entrants[number] & { approximate?: boolean })[];
  leavesOut: boolean;
  onChange: (leavesOut: boolean) => void;
}

export function EntrantsNotice({ entrants, leavesOut, onChange }: Props): JSX.Element {
  const all = useLoad(seesAutomations() ? readAutomations : null, []).data?.automations;
  const staysOut = leavesOut || !may('automate');
  const word = staysOut ? t.stayOut : t.enter;
  const titleOf = (name: string): string =>
    all?.find((one) => one.name === name)?.definition.title ?? withoutSuffix(valueName('automation', name));
  return (
    <Notice tone="warn">
      {entrants.map(({ name, people, approximate }) => (
        <p key={name}>{word(titleOf(name), (approximate ? t.about : '') + format.number(people))}</p>
      ))}
      {may('automate') ? <Check label={t.leaveOut} checked={leavesOut} onChange={onChange} /> : <p>{t.forced}</p>}
      {staysOut && <p>{t.final}</p>}
    </Notice>
  );
}

interface Edit {
  notice: JSX.Element | undefined;
  /** True: `notice` is new, and the user must confirm again. */
  ask: () => Promise<boolean>;
  save: (version?: number) => Promise<unknown>;
}

/** For the PUT of a saved segment or a computed trait. */
export function useEdit(path: string, body: object): Edit {
  const key = JSON.stringify([path, body]);
  const [found, setFound] = useState<{ key: string; entrants?: Entrants }>();
  const [leavesOut, setLeavesOut] = useState(false);
  const entrants = found?.key === key ? found.entrants : undefined;
  return {
    notice: entrants && <EntrantsNotice entrants={entrants} leavesOut={leavesOut} onChange={setLeavesOut} />,
    ask: async () => {
      if (found?.key === key) return false;
      const { automations } = await call<ChangeDryRun>('PUT', `${path}?dry_run=true`, body);
      setFound({ key, entrants: automations });
      return automations !== undefined;
    },
    save: (version) =>
      call('PUT', entrants ? `${path}?leave_out=${leavesOut}` : path, { ...body, version }).catch((error: unknown) => {
        if (!isLost(error)) setFound(undefined); // another version may let other members in
        throw error;
      }),
  };
}
