/** The period by channel: a figure's stacked bars, and the table of all figures. */
import { ChartColumn, EyeOff } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Chart, Swatch } from '../../ui/chart';
import { Button } from '../../ui/controls';
import { type Column, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, Loading } from '../../ui/states';
import { type Channel, colourOf, type Figure, FIGURES, largestOf, type Period } from './activity';
import { words } from './words';

const t = texts({
  newMembers: ['By their first event or import, before merges', '按首次出现统计，含导入的老会员、未购买的和之后被合并的档案'],
  events: ['Orders, visits and changes, without duplicates', '订单、访问和资料变更，已去重'],
  merges: ['Two profiles turned out to be one person', '两份档案被识别为同一个人'],
  nothing: ['None in this period', '该时段内没有数据'],
  channels: ['Channels', '渠道'],
  channel: ['Channel', '渠道'],
  shares: ['With their shares of this period', '该时段内各渠道的数量及占比'],
});

const nameOf = (channel: Channel, among: Channel[]): string =>
  typeof channel.name === 'string' ? valueName('channel', channel.name) : among.length > 1 ? words.others : words.all;

const titleOf = (figure: Figure, period?: Period): string =>
  figure === 'newMembers' && period?.joined ? words.newProfiles : words[figure];

function Stacked({ figure, period }: { figure: Figure; period: Period }): JSX.Element {
  const { sums } = period;
  if (sums.newMembers === null) return <Empty icon={ChartColumn} title={words.unknown} />;
  if (sums[figure] === null) return <Empty icon={EyeOff} title={words.hidden} />;
  if (sums[figure] === 0) return <Empty icon={ChartColumn} title={t.nothing} />;
  const largest = largestOf(period);
  const series = largest.map((channel, i) => ({
    name: nameOf(channel, largest),
    colour: largest.length > 1 ? colourOf(channel, i) : 0,
    values: channel.days.map((day) => day[figure]),
  }));
  return <Chart label={titleOf(figure, period)} kind="bars" height={180} steps={period.days} series={series} />;
}

/** Without `period`, it is loading. */
export function Trend({ figure, period }: { figure: Figure; period?: Period }): JSX.Element {
  return (
    <Card title={titleOf(figure, period)} hint={t[figure]}>
      <div class="overview-chart">{period ? <Stacked figure={figure} period={period} /> : <Loading />}</div>
    </Card>
  );
}

const FIRST_ROWS = 8;
const MORE_ROWS = 50;

export const shareOf = (part?: number | null, whole?: number | null): JSX.Element => (
  <span class="overview-share muted small wide-only">{format.percent(part ?? 0, whole ?? 0)}</span>
);

function columnsOf(period: Period): Column<Channel>[] {
  const { channels, sums } = period;
  const name: Column<Channel> = {
    title: t.channel,
    cell: (channel, i) => (
      <span class="overview-name">
        <Swatch index={channels.length > 1 ? colourOf(channel, i) : 0}>{nameOf(channel, channels)}</Swatch>
      </span>
    ),
  };
  const figures = FIGURES.filter((f) => sums[f] !== null).map((f): Column<Channel> => ({
    title: titleOf(f, period),
    number: true,
    cell: (channel) => [format.number(channel.sums[f] ?? 0), shareOf(channel.sums[f], sums[f])],
  }));
  return [name, ...figures];
}

export function Channels({ period }: { period?: Period }): JSX.Element {
  const [shown, setShown] = useState(FIRST_ROWS);
  return (
    <Card title={t.channels} hint={t.shares} flush>
      {!period ? (
        <Loading />
      ) : period.channels.length ? (
        <Table label={t.channels} columns={columnsOf(period)} rows={period.channels.slice(0, shown)} />
      ) : (
        <Empty title={period.sums.newMembers === null ? words.unknown : t.nothing} />
      )}
      {period && period.channels.length > shown && (
        <div class="reports-more">
          <Button kind="quiet" little onClick={() => setShown(shown + MORE_ROWS)}>
            {common.more}
          </Button>
        </div>
      )}
    </Card>
  );
}
