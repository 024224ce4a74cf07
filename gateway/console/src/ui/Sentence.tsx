/** A condition or a measure in words, for people who write no code. */
import type { JSX } from 'preact';
import { readTraits } from '../core/catalogue';
import { readTitles } from '../core/kinds';
import { useLoad } from '../core/load';
import { readSchema } from '../core/schema';
import type { Names } from '../editor/names';
import { CODE, sentenceOf } from '../editor/sentence';

/** Sentences that appear together share one read. */
let reading: Promise<Names> | undefined;

async function readTypes(): Promise<Names> {
  const [schema, { traits }] = await Promise.all([readSchema(), readTraits()]);
  if (schema.coupon_event) await readTitles();
  const computed = traits.flatMap(({ name, type }) => (type ? [{ name, type }] : []));
  return { schema, computed, segments: [] };
}

/** `mark` stands around each term without words. */
export function useSentence(mark = ''): (text: string, trait?: string) => string {
  const { data, error } = useLoad(() => (reading ??= readTypes().finally(() => (reading = undefined))), []);
  return (text, trait) => (data ? sentenceOf(text, data, trait).replaceAll(CODE, mark) : error ? mark + text : '…');
}

export function Sentence({ text, trait }: { text: string; trait?: string }): JSX.Element {
  const parts = useSentence(CODE)(text, trait).split(CODE);
  return <span class="sentence">{parts.map((part, i) => (i % 2 ? <code key={i}>{part}</code> : part))}</span>;
}
