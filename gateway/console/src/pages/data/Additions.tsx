/** What a mapping says beyond one role for each column: `values`, `joined`, `constants`, `formats` and `accept`. */
import { X } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { textOf, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Button } from '../../ui/controls';
import { type Mapping, valuesOf, withOption } from './mapping';
import { meaningName, readings } from './meanings';
import { formatNames, kindName } from './stops';

const t = texts({
  others: ['All other values', '其他所有值'],
  empty: ['An empty cell', '空单元格'],
  none: ['No value', '视为空值'],
  joined: ['Joined columns', '合并的列'],
  constants: ['The same in every row', '每行的固定值'],
  formats: ['Number formats', '数字格式'],
  accepted: ['Confirmed as right', '已确认无误'],
  remove: [(name: string) => `Remove ${name}`, (name: string) => `移除 ${name}`],
});

interface Editing {
  mapping: Mapping;
  onChange: (mapping: Mapping) => void;
}

/** `paths` are the keys that go with it. */
function Pair(
  props: Editing & { name: string; label?: string; paths: string[][]; children: ComponentChildren },
): JSX.Element {
  const remove = (): void =>
    props.onChange(props.paths.reduce((mapping, path) => withOption(mapping, path, undefined), props.mapping));
  return (
    <li>
      <span>{props.name}</span>
      <div class="field">{props.children}</div>
      <Button kind="quiet" little icon={X} label={t.remove(props.label ?? props.name)} onClick={remove} />
    </li>
  );
}

interface ValuesProps extends Editing {
  name: string;
  isStatus: boolean;
  /** Of a column of levels: those that a cell can stand for. */
  levels?: string[];
}

export function Values({ name, isStatus, levels, ...editing }: ValuesProps): JSX.Element | null {
  const values = valuesOf(editing.mapping, name);
  if (!values.length) return null;
  return (
    <ul class="data-pairs">
      {values.map(([cell, to]) => {
        const path = ['values', name, cell];
        const shown = cell === '*' && isStatus ? t.others : cell || t.empty;
        const label = `${name}: ${shown}`;
        const set = (text: string): void => editing.onChange(withOption(editing.mapping, path, text));
        return (
          <Pair key={cell} name={shown} label={label} paths={[path]} {...editing}>
            {isStatus ? (
              <select aria-label={label} value={to} onChange={(event) => set(event.currentTarget.value)}>
                {Object.entries(readings).map(
                  ([reading, text]) =>
                    reading !== 'unknown' && (
                      <option key={reading} value={reading}>
                        {text}
                      </option>
                    ),
                )}
              </select>
            ) : levels?.includes(to) ? (
              <select aria-label={label} value={to} onChange={(event) => set(event.currentTarget.value)}>
                {levels.map((level) => <option key={level} value={level}>{valueName('level', level)}</option>)}
              </select>
            ) : (
              <input
                aria-label={label}
                placeholder={t.none}
                value={to}
                onInput={(event) => set(event.currentTarget.value)}
              />
            )}
          </Pair>
        );
      })}
    </ul>
  );
}

const Section = ({ title, items }: { title: string; items: JSX.Element[] }): JSX.Element | null =>
  items.length ? (
    <div class="field">
      <span class="field-label">{title}</span>
      <ul class="data-pairs" aria-label={title}>
        {items}
      </ul>
    </div>
  ) : null;

export function Additions(editing: Editing): JSX.Element {
  const { joined = {}, constants = {}, formats = {}, accept = {} } = editing.mapping.options;
  return (
    <>
      <Section
        title={t.joined}
        items={Object.entries(joined).map(([name, { of, as }]) => (
          <Pair key={name} name={of.join(' + ')} paths={['joined', 'values'].map((key) => [key, name])} {...editing}>
            {meaningName(as)}
            <Values name={name} isStatus={as.split(' ')[0] === 'void'} {...editing} />
          </Pair>
        ))}
      />
      <Section
        title={t.constants}
        items={Object.entries(constants).map(([meaning, text]) => (
          <Pair key={meaning} name={meaningName(meaning)} paths={[['constants', meaning]]} {...editing}>
            <input
              aria-label={meaningName(meaning)}
              value={text}
              onInput={(event) =>
                editing.onChange(withOption(editing.mapping, ['constants', meaning], event.currentTarget.value))
              }
            />
          </Pair>
        ))}
      />
      <Section
        title={t.formats}
        items={Object.entries(formats).map(([name, format]) => (
          <Pair key={name} name={name} paths={[['formats', name]]} {...editing}>
            {textOf(formatNames, format)}
          </Pair>
        ))}
      />
      <Section
        title={t.accepted}
        items={Object.keys(accept).map((stop) => {
          const [kind = '', ...column] = stop.split(' ');
          return (
            <Pair key={stop} name={kindName(kind)} paths={[['accept', stop]]} {...editing}>
              {column.join(' ')}
            </Pair>
          );
        })}
      />
    </>
  );
}
