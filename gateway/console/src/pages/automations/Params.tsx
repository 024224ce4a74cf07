/** The values that a message gives to its template, in their order. */
import { ArrowUp, Plus, X } from 'lucide-preact';
import type { JSX, RenderableProps } from 'preact';
import { tableOf } from '../../core/tables';
import { texts } from '../../core/texts';
import { fieldName, labelledValues, valueName } from '../../core/words';
import { Editor } from '../../editor/Editor';
import { levelsOf, type Names, shownColumnsOf, traitsOf } from '../../editor/names';
import { inQuotes, quoted, tokensOf } from '../../editor/tokens';
import { Button } from '../../ui/controls';
import { Choice, type Choices, Entry } from '../../ui/fields';
import type { StepProps } from './Actions';
import type { Param } from './draft';

const t = texts({
  name: [(n: number) => `Variable ${n}`, (n: number) => `变量 ${n} 的名称`],
  value: ['Filled with', '填入内容'],
  greeting: ['Name, or else “会员”', '姓名（没有则填“会员”）'],
  expiring: [(name: string) => `${name} that expire this month`, (name: string) => `本月到期的${name}`],
  code: [' (the code, not its name)', '（发送编码，而非名称）'],
  fixed: ['A fixed text', '固定文字'],
  formula: ['A formula', '自定义表达式'],
  add: ['Add a variable', '添加变量'],
  up: ['Move the variable up', '上移变量'],
  remove: ['Remove the variable', '删除变量'],
});

/** Among a message's values, a text in quotes is fixed, and names no trait. */
const FIXED = '""';
const measureOf = (trait: string): string => (quoted(trait) === trait ? trait : `trait(${quoted(trait)})`);

function usualValues(names: Names): Choices {
  const traits = [...traitsOf(names), ...shownColumnsOf(names)].filter(({ type }) => !/set|boolean/.test(type));
  const sendsCode = (name: string): boolean => !tableOf(name) && labelledValues(name).length > 0;
  const title = (name: string): string => fieldName(name) + (sendsCode(name) ? t.code : '');
  const values: Choices = traits.map(({ name, joined }) => [joined ?? measureOf(name), title(name)]);
  if (traits.some(({ name }) => name === 'name')) values.unshift(['coalesce(name, "会员")', t.greeting]);
  for (const { name, ledger } of names.schema.traits) {
    if (ledger) values.push([`expiring(${quoted(name)}, this_month)`, t.expiring(fieldName(name))]);
  }
  // A member should read the level's label, and not its code.
  const levels = levelsOf(names).map((level) => `level = ${quoted(level)}: ${inQuotes(valueName('level', level))}`);
  if (names.schema.levels.length > 0) values.push([`case ${levels.join(', ')}`, fieldName('level')]);
  return [...values, [FIXED, t.fixed], ['', t.formula]];
}

export function Params({ step: { params = [] }, names, onChange, children }: RenderableProps<StepProps>): JSX.Element {
  const choices = usualValues(names);
  const add = (): void => onChange({ params: [...params, { name: '', measure: choices[0]?.[0] ?? '' }] });
  const rows = params.map((param, i) => {
    const { name, measure, isTyped } = param;
    const others = params.filter((other) => other !== param);
    const put = (part: Partial<Param>, at = i): void =>
      onChange({ params: [...others.slice(0, at), { ...param, ...part }, ...others.slice(at)] });
    const text = tokensOf(measure).at(-1)?.value ?? '';
    const usual = measure === inQuotes(text) ? FIXED : choices.find(([other]) => other === measure)?.[0];
    const kind = isTyped ? '' : (usual ?? '');
    const type = (typed: string): void => put({ measure: typed, isTyped: true });
    const choose = (other: string): void => put({ measure: other, isTyped: false });
    return (
      <div key={i} class="audiences-row">
        <div class="audiences-inputs">
          <Entry label={t.name(i + 1)} placeholder={`p${i + 1}`} value={name} onChange={(to) => put({ name: to })} />
          <Choice label={t.value} choices={choices} value={kind} onChange={choose} />
          {kind === FIXED && <Entry label={t.fixed} value={text} onChange={(to) => choose(inQuotes(to))} />}
          {!kind && <Editor label={t.formula} kind="measure" value={measure} onChange={type} />}
        </div>
        <Button kind="quiet" little icon={ArrowUp} label={t.up} disabled={i === 0} onClick={() => put({}, i - 1)} />
        <Button kind="quiet" little icon={X} label={t.remove} onClick={() => onChange({ params: others })} />
      </div>
    );
  });
  return (
    <div class="audiences-group">
      {rows}
      <div>
        <Button kind="quiet" little icon={Plus} onClick={add}>
          {t.add}
        </Button>
        {children}
      </div>
    </div>
  );
}
