/** Links to the manual. A gateway may have none, or a proxy may not pass it on: then there are no links. */
import type { ComponentChildren, JSX } from 'preact';
import { language } from '../core/settings';
import { Store, useStore } from '../core/store';

const MANUAL = '../manual/';
const PATH = /\b(docs\/[\w/.-]+\.md(?:#[\w-]+)?)/;

export const hasManual = new Store(false);

export function findManual(): void {
  fetch(MANUAL, { method: 'HEAD', redirect: 'error' }).then(
    ({ ok }) => hasManual.set(ok),
    () => hasManual.set(false),
  );
}

interface LinkProps {
  /** As in the repository: docs/nodes.md#failover. */
  path: string;
  class?: string;
  children: ComponentChildren;
}

/** With `?lang=zh`, the site goes on to the same section of the Chinese page, if there is one. */
export function ManualLink({ path, ...rest }: LinkProps): JSX.Element {
  const ending = useStore(language) === 'zh' && !path.startsWith('docs/zh-CN/') ? '.html?lang=zh' : '.html';
  const url = path.replace('docs/', MANUAL).replace('README.md', 'index.md').replace('.md', ending);
  return <a href={url} target="_blank" rel="noopener" {...rest} />;
}

/** A server's text, in which each path of a page is a link. */
export function WithManualLinks({ text }: { text: string }): JSX.Element {
  const parts = useStore(hasManual) ? text.split(PATH) : [text];
  return <>{parts.map((part, i) => (i % 2 ? <ManualLink key={i} path={part} children={part} /> : part))}</>;
}
