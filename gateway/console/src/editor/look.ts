/** The editor's colours, and the mark of an error. Style sheets of the page do not reach into its shadow root. */
import { type EditorState, type Extension, StateEffect, StateField } from '@codemirror/state';
import { Decoration, type DecorationSet, EditorView } from '@codemirror/view';
import { is, type Token, tokensOf } from './tokens';

function classOf(token: Token, next: Token | undefined): string | undefined {
  const { kind } = token;
  if (is(token, 'and', 'or', 'not', 'in', 'between', 'where', 'ago', 'at', 'by', 'case', 'else')) return 'keyword';
  if (kind === 'word' || kind === 'keyword') return is(next, '(') ? 'function' : undefined;
  if (kind === 'text' || kind === 'open') return 'text';
  return kind === 'sign' ? 'sign' : kind === 'wrong' ? undefined : 'number';
}

function coloursOf(state: EditorState): DecorationSet {
  const marks = tokensOf(state.sliceDoc()).flatMap((token, i, tokens) => {
    const name = classOf(token, tokens[i + 1]);
    return name ? [Decoration.mark({ class: `token-${name}` }).range(token.from, token.to)] : [];
  });
  return Decoration.set(marks);
}

export const markMistake = StateEffect.define<{ from: number; to: number } | undefined>();

const mistake = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update(old, { effects, changes, newDoc }) {
    const effect = effects.find((other) => other.is(markMistake));
    if (!effect) return old.map(changes);
    if (!effect.is(markMistake) || !effect.value) return Decoration.none;
    const { from, to } = effect.value;
    if (from < to) return Decoration.set(Decoration.mark({ class: 'mistake' }).range(from, to));
    // Something is missing at the end. An element beside the cursor would break an input method's composition.
    return Decoration.set(Decoration.line({ class: 'cut-short' }).range(newDoc.lineAt(from).from));
  },
  provide: (field) => EditorView.decorations.from(field),
});

const theme = EditorView.theme({
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { maxHeight: '40vh', font: '13px/22px var(--mono)' },
  '.cm-content': { minHeight: 'var(--editor-height, 32px)', padding: '5px 0', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 10px' },
  '.cm-placeholder': { color: 'var(--muted)', opacity: 0.8 },
  '.token-keyword': { color: 'var(--accent)', fontWeight: 600 },
  '.token-function': { color: 'var(--accent)' },
  '.token-text': { color: 'var(--good)' },
  '.token-number': { color: 'var(--warn)' },
  '.token-sign': { color: 'var(--muted)' },
  '.mistake, .cut-short::after': { borderBottom: '2px solid var(--bad)', backgroundColor: 'var(--bad-soft)' },
  '.cut-short::after': { content: '""', paddingLeft: '1ch' },
  '.cm-tooltip.cm-tooltip-autocomplete': {
    padding: '4px',
    border: '1px solid var(--line)',
    borderRadius: '8px',
    backgroundColor: 'var(--panel)',
    boxShadow: 'var(--shadow-high)',
    '& > ul': { minWidth: '220px', maxWidth: 'min(480px, 88vw)', maxHeight: '232px', font: '13px var(--mono)' },
    '& > ul > li': { display: 'flex', gap: '20px', padding: '4px 8px', borderRadius: '5px', lineHeight: '21px' },
    '& > ul > li[aria-selected]': { background: 'var(--accent-soft)', color: 'var(--text)' },
  },
  '.cm-completionLabel': { flex: 1, overflow: 'hidden', textOverflow: 'ellipsis' },
  '.cm-completionDetail': { color: 'var(--muted)', font: '12px/21px var(--font)' },
});

export const look: Extension = [theme, mistake, EditorView.decorations.compute(['doc'], coloursOf)];
