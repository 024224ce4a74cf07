/** Inputs that several forms use. */
import { Plus, X } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, partsOfError } from '../../core/api';
import type { Load } from '../../core/load';
import { serverText } from '../../core/refusals';
import { common, texts } from '../../core/texts';
import { columnsFirst } from '../../core/unsent';
import { Button, Field } from '../../ui/controls';
import { Choice, Entry } from '../../ui/fields';
import { Loaded, Notice } from '../../ui/states';
import { ManyPicker } from '../audiences/Picker';
import { addRule, plainRule, rulesOf, type Work } from './draft';
import { labelled, pathName, say, SIGNS, signs, traitName } from './sentences';
import { type Subjects, type Test, testsOf, textOfTest } from './where';

const t = texts({
  field: ['Field', '字段'],
  sign: ['Comparison', '关系'],
  value: ['Value', '取值'],
  codes: ['Write stored values here. A display name would match nothing.', '此处须填写原始编码，显示名称不会生效。'],
  plain: ['Earn 1 for each 1 spent', '设为每消费 1 元得 1'],
});

export interface FormProps extends Work {
  /** The kinds of coupon that can be given. */
  kinds: string[];
  /** `edit` gets a copy of the draft, and changes it in place. */
  change: (edit: (work: Work) => unknown) => void;
}

interface Bound<T> {
  label: string;
  hint?: string;
  required?: boolean;
  min?: T;
  value?: T;
  onChange: (value?: T) => void;
}

/** It keeps the typed text, or 0.05 could not be typed. */
export function Figure({ label, hint, value, onChange, ...rest }: Bound<number> & { step?: 'any' }): JSX.Element {
  const [text, setText] = useState('');
  const type = (typed: string): void => {
    setText(typed);
    onChange(typed ? Number(typed) : undefined);
  };
  const shown = text && Number(text) === value ? text : (value ?? '');
  return (
    <Field label={label} hint={hint}>
      <input type="number" min={0} {...rest} value={shown} onInput={(e) => type(e.currentTarget.value)} />
    </Field>
  );
}

export const Day = ({ label, value = '', onChange, ...rest }: Bound<string>): JSX.Element => (
  <Field label={label}>
    <input type="date" {...rest} value={value} onInput={(e) => onChange(e.currentTarget.value || undefined)} />
  </Field>
);

/** The text is rewritten only when a test changes. */
export function Tests({ label, subjects, value, onChange }: Bound<string> & { subjects: Subjects }): JSX.Element {
  const [tests, setTests] = useState(() => testsOf(value, subjects));
  const type = (text: string): void => onChange(text || undefined);
  if (!tests) return <Entry label={label} hint={t.codes} value={value ?? ''} onChange={type} />;
  const put = (i: number, ...test: Test[]): void => {
    const next = [...tests.slice(0, i), ...test, ...tests.slice(i + 1)];
    setTests(next);
    onChange(next.map(textOfTest).join(' and ') || undefined);
  };
  const menu = columnsFirst(Object.entries(subjects), ([, { path }]) => path);
  const begin = (i: number, field = menu[0]?.[0] ?? ''): void =>
    put(i, { field, sign: subjects[field]?.isNumber ? '>=' : 'in', values: [] });
  const rows = tests.map((test, i) => {
    const { path = '', isNumber } = subjects[test.field] ?? {};
    const setValues = (values: string[]): void => put(i, { ...test, values });
    return (
      <div key={i} class="row programme-test">
        <Choice label={t.field} value={test.field} onChange={(field) => begin(i, field)}
          choices={menu.map(([name, subject]) => [name, pathName(subject.path)])} />
        <Choice label={t.sign} value={test.sign} onChange={(sign) => put(i, { ...test, sign })}
          choices={Object.entries(isNumber ? SIGNS : signs)} />
        {isNumber ? (
          <Figure required step="any" label={t.value} value={test.values.map(Number)[0]}
            onChange={(n) => setValues(n === undefined ? [] : [String(n)])} />
        ) : (
          <ManyPicker label={t.value} choices={{ by: path }} values={test.values} onChange={setValues}
            most={path === 'tag' ? 1 : undefined} />
        )}
        <Button kind="quiet" icon={X} label={common.delete} onClick={() => put(i)} />
      </div>
    );
  });
  return (
    <div class="stack tight" role="group" aria-label={label}>
      {rows}
      <div><Button little icon={Plus} onClick={() => begin(tests.length)}>{label}</Button></div>
    </div>
  );
}

/** As `Loaded`, but the refusal of a draft has its labels. */
export function Previewed<T>(props: Work & { load: Load<T>; children: (data: T) => ComponentChildren }): JSX.Element {
  const { draft, saved, load: { error } } = props;
  if (!(error instanceof ApiError && error.status === 400)) return <Loaded {...props} />;
  return <Notice tone="bad">{labelled(draft, saved, serverText(error.message, partsOfError(error)))}</Notice>;
}

/** Offers the usual rule for a counter that has none. */
export function FirstRule({ draft, today, change, counter }: FormProps & { counter: string }): JSX.Element | null {
  if (rulesOf(draft).some(([, rule]) => rule.counter === counter && (rule.until ?? today) >= today)) return null;
  const add = (): void => change((work) => addRule(work.draft, plainRule(draft, counter, today)));
  const name = traitName(draft, counter);
  return (
    <Notice tone="accent" action={<Button little onClick={add}>{t.plain}</Button>}>
      {say(`No rule gives ${name} yet.`, `还没有发放${name}的规则。`)}
    </Notice>
  );
}
