/** Corrects or removes one trait. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Conflict, type Lines } from '../../../core/saving';
import type { Schema } from '../../../core/schema';
import { texts } from '../../../core/texts';
import { fieldName, valueName } from '../../../core/words';
import { Check, Choice } from '../../../ui/fields';
import type { Values } from '../answers';
import { readProfile } from '../reads';
import { valueText } from '../words';
import { AdjustDialog, type AdjustProps } from './AdjustDialog';
import type { Trait } from './rights';
import { TraitInput } from './TraitInput';

const t = texts({
  title: ['Correct a trait', '修改资料'],
  trait: ['Trait', '修改项目'],
  now: [(value: string) => `At present: ${value}`, (value: string) => `当前：${value}`],
  value: ['New value', '修改为'],
  until: ['Last day (empty: no end)', '有效期至（留空为长期有效）'],
  remove: ['Remove the value', '清空此项'],
});

interface Draft {
  name: string;
  value?: string | number | null;
  /** A given level is sent together with its last day. */
  until?: string | number;
}

export function TraitDialog(props: AdjustProps & { schema?: Schema; traits: Trait[]; values?: Values }): JSX.Element {
  const { schema, values } = props;
  const end = props.traits.find((other) => other.name === schema?.level_rules?.given_until);
  const traits = props.traits.filter((other) => other !== end);
  const [{ name, value, until }, setDraft] = useState<Draft>({ name: traits[0]?.name ?? '' });
  const levels = name === schema?.level_rules?.given ? schema.levels : undefined;
  const trait = traits.find((other) => other.name === name);
  const lastDay = end && until ? { [end.name]: until } : {};
  const clear = (is: boolean): void => setDraft({ name, value: is ? null : undefined });
  const seen = useRef({ ...values }).current;
  const check = async (): Promise<void> => {
    const now = (await readProfile(props.oneId, ['traits']))?.traits?.[name];
    const side = (one: typeof now): Lines => [[fieldName(name), valueText(one, name)]];
    if (now === seen[name] || now === (value ?? undefined)) return;
    throw new Conflict(side(now), side(value ?? undefined), () => Object.assign(seen, { [name]: now }));
  };
  return (
    <AdjustDialog
      {...props}
      check={check}
      title={t.title}
      reasons={['correction', 'customer_request', 'other']}
      change={value === undefined ? null : { traits: { [name]: value, ...lastDay } }}
    >
      <Choice
        label={t.trait}
        hint={t.now(valueText(values?.[name], name))}
        choices={traits.map((other) => [other.name, fieldName(other.name)])}
        value={name}
        onChange={(other) => setDraft({ name: other })}
      />
      {levels && value !== null && (
        <>
          <Choice
            label={t.value}
            choices={[{ name: '' }, ...levels].map((level) => [level.name, valueName('level', level.name)])}
            value={String(value ?? '')}
            onChange={(level) => setDraft({ name, value: level || undefined, until })}
          />
          {end && <TraitInput label={t.until} trait={end} onChange={(day) => setDraft({ name, value, until: day })} />}
        </>
      )}
      {trait && !levels && value !== null && (
        <TraitInput key={name} label={t.value} trait={trait} onChange={(next) => setDraft({ name, value: next })} />
      )}
      {values?.[name] !== undefined && <Check label={t.remove} checked={value === null} onChange={clear} />}
    </AdjustDialog>
  );
}
