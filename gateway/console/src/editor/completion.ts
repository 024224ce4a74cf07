/** The editor's list of completions. */
import {
  autocompletion,
  type Completion,
  type CompletionContext,
  type CompletionResult,
} from '@codemirror/autocomplete';
import type { Extension } from '@codemirror/state';
import { EditorView } from '@codemirror/view';
import * as format from '../core/format';
import { texts } from '../core/texts';
import type { Names } from './names';
import { suggest, type Suggestion } from './suggest';
import { quoted, tokensOf } from './tokens';
import { matching, readNames, valuesOf } from './vocabulary';

type Result = CompletionResult | null;

const kinds = texts({
  keyword: ['', ''],
  value: ['', ''],
  window: ['', ''],
  function: ['function', '函数'],
  trait: ['trait', '属性'],
  computed: ['computed trait', '计算标签'],
  event: ['event', '事件'],
  field: ['field', '字段'],
  identity: ['identity', '身份标识'],
  segment: ['audience', '人群'],
});

async function optionsOf({ choice, typed }: Suggestion): Promise<Completion[]> {
  if (Array.isArray(choice)) {
    const words = matching(choice, typed, (word) => word.label);
    return words.map(({ kind, label, text }) => ({ label, apply: text, detail: kinds[kind] }));
  }
  const values = matching(await valuesOf(choice), typed, ({ value }) => value);
  return values.map(({ value, count = 0 }) => ({ label: value, apply: quoted(value), detail: format.number(count) }));
}

async function complete(context: CompletionContext, names: Names, hasTotals: boolean): Promise<Result> {
  const { state, pos, explicit } = context;
  const suggestion = suggest(state.sliceDoc(0, pos), names, hasTotals);
  const { from, typed, isExpected } = suggestion;
  if (!explicit && from === pos && !isExpected) return null;
  const options = await optionsOf(suggestion);
  // A finished word or number needs no list, and Enter must not change it.
  const isFinished = options.some(({ apply }) => apply === state.sliceDoc(from, pos) || apply === `${typed} `);
  if (!explicit && (isFinished || (/^\d/.test(typed) && !isExpected))) return null;
  // Within quotes, the completion replaces the whole text, unless the next quote is that of a later text.
  const tokens = tokensOf(state.sliceDoc());
  const isPaired = from < pos && !tokens.some(({ kind }) => kind === 'open');
  const text = tokens.find((token) => isPaired && token.kind === 'text' && token.from === from);
  return { from, to: text?.to, options, filter: false };
}

export function completion(hasTotals: () => boolean): Extension {
  // Definitions change on other pages, so the names are read again at each focus.
  let names: Promise<Names | undefined> | undefined;
  const refresh = (): void => void (names = readNames().catch(() => undefined));
  const source = async (context: CompletionContext): Promise<Result> => {
    // CodeMirror does not ask again after a late answer without a list, so typing must end this question.
    context.addEventListener('abort', () => undefined, { onDocChange: true });
    if (!names) refresh();
    const known = await names;
    return known ? complete(context, known, hasTotals()) : null;
  };
  return [
    EditorView.domEventObservers({ focus: refresh }),
    autocompletion({
      override: [source],
      icons: false,
      activateOnTypingDelay: 60,
      activateOnCompletion: ({ apply }) => typeof apply === 'string' && /[( ]$/.test(apply),
    }),
  ];
}
