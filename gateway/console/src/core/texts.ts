/** Texts in English and Chinese, side by side, so that neither can be forgotten. */
import { language } from './settings';

type Text = string | ((...args: never[]) => string);
type Chosen<T> = T extends string ? string : T;

/**
 * `const t = texts({ save: ['Save', '保存'], rows: [(n: string) => `${n} rows`, (n: string) => `${n} 行`] })`.
 * Read `t.save` while rendering: it follows the language.
 */
export function texts<T extends Record<string, readonly [Text, Text]>>(
  pairs: T,
): { readonly [K in keyof T]: Chosen<T[K][0]> } {
  const chosen = {};
  for (const [key, [en, zh]] of Object.entries(pairs)) {
    Object.defineProperty(chosen, key, { enumerable: true, get: () => (language.value === 'zh' ? zh : en) });
  }
  return chosen as { [K in keyof T]: Chosen<T[K][0]> };
}

/** The text for a word of the API, or the word itself if a later server has added it. */
export function textOf(table: object, word: string): string {
  const text: unknown = Object.hasOwn(table, word) ? Reflect.get(table, word) : undefined;
  return typeof text === 'string' ? text : word;
}

/** Joins the parts that are texts. Chinese has no space after a sentence. */
export const sentences = (...parts: unknown[]): string =>
  parts
    .filter((part): part is string => typeof part === 'string' && part !== '')
    .reduce((all, part) => all + (/^$|[。！？]$/.test(all) ? '' : ' ') + part, '');

export const common = texts({
  cancel: ['Cancel', '取消'],
  close: ['Close', '关闭'],
  save: ['Save', '保存'],
  delete: ['Delete', '删除'],
  retry: ['Try again', '重试'],
  loading: ['Loading…', '加载中…'],
  none: ['(none)', '（无）'],
  members: ['Members', '会员'],
  name: ['Name', '名称'],
  taken: ['This name is taken. Choose another.', '该名称已被使用，请换一个。'],
  yes: ['Yes', '是'],
  actions: ['Actions', '操作'],
  more: ['Show more', '显示更多'],
});
