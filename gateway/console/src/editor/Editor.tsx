/** An input for the segment language, with colours, completion, and the server's error at its place. */
import { history, historyKeymap, standardKeymap } from '@codemirror/commands';
import { Annotation, Compartment, EditorState, type Extension } from '@codemirror/state';
import { EditorView, keymap, placeholder as placeholderOf } from '@codemirror/view';
import { CircleAlert } from 'lucide-preact';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { partsOfError } from '../core/api';
import { withoutColumn } from '../core/refusals';
import { texts } from '../core/texts';
import { Failure } from '../ui/states';
import { completion } from './completion';
import './editor.css';
import { look, markMistake } from './look';
import { placeOf } from './tokens';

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

const fromProps = Annotation.define<true>();
const wording = new Compartment();
/** New phrases make CodeMirror rebuild the open list of completions, which then loses a click. */
const phrases = new Compartment();

const wordingOf = ({ label, placeholder, error }: EditorProps): Extension => [
  EditorView.contentAttributes.of({ 'aria-label': label, 'aria-invalid': String(error !== undefined) }),
  placeholder ? placeholderOf(placeholder) : [],
];

/** Typing over coloured text, Chrome would copy the colour into a style attribute, which the policy forbids. */
const plainTyping = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== 'insertText' || !data || view.compositionStarted || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
    return true;
  },
});

/** No key map has Tab, so it moves the focus. */
const extensionsOf = (now: { current: EditorProps }, onComposing: (is: boolean) => void): Extension => [
  // A carriage return stays in the text, so that the server's columns fit.
  EditorState.lineSeparator.of('\n'),
  EditorView.lineWrapping,
  history(),
  keymap.of([...standardKeymap, ...historyKeymap]),
  look,
  plainTyping,
  completion(() => now.current.kind === 'list'),
  wording.of([]),
  phrases.of([]),
  EditorView.domEventObservers({
    compositionstart: () => onComposing(true),
    compositionend: (_, view) => void setTimeout(() => onComposing(view.compositionStarted), 60),
  }),
  EditorView.updateListener.of(({ docChanged, transactions, state }) => {
    if (docChanged && !transactions.some((change) => change.annotation(fromProps))) {
      now.current.onChange(state.sliceDoc());
    }
  }),
];

function Refusal({ error }: { error: Error }): JSX.Element {
  const [, column] = /^(?:[\w ]+: )?column (\d+): /.exec(error.message) ?? [];
  if (!column) return <Failure error={error} />;
  return (
    <div class="editor-error" role="alert">
      <CircleAlert size={14} />
      <span>
        {t.at(column)}
        {withoutColumn(error.message, partsOfError(error))}
      </span>
    </div>
  );
}

export function Editor(props: EditorProps): JSX.Element {
  const { label, value, placeholder } = props;
  // Pinyin in the making is no mistake, and a change of the editor's elements would end its composition.
  const [isComposing, setIsComposing] = useState(false);
  const error = isComposing ? undefined : props.error;
  const box = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(null);
  const now = useRef(props);
  now.current = props;

  // Only within a shadow root does CodeMirror add its styles in a way that the content security policy allows.
  useLayoutEffect(() => {
    const root = box.current?.attachShadow({ mode: 'open' });
    const extensions = extensionsOf(now, setIsComposing);
    const made = (view.current = new EditorView({ root, parent: root, doc: value, extensions }));
    return () => made.destroy();
  }, []);
  useLayoutEffect(() => {
    const old = view.current?.state.sliceDoc() ?? value;
    if (old === value) return;
    view.current?.dispatch({
      changes: { from: 0, to: old.length, insert: value },
      selection: { anchor: value.length },
      annotations: fromProps.of(true),
    });
  }, [value]);
  useLayoutEffect(() => {
    if (isComposing) return;
    const place = error && placeOf(value, error.message);
    view.current?.dispatch({ effects: [wording.reconfigure(wordingOf(props)), markMistake.of(place)] });
  }, [label, placeholder, error, error && value, isComposing]);
  useLayoutEffect(() => {
    view.current?.dispatch({ effects: phrases.reconfigure(EditorState.phrases.of({ Completions: t.completions })) });
  }, [t.completions]);

  return (
    <div class="editor">
      <div ref={box} class={error ? 'editor-box refused' : 'editor-box'} />
      {error && <Refusal error={error} />}
    </div>
  );
}
