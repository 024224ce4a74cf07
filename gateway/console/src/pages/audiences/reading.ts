/** Finds the form of a term. It takes only what `textOfForm` writes with the same meaning. */
import { NEVER } from '../../editor/joins';
import {
  type Behaviour,
  behavioursOf,
  birthdayIn,
  cardsOf,
  fieldOf,
  type Names,
  pendingOf,
  type Subject,
  traitOf,
  type ValueType,
} from '../../editor/names';
import { patternOf } from '../../editor/phrases';
import { is, isName, quoted, type Token, tokensOf } from '../../editor/tokens';
import {
  AHEAD,
  type Comparison,
  type Events,
  type Filter,
  type Fold,
  type Form,
  isList,
  isPattern,
  isRange,
  OPERATORS,
  ORDERS,
  typeOfFold,
  WINDOW,
} from './form';
import { BLANK } from './tree';

const NO_FORM = new Error('the term has no form');

function need<T>(value: T | undefined | false): T {
  if (value === undefined || value === false) throw NO_FORM;
  return value;
}

class Reader {
  private at = 0;

  constructor(private readonly tokens: Token[]) {}

  peek(ahead = 0): Token | undefined {
    return this.tokens[this.at + ahead];
  }

  next(): Token {
    return need(this.tokens[this.at++]);
  }

  /** Moves over these signs and words, if all of them follow. */
  takes(...words: string[]): boolean {
    const follow = words.every((word, i) => is(this.peek(i), word));
    if (follow) this.at += words.length;
    return follow;
  }

  name(): string {
    if (this.takes(BLANK)) return '';
    const token = this.next();
    return need(isName(token) && token.value !== '' && token.value);
  }

  path(): string[] {
    const parts = [this.name()];
    while (this.takes('.')) parts.push(this.name());
    return parts;
  }

  number(): string {
    if (this.takes(BLANK)) return '';
    const sign = this.takes('-') ? '-' : '';
    const token = this.next();
    return sign + need(token.kind === 'number' && token.value);
  }

  day(): string {
    if (this.takes(BLANK)) return '';
    const token = this.next();
    if (token.kind === 'date' || (token.kind === 'word' && /^(today|yesterday)$/.test(token.value))) return token.value;
    return need(token.kind === 'span' && token.value.endsWith('d') && this.takes('ago') && `${token.value} ago`);
  }

  /** The window of a call, if it has one, and its closing parenthesis. */
  window(pattern = WINDOW): string {
    if (this.takes(')')) return '';
    need(this.takes(','));
    if (this.takes(BLANK, ')')) return 'd';
    const parts = [this.next(), ...(is(this.peek(), '..') ? [this.next(), this.next()] : [])];
    const window = parts.map((token) => need(token.kind !== 'text' && token.value)).join('');
    return need(pattern.test(window) && this.takes(')') && window);
  }
}

function comparisonOf(r: Reader, type: ValueType): Comparison {
  const value = (): string => (type === 'number' ? r.number() : type === 'date' ? r.day() : r.name());
  const like = type === 'text' && ['like', 'not like'].find((words) => r.takes(...words.split(' ')));
  if (like) {
    if (r.takes(BLANK)) return { op: like === 'like' ? 'contains' : 'lacks', values: [''] };
    const { op, text } = need(patternOf(like, r.name()));
    return { op, values: [text] };
  }
  const op = need(OPERATORS[type].find((one) => one !== 'holds' && !isPattern(one) && r.takes(...one.split(' '))));
  if (isList(op)) need(r.takes('('));
  if (isList(op) && r.takes(BLANK, ')')) return { op, values: [] };
  const values = [value()];
  if (isRange(op)) values.push(need(r.takes('and') && value()));
  while (isList(op) && !r.takes(')')) values.push(need(r.takes(',') && value()));
  return { op, values };
}

function filtersOf(r: Reader, behaviour: Behaviour): Filter[] {
  const filters: Filter[] = [];
  while (r.takes(filters.length > 0 ? 'and' : 'where')) {
    const field = need(fieldOf(behaviour, r.path().join('.')));
    filters.push({ field: field.name, ...comparisonOf(r, field.type) });
  }
  return filters;
}

function foldOf(r: Reader, fold: Fold, names: Names): [Events, window: string, field: string] {
  const parts = r.path();
  const field = fold === 'sum' || fold === 'avg' ? need(parts.pop()) : '';
  const name = parts.map(quoted).join('.');
  const behaviour = need(behavioursOf(names).find(({ path }) => path === name));
  need(!field || fieldOf(behaviour, field)?.type === 'number');
  return [{ name, filters: filtersOf(r, behaviour) }, r.window(), field];
}

function eventOf(r: Reader, fold: Fold, names: Names): Form {
  const [events, window, field] = foldOf(r, fold, names);
  const order = is(r.peek(2), '(') && ORDERS.find((one) => one.startsWith(fold) && r.takes(one.slice(fold.length + 1)));
  if (!order) return { kind: 'event', ...events, fold, field, window, ...comparisonOf(r, typeOfFold(fold)) };
  need((fold === 'first' || r.takes('coalesce', '(')) && r.takes('last', '('));
  const [next, nextWindow] = foldOf(r, 'last', names);
  // Without a window, the two may compare by the second.
  need(window === nextWindow && !['', 'ever'].includes(window) && (fold === 'first' || r.takes(',', NEVER, ')')));
  return { kind: 'sequence', ...events, order, next, window };
}

function birthdayOf(r: Reader, call: string, names: Names): Form {
  const name = r.name();
  need(traitOf(names, name)?.type === 'date' && r.takes(')'));
  const form = { kind: 'birthday', name, days: '7' } as const;
  if (call === 'month') return need(r.takes('=', 'month', '(', 'today', ')') && { ...form, when: 'month' });
  if (call === 'anniversary' && r.takes('=', '0')) return { ...form, when: 'today' };
  const {
    op,
    values: [limit = ''],
  } = comparisonOf(r, 'number');
  need((op === '<' || op === '<=') && /^\d{0,3}$/.test(limit));
  const days = limit && String(Number(limit) + Number(op === '<='));
  if (call === 'since_anniversary') return { ...form, when: 'past', days };
  return { ...form, when: days === '7' ? 'week' : 'days', days };
}

/** undefined: the call is not about unused coupons, and nothing was read. */
function couponOf(r: Reader, call: string, { schema: { coupon_event: event } }: Names): Form | undefined {
  if (!event || !/^(count|expiring)$/.test(call)) return undefined;
  if (!r.takes(event, '.', 'unused') && !(call === 'expiring' && r.takes(event))) return undefined;
  const name = r.takes('where', 'kind', '=') ? need(r.name() || false) : '';
  const window = r.window(AHEAD);
  need((window === '') === (call === 'count'));
  return { kind: 'coupon', name, window, ...comparisonOf(r, 'number') };
}

/** The trait whose name was just read, or its column if one follows. */
function traitAt(r: Reader, name: string, names: Names): Subject {
  const hasColumn = r.takes('.');
  const trait = need(traitOf(names, hasColumn ? `${name}.${r.name()}` : name));
  return need(hasColumn === Boolean(trait.joined) && trait);
}

function callOf(r: Reader, call: string, names: Names): Form {
  const coupon = couponOf(r, call, names);
  if (coupon) return coupon;
  switch (call) {
    case 'card':
    case 'card_until': {
      const name = r.name();
      need(cardsOf(names).includes(name) && r.takes(')'));
      return call === 'card' ? { kind: call, name } : { kind: call, name, ...comparisonOf(r, 'date') };
    }
    case 'tag':
    case 'segment':
    case 'has': {
      const name = r.name();
      return need(r.takes(')') && { kind: call, name });
    }
    case 'consent': {
      const name = r.path().join('.');
      return need(Boolean(names.schema.consents?.length) && r.takes(')') && { kind: call, name });
    }
    case 'age':
    case 'pending': {
      const name = r.name();
      need((call === 'age' ? name === birthdayIn(names) : pendingOf(names).includes(name)) && r.takes(')'));
      return { kind: call, name, ...comparisonOf(r, 'number') };
    }
    case 'expiring': {
      const [name, window] = [r.name(), r.window(AHEAD)];
      need(window !== '' && names.schema.traits.some((trait) => trait.ledger && trait.name === name));
      return { kind: call, name, window, ...comparisonOf(r, 'number') };
    }
    case 'channel': {
      const [name, window] = [r.name(), r.window()];
      return need(/^(\d*d)?$/.test(window) && { kind: call, name, window });
    }
    case 'exists': {
      const { name } = traitAt(r, r.name(), names);
      return need(r.takes(')') && { kind: 'trait', name, op: 'exists', values: [] });
    }
    case 'anniversary':
    case 'since_anniversary':
    case 'month':
      return birthdayOf(r, call, names);
    default:
      return eventOf(r, need((['count', 'sum', 'avg', 'first', 'last'] as const).find((fold) => fold === call)), names);
  }
}

function termOf(r: Reader, names: Names): Form {
  if (r.takes('level')) return { kind: 'level', name: '', ...comparisonOf(r, 'level') };
  const first = r.next();
  if (first.kind !== 'text' && r.takes('(')) return callOf(r, first.value.toLowerCase(), names);
  const { name, type } = traitAt(r, need(isName(first) && first.value), names);
  return { kind: 'trait', name, ...(type === 'boolean' ? { op: 'holds', values: [] } : comparisonOf(r, type)) };
}

/** undefined: the term stays a text. */
export function formOf(text: string, names: Names): Form | undefined {
  const r = new Reader(tokensOf(text));
  try {
    const form = termOf(r, names);
    return r.peek() ? undefined : form;
  } catch (error) {
    if (error !== NO_FORM) throw error;
    return undefined;
  }
}
