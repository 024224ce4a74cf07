import type { JSX } from 'preact';
import { WithManualLinks } from '../../ui/manual';

/** Words in backticks, or a program with its arguments: they end at a mark, or at a word of the sentence around. */
const COMMAND =
  /`([^`]+)`|'?\b(oneid(?:ctl|-[a-z]+)(?:(?::(?=\S)| (?!(?:on|here|says|shows)\b))[^\s;,:'()\u3000-\uffff]+)*)'?/;

/** A sentence with its commands set as code, and its pages of the manual as links. */
export function Commands({ text }: { text: string }): JSX.Element {
  const parts: (string | undefined)[] = text.split(COMMAND);
  return (
    <>
      {parts.map((part, i) =>
        i % 3 && part ? (
          <code key={i} class="cluster-code">
            {part}
          </code>
        ) : (
          part && <WithManualLinks key={i} text={part} />
        ),
      )}
    </>
  );
}
