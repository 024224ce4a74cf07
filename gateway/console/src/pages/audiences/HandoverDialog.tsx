/** Gives all members another guide or store: it sets one trait. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Schema } from '../../core/schema';
import { texts } from '../../core/texts';
import { fieldName, valueName } from '../../core/words';
import { Field } from '../../ui/controls';
import type { Target } from './count';
import { JobDialog } from './JobDialog';
import { Picker } from './Picker';

const t = texts({
  title: [(n: string) => `Hand over ${n} members`, (n: string) => `交接 ${n} 位会员`],
  trait: ['Field to change', '要修改的字段'],
  value: ['Hand over to', '交接给'],
  hint: [
    'It overwrites this field of all members, with no undo. Past sales stay with the guide on each order.',
    '将覆盖当前人群中所有会员的该字段，且无法撤销。历史业绩仍归订单上记录的导购。',
  ],
  done: [
    (n: string, to: string) => `${n} members were handed over to ${to}.`,
    (n: string, to: string) => `${n} 位会员已交接给 ${to}。`,
  ],
});

/** Under another merge policy, the old value could stay. */
export const handoverTraits = (schema: Schema): string[] =>
  schema.traits.filter(({ type, latest }) => type === 'enum' && latest).map(({ name }) => name);

export function HandoverDialog({ traits, ...props }: Target & { traits: string[]; onClose: () => void }): JSX.Element {
  const [trait, setTrait] = useState(traits.includes('guide') ? 'guide' : '');
  const [value, setValue] = useState('');
  const to = value.trim();
  const choose = (name: string): void => {
    setTrait(name);
    setValue('');
  };
  return (
    <JobDialog
      {...props}
      path="/v1/segments/update"
      change={trait && to ? { set: { [trait]: to } } : undefined}
      title={t.title}
      outcome={(n) => t.done(n, valueName(trait, to))}
    >
      <Field label={t.trait}>
        <select value={trait} onChange={(event) => choose(event.currentTarget.value)}>
          {!trait && <option value="" />}
          {traits.map((name) => (
            <option key={name} value={name}>
              {fieldName(name)}
            </option>
          ))}
        </select>
      </Field>
      <div class="field">
        <span class="field-label">{t.value}</span>
        <Picker label={t.value} choices={trait ? { by: trait } : undefined} value={value} onInput={setValue} />
        <span class="muted small">{t.hint}</span>
      </div>
    </JobDialog>
  );
}
