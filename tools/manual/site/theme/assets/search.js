// The search of the manual. docs/internals/site.md says how it ranks.
'use strict';

/**
 * @typedef {{anchor: string, heading: string, text: string, names: Record<string, string>,
 *   questions: string[]}} Section
 * @typedef {{url: string, title: string, weight: number, isGenerated: boolean, sections: Section[]}} Page
 * @typedef {{page: Page, section: Section, score: number, anchor?: string}} Hit
 * @typedef {Map<string, number>} Terms How often each term occurs in a text.
 */

const HAN = /\p{sc=Han}/u;
const FILLERS = (
  'a about an and any are as at be been by can could did do does for from get got had happens has have her his ' +
  'how i if in into is it its just let make many me much must my need of on oneid or our please possible s should ' +
  'so some that the their them there they this to us use want was way we were what when where which will ' +
  'with would you your 怎么办 怎么样 怎么 怎样 如何 什么 时候 哪些 哪里 哪个 哪 可不可以 可以 能不能 会不会 ' +
  '有没有 是不是 要不要 是否 能否 需要 应该 请问 支持 进行 处理 使用 我们 一个 一下 一台 的 了 吗 呢 我 把 给 和 或 在 是 有 ' +
  '能 会 要 想 被 从 里 个 都 让'
).split(' ');
/** Such as keep_days, cluster.yml, --dry-run and /v1/events. */
const NAME = /\b[a-z0-9]+([_.][a-z0-9]+)+|--[a-z][a-z-]*|\/v1[a-z/-]+/g;
const USUAL_SECTION_LENGTH = 900;
/** The parts of a section's score. */
const WEIGHTS = { question: 1.3, sectionTopic: 1, pageTopic: 1.5, text: 1 };

/** @type {Map<string, string>} */
const stems = new Map();

/** @param {string} word */
function stemOf(word) {
  let stem = stems.get(word);
  if (!stem) {
    stem = word
      .replace(/(?<=[a-z]{3})(?<!s|u|http)s$/, '')
      .replace(/(?<=[a-z]{3})(ie|ied|y?ing|y?ed|e|y)$/, '')
      .replace(/(?<=..)([glnpt])\1$/, '$1');
    stems.set(word, stem);
  }
  return stem;
}

/** English stems and Chinese characters. "Not" would share the stem of "note". @param {string} text In lower case. */
const unitsOf = (text) =>
  (text.replace(/\b(\w+n['’]t|not)\b/g, 'no').match(/\p{sc=Han}|[a-z0-9]+/gu) ?? []).map(stemOf);

/** @type {<T>(items: T[], value: (item: T) => number) => number} */
const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);

class Ranker {
  /** @param {Page[]} pages @param {string[][]} synonyms */
  constructor(pages, synonyms) {
    /** Each known word's term, which is empty for a filler. */
    this.words = new Map(FILLERS.map((word) => [unitsOf(word).join(' '), '']));
    for (const group of synonyms) for (const word of group) this.words.set(unitsOf(word).join(' '), `=${group[0]}`);
    this.beginnings = new Set(
      [...this.words.keys()].flatMap((word) => word.split(' ').map((_, i, units) => units.slice(0, i).join(' '))),
    );
    this.pages = pages.map((page) => ({
      page,
      topic: this.termsOf(page.title, ...page.sections.flatMap(({ questions }) => questions)),
      sections: page.sections.map((section) => ({
        section,
        heading: this.termsOf(section.heading),
        text: this.termsOf(`${section.heading} ${Object.keys(section.names).join(' ')} ${section.text}`),
        allQuestions: this.termsOf(...section.questions),
        questions: section.questions.map((question) => this.termsOf(question)),
      })),
    }));
    /** In how many pages' titles and questions each term occurs. @type {Terms} */
    this.spread = new Map();
    for (const { page, topic } of this.pages) {
      if (page.url.startsWith('zh-CN/')) continue;
      for (const term of topic.keys()) this.spread.set(term, (this.spread.get(term) ?? 0) + 1);
    }
  }

  /** Takes the longest known word at each place. Other Chinese becomes characters and pairs. @param {string[]} texts */
  termsOf(...texts) {
    /** @type {Terms} */
    const terms = new Map();
    /** @type {(term: string, weight: number) => void} */
    const add = (term, weight) => void terms.set(term, (terms.get(term) ?? 0) + weight);
    const lower = texts.join(' and ').normalize('NFKC').toLowerCase(); // no word spans a filler
    for (const name of lower.match(NAME) ?? []) add(name, 3);
    const units = unitsOf(lower);
    for (let i = 0, before = '', wasKnown = false; i < units.length; ) {
      let word = units[i];
      let end = i + 1;
      for (let j = end, longer = word; j < units.length && this.beginnings.has(longer); j++) {
        longer += ` ${units[j]}`;
        if (this.words.has(longer)) [word, end] = [longer, j + 1];
      }
      const term = this.words.get(word);
      const isCharacter = word.length === 1 && HAN.test(word);
      if (term) add(term, 1);
      if (term !== '') add(word, term || isCharacter || /^\d+$/.test(word) ? 0.25 : 1);
      if (before && isCharacter) add(before + word, wasKnown || term !== undefined ? 0.35 : 0.7);
      [before, wasKnown, i] = [isCharacter ? word : '', term !== undefined, end];
    }
    return terms;
  }

  /** @param {string} term */
  rarityOf(term) {
    return Math.log(1 + this.pages.length / (2 + (this.spread.get(term) ?? 0)));
  }

  /** The query's terms that the manual has, with weights that add up to 1. @param {string} query */
  weigh(query) {
    const terms = [...this.termsOf(query)].flatMap(([typed, count]) => {
      const found = this.pages.filter(({ sections }) => sections.some(({ text }) => text.has(typed))).length;
      const isWhole = found || this.spread.has(typed); // otherwise the reader may still be typing it
      const term = isWhole ? typed : [...this.spread.keys()].find((known) => known.startsWith(typed));
      if (!term) return [];
      // A Chinese word is not rare merely because four of five pages are English.
      const inTexts = Math.log(1 + this.pages.length / (2 + found * (HAN.test(term) ? 5 : 1)));
      return [{ term, weight: count * (this.rarityOf(term) + 0.5 * inTexts) }];
    });
    const total = sum(terms, ({ weight }) => weight);
    return terms.map(({ term, weight }) => ({ term, weight: weight / total }));
  }

  /** The best section of each page, best first. @param {string} query @param {boolean} onChinesePage */
  rank(query, onChinesePage) {
    const inChinese = onChinesePage || HAN.test(query);
    const asked = this.weigh(query);
    /** BM25: the share of the query that a text has. @type {(terms: Terms, saturation: number) => number} */
    const share = (terms, saturation) =>
      sum(asked, ({ term, weight }) => {
        const count = terms.get(term);
        return count ? (weight * count) / (count + saturation) : 0;
      });
    /** 1 if the query has all of a question, and the question all of the query. @param {Terms} terms */
    const likeness = (terms) => {
      const shared = sum(asked, ({ term }) => (terms.get(term) ?? 0) * this.rarityOf(term));
      return shared && share(terms, 0) * (shared / sum([...terms], ([term, n]) => n * this.rarityOf(term))) ** 0.5;
    };
    /** A page and its translation share one place. @type {Map<string, Hit>} */
    const best = new Map();
    for (const { page, topic, sections } of this.pages) {
      const original = page.url.replace('zh-CN/', '');
      if (original !== page.url && !inChinese) continue;
      const ofPage = WEIGHTS.pageTopic * share(topic, 1);
      const hits = sections.map(({ section, heading, text, questions, allQuestions }) => {
        const ofHeading = (section === page.sections[0] ? 1 : 0.6) * likeness(heading);
        const ofQuestion = WEIGHTS.question * Math.max(ofHeading, ...questions.map(likeness));
        const ofSection = WEIGHTS.sectionTopic * share(allQuestions, 1);
        const ofText = WEIGHTS.text * share(text, 0.5 + (0.5 * section.text.length) / USUAL_SECTION_LENGTH);
        return { page, section, score: page.weight * (ofPage + ofSection + ofQuestion + ofText) };
      });
      const hit = hits.reduce((a, b) => (b.score > a.score ? b : a));
      const other = best.get(original) ?? hit;
      const [chinese, english] = original === page.url ? [other, hit] : [hit, other];
      const shown = chinese.score >= 0.7 * english.score ? chinese : english; // a translation may be shortened
      if (hit.score > 0) best.set(original, { ...shown, score: Math.max(hit.score, other.score) });
    }
    const hits = [...best.values()].sort((a, b) => b.score - a.score);
    return withEntriesFirst(hits, query);
  }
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

// The search box. Tests run the code above this line without a browser.
const SITE = new URL('..', /** @type {HTMLScriptElement} */ (document.currentScript).src);
const IS_CHINESE = document.documentElement.lang.startsWith('zh');
const HITS_MAX = 12;

/** @param {string} tag @param {(string | Node)[]} children */
function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

/** Matches the query's words and their synonyms in a text. @param {Ranker} ranker @param {string} query */
function patternOf(ranker, query) {
  const terms = ranker.termsOf(query);
  const synonyms = [...ranker.words].filter(([, term]) => terms.has(term)).map(([word]) => word);
  const patterns = [...terms.keys(), ...synonyms]
    .filter((word) => word.length > 1)
    .map((word) => (HAN.test(word) ? word.replaceAll(' ', '') : `(?<!\\w)${word.replaceAll('.', '\\.')}[a-z]{0,3}\\b`));
  return new RegExp(`(${patterns.join('|') || '$^'})`, 'i');
}

/** @param {Hit} hit @param {RegExp} words */
function linkTo({ page, section, anchor }, words) {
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
/** @type {Promise<Ranker> | undefined} */
let loading;

/** @param {number} part @returns {Promise<{pages: Page[], synonyms: string[][]}>} */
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
  return new Ranker(parts.flatMap(({ pages }) => pages), parts.flatMap(({ synonyms }) => synonyms));
}

/** @type {(english: string, chinese: string) => void} */
const say = (english, chinese) => list.replaceChildren(element('div', IS_CHINESE ? chinese : english));

async function search() {
  if (!loading) say('Loading…', '加载中…');
  const ranker = await (loading ??= loadIndex()).catch(() => (loading = undefined));
  if (!ranker) return say('The search could not be loaded. Try again.', '搜索加载失败，请重试。');
  const query = input.value.trim();
  if (query === list.dataset.query) return;
  const words = patternOf(ranker, query);
  const hits = ranker.rank(query, IS_CHINESE).slice(0, HITS_MAX);
  list.replaceChildren(...hits.map((hit) => linkTo(hit, words)));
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
