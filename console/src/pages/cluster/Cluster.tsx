import type { JSX } from 'preact';
import { titles } from '../../app/pages';
import { Page } from '../../ui/layout';

export default function Cluster(): JSX.Element {
  return <Page title={titles.cluster} />;
}
