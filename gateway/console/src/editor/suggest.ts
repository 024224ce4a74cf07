/** The words that may stand at the cursor, judged by the text before it. */
import {
  type Behaviour,
  behavioursOf,
  CALENDAR,
  cardsOf,
  fieldOf,
  joinedFields,
  levelsOf,
  type Listing,
  type Names,
  pendingOf,
  type Subject,
  textOfSubject,
  traitOf,
  traitsOf,
} from './names';
import { is, isName, quoted, quotedPath, type Token, tokensOf } from './tokens';

export interface Word {
  kind: 'keyword' | 'function' | 'window' | 'trait' | 'computed' | 'event' | 'field' | 'identity' | 'segment' | 'value';
  label: string;
  /** As it is inserted. */
  text: string;
}

/** Words, or the place where the values are listed. */
type Choice = Word[] | Listing;

export interface Suggestion {
  /** The beginning of the word at the cursor. */
  from: number;
  typed: string;
  choice: Choice;
  /** A name or a value must follow, so the list may open before its first letter. */
  isExpected: boolean;
}

const FOLDS = 'count sum avg min max median days distinct top first last'.split(' ');
const TESTS = 'tag channel has exists segment'.split(' ');
const OF_NAMES = ['expiring', 'bucket'];
const TOTALS = ['median', 'percentile', 'ranges'];
const OPERATORS = ['in', 'not', 'between', 'ago', 'like'];
const SIGNS = ['=', '!=', '<', '<=', '>', '>='];

const plain = (kind: Word['kind'], labels: string[], end = ''): Word[] =>
  labels.map((label) => ({ kind, label, text: label + end }));
const named = (kind: Word['kind'], labels: string[]): Word[] =>
  labels.map((label) => ({ kind, label, text: quoted(label) }));
const traitWords = (traits: Subject[]): Word[] =>
  traits.map((one) => ({ kind: one.isComputed ? 'computed' : 'trait', label: one.name, text: textOfSubject(one) }));

const DAYS = plain('window', ['today', 'yesterday', '7d ago', '30d ago', '90d ago', '180d ago', '365d ago']);
const spans = (most: number): string[] => [7, 14, 30, 60, 90, 180, 365].filter((n) => n <= most).map((n) => `${n}d`);

function windowsOf(most: number): Word[] {
  const calendar = Object.entries(CALENDAR).flatMap(([word, days]) => (days <= most ? [word] : []));
  return plain('window', [...spans(most), ...calendar, 'ever']);
}

const placesOf = ({ schema }: Names): string[] =>
  schema.tables?.flatMap(({ name, place }) => (place ? name : [])) ?? [];

const operandsOf = (names: Names, hasTotals: boolean): Word[] => [
  ...traitWords(traitsOf(names)),
  ...plain('keyword', levelsOf(names).length > 0 ? ['level'] : []),
  ...plain('function', cardsOf(names).length > 0 ? ['card', 'card_until'] : [], '('),
  ...plain('function', [...TESTS, ...FOLDS, ...names.schema.functions, ...OF_NAMES, ...(hasTotals ? TOTALS : [])], '('),
  ...plain('function', names.schema.consents?.length ? ['consent'] : [], '('),
  ...plain('function', pendingOf(names).length > 0 ? ['pending'] : [], '('),
  ...plain('function', placesOf(names).length > 0 ? ['nearest'] : [], '('),
  ...plain('keyword', ['not', 'case', 'else'], ' '),
  ...plain('keyword', ['true', 'false', 'today']),
];

/** The index of the parenthesis that is still open at the end; -1 if there is none. */
function openOf(tokens: Token[]): number {
  let depth = 0;
  for (let i = tokens.length - 1; i >= 0; i--) {
    if (is(tokens[i], ')')) depth++;
    else if (is(tokens[i], '(') && depth-- === 0) return i;
  }
  return -1;
}

/** Of the event that the arguments of a fold begin with. */
function behaviourOf(names: Names, [event, dot, part]: Token[]): Behaviour | undefined {
  const at = (path: string): Behaviour | undefined => behavioursOf(names).find((other) => other.path === path);
  const stem = quoted(event?.value ?? '');
  return (is(dot, '.') ? at(`${stem}.${part?.value ?? ''}`) : undefined) ?? at(stem);
}

/** The name at the end, or a field with its column. */
const lastPathOf = (tokens: Token[]): string =>
  tokens.slice(is(tokens.at(-2), '.') ? -3 : -1).map(({ value }) => value).join('');

/** `tokens` end with the left side of a comparison. */
function subjectOf(names: Names, tokens: Token[]): Subject | undefined {
  const last = tokens.at(-1);
  if (is(last, 'level')) return { name: 'level', type: 'level' };
  if (is(last, ')')) {
    const open = openOf(tokens.slice(0, -1));
    if (is(tokens[open - 1], 'first', 'last')) return { name: '', type: 'date' };
    const [fold, inner] = [tokens[open - 1], tokens.slice(open + 1)];
    const behaviour = is(fold, 'top') ? behaviourOf(names, inner) : undefined;
    const at = behaviour?.path.includes('.') ? 4 : 2;
    return behaviour && fieldOf(behaviour, lastPathOf(inner.slice(at, at + (is(inner[at + 1], '.') ? 3 : 1))));
  }
  const open = openOf(tokens);
  const behaviour = is(tokens[open - 1], ...FOLDS) ? behaviourOf(names, tokens.slice(open + 1)) : undefined;
  return behaviour ? fieldOf(behaviour, lastPathOf(tokens)) : traitOf(names, lastPathOf(tokens));
}

function valuesFor(names: Names, left: Token[]): Choice | undefined {
  const subject = subjectOf(names, is(left.at(-1), 'not') ? left.slice(0, -1) : left);
  if (subject?.type === 'level') return named('value', levelsOf(names));
  if (subject?.type === 'date') return DAYS;
  if (subject?.type === 'boolean') return plain('keyword', ['true', 'false']);
  return subject?.listing ?? (subject?.type === 'text' ? [] : undefined);
}

function eventsFor(names: Names, fold: Token | undefined): Word[] {
  const isOfNumbers = is(fold, 'sum', 'avg', 'min', 'max', 'median');
  const type = is(fold, 'distinct', 'top') ? 'enum' : isOfNumbers ? 'number' : undefined;
  const paths = behavioursOf(names).flatMap((one) => {
    const fields = [...one.fields, ...(is(fold, 'sum', 'avg') ? [] : joinedFields(one))];
    return type ? fields.flatMap((f) => (f.type === type ? `${one.path}.${quotedPath(f.name)}` : [])) : [one.path];
  });
  return plain(type ? 'field' : 'event', paths);
}

function withinFold(behaviour: Behaviour, fold: Token | undefined, last: Token | undefined): Choice {
  const fields = behaviour.fields.filter((field) => !is(last, 'by') || field.type === 'number');
  if (is(last, 'where', 'and', 'by')) {
    const all = [...fields, ...(is(last, 'by') ? [] : joinedFields(behaviour))];
    return all.map(({ name }): Word => ({ kind: 'field', label: name, text: quotedPath(name) }));
  }
  if (is(last, ',', '..')) return windowsOf(behaviour.keepDays);
  return plain('keyword', ['where', 'and', ...OPERATORS, ...(is(fold, 'top') ? ['by'] : [])], ' ');
}

function argumentFor(names: Names, call: Token | undefined, isFirst: boolean): Choice | undefined {
  const { schema } = names;
  if (is(call, 'tag')) return { by: 'tags' };
  if (is(call, 'channel')) return isFirst ? { by: 'channels' } : plain('window', spans(Infinity));
  if (is(call, 'segment')) return named('segment', names.segments);
  if (is(call, 'consent')) return plain('value', (schema.consents ?? []).map(quotedPath));
  if (is(call, 'card', 'card_until')) return named('value', cardsOf(names));
  if (is(call, 'nearest') && isFirst) return named('value', placesOf(names));
  if (is(call, 'pending')) return named('trait', pendingOf(names));
  if (is(call, 'has'))
    return named(
      'identity',
      schema.identities.map(({ name }) => name),
    );
  if (is(call, 'exists', 'trait')) return traitWords(traitsOf(names));
  if (is(call, 'anniversary', 'since_anniversary', 'age')) {
    return traitWords(traitsOf(names).filter(({ type }) => type === 'date'));
  }
  if (!is(call, 'expiring')) return undefined;
  if (!isFirst) return plain('window', ['this_month', 'next_month', ...spans(90)]);
  const counters = schema.traits.filter(({ type }) => type === 'counter').map(({ name }) => name);
  const coupons = plain('event', schema.coupon_event ? [schema.coupon_event] : []);
  return [...named('trait', counters), ...coupons, ...plain('keyword', schema.level_rules ? ['level'] : [])];
}

/** undefined: any operand or operator may follow. */
function expectedAfter(names: Names, tokens: Token[], hasTotals: boolean): Choice | undefined {
  const [last, open] = [tokens.at(-1), openOf(tokens)];
  const [call, inner] = [tokens[open - 1], tokens.slice(open + 1)];
  if (is(last, ...SIGNS, 'between')) return valuesFor(names, tokens.slice(0, -1));
  if (is(call, 'in') && is(last, '(', ',')) return valuesFor(names, tokens.slice(0, open - 1));
  if (is(call, ...FOLDS)) {
    const behaviour = behaviourOf(names, inner);
    if (behaviour) return withinFold(behaviour, call, last);
    if (inner.length === 0) return [...eventsFor(names, call), ...(hasTotals ? operandsOf(names, false) : [])];
  }
  if (is(last, 'at')) return DAYS;
  return is(last, '(', ',') ? argumentFor(names, call, inner.length === 0) : undefined;
}

/** Takes the word at the cursor from the tokens. A path such as `order.line.am` is one word. */
function takeWord(tokens: Token[], end: number): Token[] {
  const last = tokens.at(-1);
  if (last?.to !== end || last.kind === 'text' || (last.kind === 'sign' && last.value !== '.')) return [];
  const word = tokens.splice(-1);
  while (is(word[0], '.') ? isName(tokens.at(-1)) : is(tokens.at(-1), '.')) word.unshift(...tokens.splice(-1));
  return word;
}

/** `hasTotals`: the text is a report's, which also has totals such as `median(…)`. */
export function suggest(before: string, names: Names, hasTotals: boolean): Suggestion {
  const tokens = tokensOf(before);
  const word = takeWord(tokens, before.length);
  const last = tokens.at(-1);
  const expected = expectedAfter(names, tokens, hasTotals);
  const followsValue = last?.kind === 'sign' ? is(last, ')') : last && !is(last, 'and', 'or', 'not', 'case', 'else');
  const operators = plain('keyword', ['and', 'or', ...OPERATORS, 'at'], ' ');
  return {
    from: word[0]?.from ?? before.length,
    typed: word.map((token) => token.value).join(''),
    choice: expected ?? (followsValue ? operators : operandsOf(names, hasTotals)),
    isExpected: expected !== undefined && (!followsValue || is(last, 'where', 'by', 'at', 'between')),
  };
}
