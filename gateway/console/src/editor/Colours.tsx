/** The editor's text in colours, with the mark of an error. It has one element for each token. */
import type { JSX } from 'preact';
import { is, placeOf, type Token, tokensOf } from './tokens';

function classOf(token: Token, next: Token | undefined): string {
  const { kind } = token;
  if (is(token, 'and', 'or', 'not', 'in', 'between', 'where', 'ago', 'at', 'by', 'case', 'else')) return 'keyword';
  if (kind === 'word' || kind === 'keyword') return is(next, '(') ? 'function' : 'word';
  if (kind === 'text' || kind === 'open') return 'text';
  return kind === 'sign' || kind === 'wrong' ? kind : 'number';
}

export function Colours({ text, error }: { text: string; error?: Error }): JSX.Element {
  const tokens = tokensOf(text);
  const place = error && placeOf(text, error.message);
  const mistake = place && tokens.find(({ to }) => place.from < to);
  return (
    <pre aria-hidden="true" class={place && !mistake ? 'cm-content cut-short' : 'cm-content'}>
      {tokens.map((token, i) => [
        text.slice(tokens[i - 1]?.to ?? 0, token.from),
        <span class={`token-${classOf(token, tokens[i + 1])} ${token === mistake ? 'mistake' : ''}`}>
          {text.slice(token.from, token.to)}
        </span>,
      ])}
      {text.slice(tokens.at(-1)?.to ?? 0)}
    </pre>
  );
}
