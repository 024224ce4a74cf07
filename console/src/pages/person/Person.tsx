import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { Page } from '../../ui/layout';

export default function Person(): JSX.Element {
  return <Page title={titles.person} />;
}
