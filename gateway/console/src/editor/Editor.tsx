/** An input for the segment language, with colours, completion, and the server's error at its place. */
import { CircleAlert } from 'lucide-preact';
import type { JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { partsOfError } from '../core/api';
import { serverText } from '../core/refusals';
import { texts } from '../core/texts';
import { Options } from '../ui/Options';
import { Failure } from '../ui/states';
import { Colours } from './Colours';
import { complete, type Completions } from './completion';
import './editor.css';
import type { Names } from './names';
import { tokensOf } from './tokens';
import { UndoList, type Version } from './undo';
import { withCodes } from './values';
import { readNames } from './vocabulary';

export interface EditorProps {
  /** Its accessible name. */
  label: string;
  /** `list`: measures with commas between them, as a report takes them. */
  kind: 'condition' | 'measure' | 'list';
  value: string;
  onChange: (value: string) => void;
  /** The server's refusal of this value. It is shown beneath, and marked at its column. */
  error?: Error;
  placeholder?: string;
}

const t = texts({
  completions: ['Completions', '候选项'],
  at: [(n: string) => `At character ${n}: `, (n: string) => `第 ${n} 个字符处有误：`],
});

const ARROWS: Record<string, number> = { ArrowDown: 1, ArrowUp: -1 };
const LEAVING_KEYS = ['ArrowLeft', 'ArrowRight', 'ArrowUp', 'ArrowDown', 'Home', 'End', 'PageUp', 'PageDown'];
/** Safari ends a composition before the Enter that confirms it. Only this code marks that key. */
const INPUT_METHOD_KEY = 229;

const versionOf = (area: HTMLTextAreaElement): Version => ({ text: area.value, caret: area.selectionEnd });

function Refusal({ error }: { error: Error }): JSX.Element {
  const [, column] = /^(?:[\w ]+: )?column (\d+): /.exec(error.message) ?? [];
  if (!column) return <Failure error={error} />;
  return (
    <div class="editor-error" role="alert">
      <CircleAlert size={14} />
      <span>
        {t.at(column)}
        {serverText(error.message, partsOfError(error))}
      </span>
    </div>
  );
}

export function Editor({ label, kind, value, placeholder, onChange, error: refusal }: EditorProps): JSX.Element {
  const id = useId();
  const area = useRef<HTMLTextAreaElement>(null);
  const names = useRef<Promise<Names | undefined>>(null);
  const question = useRef(0);
  const [undoList] = useState(() => new UndoList());
  const [list, setList] = useState<Completions & { active: number; left: number }>();
  // Pinyin in the making is no mistake.
  const [isComposing, setIsComposing] = useState(false);
  const [doubt, setDoubt] = useState<{ value: string; error: Error }>();
  const error = isComposing ? undefined : doubt?.value === value ? doubt.error : refusal;

  /** It also drops a list that is still being read. */
  const close = (): void => {
    question.current++;
    setList(undefined);
  };
  const open = async (version: Version, isAsked = false): Promise<void> => {
    const own = ++question.current;
    const known = await (names.current ??= readNames().catch(() => undefined));
    const found = known && (await complete(version, known, kind === 'list', isAsked));
    if (!found || own !== question.current) return;
    const word = area.current?.nextElementSibling?.querySelectorAll('span')[tokensOf(found.before).length - 1];
    setList({ ...found, active: 0, left: word ? word.offsetLeft + word.offsetWidth : 0 });
  };
  const show = (version: Version | undefined): void => {
    if (!version || !area.current) return;
    close();
    area.current.value = version.text;
    area.current.setSelectionRange(version.caret, version.caret);
    undoList.add(version, false);
    onChange(version.text);
  };
  const pick = (picked?: string): void => {
    if (!list || !picked) return;
    const version = { text: list.before + picked + list.after, caret: list.before.length + picked.length };
    show(version);
    if (/[( ]$/.test(picked)) void open(version);
  };
  const leave = async (): Promise<void> => {
    close();
    const known = await names.current;
    const text = known ? await withCodes(value, known) : value;
    if (text !== value && area.current?.value === value) onChange(text);
  };
  const onTyped = (version: Version, opens: boolean): void => {
    undoList.add(version, true);
    if (opens) void open(version);
  };
  /** Tab is left to the browser, so it moves the focus. */
  const onKeyDown = (event: KeyboardEvent & { currentTarget: HTMLTextAreaElement }): void => {
    const { key, ctrlKey, metaKey, altKey, shiftKey } = event;
    const step = ARROWS[key];
    const n = list?.options.length ?? 0;
    if (event.isComposing || event.keyCode === INPUT_METHOD_KEY || altKey) return;
    if ((ctrlKey || metaKey) && key.toLowerCase() === 'z') show(undoList.move(shiftKey ? 1 : -1));
    else if (ctrlKey && key === 'y') show(undoList.move(1));
    else if (ctrlKey && key === ' ') void open(versionOf(event.currentTarget), true);
    else if (list && step) setList({ ...list, active: (list.active + step + n) % n });
    else if (list && key === 'Enter') pick(list.options[list.active]?.value);
    else if (list && key === 'Escape') close();
    else return LEAVING_KEYS.includes(key) ? close() : undefined;
    event.preventDefault();
  };
  useLayoutEffect(() => {
    if (area.current && area.current.value !== value) {
      area.current.value = value;
      close();
    }
    if (!isComposing) undoList.add({ text: value, caret: value.length }, false);
  }, [value]);

  return (
    <div class="editor">
      <div class="editor-field cm-tooltip mono" style={{ '--word-left': `${list?.left ?? 0}px` }}>
        <div class={error ? 'editor-box refused' : 'editor-box'}>
          <textarea
            ref={area}
            rows={1}
            class={isComposing ? 'composing' : undefined}
            placeholder={placeholder}
            spellcheck={false}
            autocapitalize="off"
            autocomplete="off"
            aria-label={label}
            aria-invalid={error !== undefined}
            aria-autocomplete="list"
            aria-controls={list && id}
            aria-activedescendant={list && `${id}-${list.active}`}
            // Definitions change on other pages, so the names are read again at each focus.
            onFocus={() => void (names.current = readNames().catch(() => undefined))}
            onBlur={() => void leave().catch((thrown: Error) => setDoubt({ value, error: thrown }))}
            onClick={close}
            onKeyDown={onKeyDown}
            onCompositionStart={() => setIsComposing(true)}
            onCompositionEnd={({ currentTarget }) => {
              setIsComposing(false);
              onTyped(versionOf(currentTarget), true);
            }}
            onInput={({ currentTarget, inputType, isComposing: isUnfinished }) => {
              close();
              onChange(currentTarget.value);
              if (!isUnfinished) onTyped(versionOf(currentTarget), list !== undefined || /Text$/.test(inputType));
            }}
          />
          <Colours text={value} error={error} />
        </div>
        {list && <Options id={id} label={t.completions} options={list.options} active={list.active} onPick={pick} />}
      </div>
      {error && <Refusal error={error} />}
    </div>
  );
}
