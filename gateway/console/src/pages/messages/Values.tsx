/** The inputs for a value of a message's template. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { List } from '../../core/models';
import { tableOf } from '../../core/tables';
import { texts } from '../../core/texts';
import { fieldName, labelledValues, valueName } from '../../core/words';
import { Editor } from '../../editor/Editor';
import { levelsOf, type Names, shownColumnsOf, traitsOf } from '../../editor/names';
import { inQuotes, quoted, tokensOf } from '../../editor/tokens';
import { Choice, type Choices, Entry } from '../../ui/fields';
import type { Input } from '../automations/times';

const t = texts({
  value: ['Filled with', '填入内容'],
  expiring: [(name: string) => `${name} that expire this month`, (name: string) => `本月到期的${name}`],
  product: [(list: string) => `First product of “${list}”`, (list: string) => `“${list}”的第一件商品`],
  code: [' (the code, not its name)', '（发送编码，而非名称）'],
  choose: ['Choose…', '请选择…'],
  fixed: ['A fixed text', '固定文字'],
  formula: ['A formula', '自定义表达式'],
});

/** Among a message's values, a text in quotes is fixed, and names no trait. */
const FIXED = '""';
const FORMULA = '=';
export const measureOf = (trait: string): string => (quoted(trait) === trait ? trait : `trait(${quoted(trait)})`);

export function usualValues(names: Names, lists: List[] = []): Choices {
  const traits = [...traitsOf(names), ...shownColumnsOf(names)].filter(({ type }) => !/set|boolean/.test(type));
  const sendsCode = (name: string): boolean => !tableOf(name) && labelledValues(name).length > 0;
  const title = (name: string): string => fieldName(name) + (sendsCode(name) ? t.code : '');
  const values: Choices = traits.map(({ name, joined }) => [joined ?? measureOf(name), title(name)]);
  for (const { name, ledger } of names.schema.traits) {
    if (ledger) values.push([`expiring(${quoted(name)}, this_month)`, t.expiring(fieldName(name))]);
  }
  for (const { name, title, of } of lists) {
    if (tableOf(of)) values.push([`recommended(${quoted(name)}).name`, t.product(title)]);
  }
  // A member should read the level's label, and not its code.
  const levels = levelsOf(names).map((level) => `level = ${quoted(level)}: ${inQuotes(valueName('level', level))}`);
  if (names.schema.levels.length > 0) values.push([`case ${levels.join(', ')}`, fieldName('level')]);
  return values;
}

/** One of the `choices`, a fixed text or a formula. A formula stays one even while it reads like a choice. */
export function ValueInputs({ choices, value, onChange }: Input & { choices: Choices }): JSX.Element {
  const [typed, setTyped] = useState<string>();
  const text = tokensOf(value).at(-1)?.value ?? '';
  const usual = value === inQuotes(text) ? FIXED : choices.find(([other]) => other === value)?.[0];
  const kind = typed === value ? FORMULA : (usual ?? (value && FORMULA));
  const all: Choices =
    [...(kind ? [] : [['', t.choose]] as Choices), ...choices, [FIXED, t.fixed], [FORMULA, t.formula]];
  const set = (other: string, isTyped: boolean): void => {
    setTyped(isTyped ? other : undefined);
    onChange(other);
  };
  return (
    <>
      <Choice label={t.value} choices={all} value={kind}
        onChange={(to) => set(to === FORMULA ? '' : to, to === FORMULA)} />
      {kind === FIXED && <Entry label={t.fixed} value={text} onChange={(to) => set(inQuotes(to), false)} />}
      {kind === FORMULA && <Editor label={t.formula} kind="measure" value={value} onChange={(to) => set(to, true)} />}
    </>
  );
}
