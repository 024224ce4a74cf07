// The search of the manual. It scans the text of all sections, and ranks them by BM25 with a bonus for titles.
// Chinese has no spaces, so a query is cut into the words of synonyms.txt, and the rest into pairs of characters.
'use strict';

/** @typedef {{anchor: string, heading: string, text: string, names: Record<string, string>}} Section */
/**
 * @typedef {{url: string, title: string, labels: string, weight: number, isGenerated: boolean,
 *   sections: Section[]}} Page
 */
/** @typedef {{pages: Page[], synonyms: string[][]}} Index */
/** @typedef {{typed: RegExp, any: RegExp, weight: number}} Term `any` also matches the synonyms. */
/** @typedef {{page: Page, section: Section, score: number, anchor?: string}} Hit */

const SITE = new URL('..', /** @type {HTMLScriptElement} */ (document.currentScript).src);
const IS_CHINESE = document.documentElement.lang.startsWith('zh');
const HAN = /\p{sc=Han}/u;
const FILLERS = new RegExp(
  '(?<![\\w-])(an?|and|are|be|by|can|do|does|for|from|happens|how|i|if|in|is|it|many|me|much|my|of|on|or|our|s|' +
    'about|all|any|has|have|must|need|there|this|want|will|you|your|' +
    'should|that|the|to|was|we|what|when|where|which|who|why|with|without)(?![\\w-])|' +
    '怎么[办样]?|怎样|如何|为?什么(时候)?|哪[些里个]|多少|可以|能不能|是否|需要|[一两][个次下台]|[的了吗呢我把给和]',
  'g',
);
const SYNONYM_WEIGHT = 0.7;
/** Such as keep_days, cluster.yml, --dry-run and /v1/events. */
const NAME = /[a-z0-9]+([_.][a-z0-9]+)+|--[a-z][a-z-]*|\/v1[a-z/-]+/g;
const NAME_WEIGHT = 2;
const USUAL_SECTION_LENGTH = 900;
/** An exponent below 1 favours a section that has all terms over one that has a single term often. */
const DAMPING = 0.7;
const HITS_MAX = 12;

/** Matches a word with any of its English endings. @param {string} word */
function patternOf(word) {
  if (HAN.test(word)) return word;
  const stem = word.replace(/(?<=[a-z]{3})(ies|ied|ing|ed|es|(?<!s|http)s|e|y)$/, '').replace(/(?<=..)([gnpt])\1$/, '$1');
  return `(?<![a-z0-9])${stem.replaceAll('.', '\\.')}(?:${stem.at(-1)}?(?:ing|ed)|ies|ied|es|s|e|y)?(?![a-z0-9])`;
}

/** @param {string} query @param {Index} index @returns {Term[]} */
function termsOf(query, { pages, synonyms }) {
  /** @type {Map<string, Term>} */
  const terms = new Map();
  /** @type {(typed: string, weight?: number, any?: string) => string} */
  const add = (typed, weight = 1, any = typed) => {
    terms.set(typed, { typed: new RegExp(typed, 'gi'), any: new RegExp(any, 'gi'), weight });
    return ' ';
  };
  let rest = query.normalize('NFKC').toLowerCase();
  rest = rest.replace(NAME, (name) => add(name.replaceAll('.', '\\.'), NAME_WEIGHT));
  const known = synonyms.flatMap((group) => group.map((word) => ({ word, group })));
  for (const { word, group } of known.sort((a, b) => b.word.length - a.word.length)) {
    const typed = patternOf(word);
    rest = rest.replace(new RegExp(typed, 'g'), () => add(typed, 1, group.map(patternOf).join('|')));
  }
  const WORD = /\p{sc=Han}+|[a-z0-9]+/gu;
  for (const word of rest.replace(FILLERS, ' ').match(WORD) ?? (terms.size ? [] : (rest.match(WORD) ?? []))) {
    if (!HAN.test(word)) {
      const whole = new RegExp(patternOf(word), 'i');
      const isWhole = pages.some((page) => page.sections.some(({ text }) => whole.test(text)));
      add(isWhole ? whole.source : `\\b${word}`); // the reader may still be typing it
    } else if (word.length === 1) add(word, 0.2);
    else for (let i = 0; i + 1 < word.length; i++) add(word.slice(i, i + 2), word.length > 2 ? 0.7 : 1);
  }
  return [...terms.values()];
}

/** @param {Term} term @param {string} text */
function countOf({ typed, any }, text) {
  const all = text.match(any)?.length ?? 0;
  return all && SYNONYM_WEIGHT * all + (1 - SYNONYM_WEIGHT) * (text.match(typed)?.length ?? 0);
}

/** How well each section of a page matches a term; 0 if the page lacks it. @param {Page} page @param {Term} term */
function matchesOf(page, term) {
  const inTitle = Math.min(1, Math.max(countOf(term, page.title), 0.8 * countOf(term, page.labels)));
  const counts = page.sections.map(({ text }) => countOf(term, text));
  const inPage = counts.reduce((a, b) => a + b, 0);
  return page.sections.map(({ heading, text, names }, i) => {
    const inHeading = i === 0 ? inTitle / 2 : Math.min(1, countOf(term, heading)) * (1 - inTitle / 2);
    const inText = counts[i] / (counts[i] + 0.6 + (0.6 * text.length) / USUAL_SECTION_LENGTH);
    const isDefined = term.weight === NAME_WEIGHT && countOf(term, Object.keys(names).join(' ')) > 0;
    return 0.8 * (2 * inTitle + inHeading + Number(isDefined)) + inText + (0.5 * inPage) / (inPage + 5);
  });
}

/** The best section of each page, best first. @param {Page[]} all @param {Term[]} terms @param {boolean} inChinese */
function rank(all, terms, inChinese) {
  const urls = new Set(all.map(({ url }) => url));
  const pages = all.filter(({ url }) => (inChinese ? !urls.has(`zh-CN/${url}`) : !url.startsWith('zh-CN/')));
  const columns = terms.map((term) => {
    const matches = pages.map((page) => matchesOf(page, term));
    const found = matches.filter((sections) => sections.some(Boolean)).length;
    // A Chinese word is not rare merely because most pages are English.
    const among = /[a-z0-9]/.test(term.any.source) ? pages.length : all.length - pages.length;
    return { matches, weight: found && term.weight * Math.log(1 + among / (found + 2)) };
  });
  const hits = pages.flatMap((page, p) => {
    const factor = page.weight * (page.url.startsWith('zh-CN/') ? 1.25 : 1);
    const scored = page.sections.map((section, s) => {
      const sum = columns.reduce((total, { matches, weight }) => total + weight * matches[p][s] ** DAMPING, 0);
      return { page, section, score: factor * sum ** (1 / DAMPING) };
    });
    return scored.sort((a, b) => b.score - a.score).slice(0, 1);
  });
  return hits.filter(({ score }) => score > 0).sort((a, b) => b.score - a.score);
}

/** Puts first the pages that define exactly this name. @param {Hit[]} hits @param {string} query @returns {Hit[]} */
function withEntriesFirst(hits, query) {
  const name = query.toLowerCase().replaceAll('`', '').replace(/\s+/g, ' ');
  const entries = hits.flatMap(({ page, score }) => {
    const section = page.url.startsWith('reference/') && page.sections.find(({ names }) => Object.hasOwn(names, name));
    return section ? [{ page, section, score, anchor: section.names[name] }] : [];
  });
  entries.sort((a, b) => Number(b.page.isGenerated) - Number(a.page.isGenerated));
  return [...entries, ...hits.filter((hit) => entries.every(({ page }) => page !== hit.page))];
}

/** @param {string} tag @param {(string | Node)[]} children */
function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

/** @param {Hit} hit @param {Term[]} terms */
function linkTo({ page, section, anchor }, terms) {
  const words = new RegExp(`(${terms.map(({ any }) => any.source).join('|')})`, 'i');
  const from = Math.max(0, section.text.search(words) - 40);
  const excerpt = `${from ? '…' : ''}${section.text.slice(from, from + (page.url.startsWith('zh-CN/') ? 90 : 170))}…`;
  const isTop = section === page.sections[0];
  const link = element(
    'a',
    element('strong', isTop ? page.title : `${page.title} › ${section.heading}`),
    ...excerpt.split(words).map((part, i) => (i % 2 ? element('mark', part) : part)),
    element('small', page.url.replace('.html', '')),
  );
  link.setAttribute('href', `${SITE}${page.url}${isTop && !anchor ? '' : `#${anchor ?? section.anchor}`}`);
  return link;
}

const input = /** @type {HTMLInputElement} */ (document.getElementById('manual-query'));
const list = /** @type {HTMLElement} */ (document.getElementById('manual-hits'));
/** @type {Promise<Index> | undefined} */
let loading;

/** @param {number} part @returns {Promise<Index>} */
function loadPart(part) {
  return new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = `${SITE}assets/index-${part}.js`;
    script.onload = () => resolve(Reflect.get(script, 'index'));
    script.onerror = reject;
    document.head.append(script);
  });
}

async function loadIndex() {
  const parts = await Promise.all(Array.from({ length: Number(input.dataset.parts) }, (_, i) => loadPart(i)));
  return { pages: parts.flatMap(({ pages }) => pages), synonyms: parts.flatMap(({ synonyms }) => synonyms) };
}

/** @type {(english: string, chinese: string) => void} */
const say = (english, chinese) => list.replaceChildren(element('div', IS_CHINESE ? chinese : english));

async function search() {
  if (!loading) say('Loading…', '加载中…');
  const index = await (loading ??= loadIndex()).catch(() => (loading = undefined));
  if (!index) return say('The search could not be loaded. Try again.', '搜索加载失败，请重试。');
  const query = input.value.trim();
  if (query === list.dataset.query) return;
  const terms = termsOf(query, index);
  const hits = withEntriesFirst(rank(index.pages, terms, IS_CHINESE || HAN.test(query)), query).slice(0, HITS_MAX);
  list.replaceChildren(...hits.map((hit) => linkTo(hit, terms)));
  if (query && !hits.length) say('No page has these words.', '没有找到相关页面。');
  list.dataset.query = query;
}

let typing = 0;
input.addEventListener('focus', search);
input.addEventListener('input', () => {
  clearTimeout(typing);
  typing = window.setTimeout(search, 120);
});
list.addEventListener('click', () => input.blur());
input.parentElement?.addEventListener('keydown', (event) => {
  if (event.isComposing) return; // these keys choose a Chinese word
  const stops = [input, ...Array.from(list.querySelectorAll('a'))];
  const at = stops.findIndex((stop) => stop === event.target);
  if (event.key === 'ArrowDown') stops[at + 1]?.focus();
  else if (event.key === 'ArrowUp') stops[at - 1]?.focus();
  else if (event.key === 'Escape') stops[at]?.blur();
  else if (event.key === 'Enter' && at === 0) search().then(() => list.querySelector('a')?.click());
  else return;
  event.preventDefault();
});
