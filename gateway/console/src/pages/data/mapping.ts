/** A mapping as the page edits it, and as the file of `oneidctl import --map`. */
import type { Column, Options, Preview } from './routes';

export interface Mapping {
  columns: Column[];
  options: Options;
}

export const mappingOf = ({ columns, options = {} }: Preview): Mapping => ({ columns, options });

/** Such as "id phone". */
export const meaningOf = ({ role, target }: Column): string => (target ? `${role} ${target}` : role);

export function withMeaning(column: Column, meaning: string): Column {
  const [role = 'skip', ...target] = meaning.split(' ');
  return { ...column, role, target: target.join(' '), note: undefined };
}

/** A value in JSON is one in YAML too. */
export function fileOf({ columns, options }: Mapping): string {
  const set = Object.entries(options).filter(([, value]) => value !== undefined && value !== false);
  return [
    'columns:',
    ...columns.map((column) => `  ${JSON.stringify(column.name)}: ${JSON.stringify(meaningOf(column))}`),
    ...set.map(([name, value]) => `${name}: ${JSON.stringify(value)}`),
    '',
  ].join('\n');
}

/** Finds the column of a problem such as "mapping:3:6: …", where the text is that of `fileOf`. */
export function placeOf(problem: string, { columns }: Mapping): { column?: Column; text: string } {
  const [place, line] = /^mapping:(\d+):\d+: /.exec(problem) ?? [''];
  const isOfColumn = !problem.includes('no column is an identity');
  return { column: isOfColumn ? columns[Number(line) - 2] : undefined, text: problem.slice(place.length) };
}

const OF_EVENT = ['field', 'line', 'updated', 'void', 'refund', 'refunded'];

/** The columns of the earlier event are skipped. */
export function withEvent({ columns, options }: Mapping, event: string): Mapping {
  return {
    columns: columns.map((column) => (OF_EVENT.includes(column.role) ? withMeaning(column, 'skip') : column)),
    options: { ...options, event: event || undefined },
  };
}
