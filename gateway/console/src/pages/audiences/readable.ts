/** Turns an export's JSON lines into CSV that reads as the pages do, and that imports again to the same values. */
import { csvFile, excelText } from '../../core/csv';
import { valueLabel } from '../../core/words';
import { levelsOf, type Names, traitOf } from '../../editor/names';
import { knownCodes, meaningOf } from '../../editor/values';

type Cell = string | number | string[] | null | undefined;
type Row = Record<string, Cell> & { ids?: Record<string, string[]> };
type Wording = (text: string) => string;

/** A name that would not lead back to its value gives way to the code. */
async function wordingOf(field: string, names: Names): Promise<Wording> {
  const listing = ['tags', 'channels'].includes(field) ? { by: field } : traitOf(names, field)?.listing;
  if (!listing && field !== 'level') return String;
  const codes = listing ? await knownCodes(listing) : levelsOf(names);
  const named = codes.map((code) => [code, valueLabel(field, code)] as const);
  const sure = new Map(named.filter(([code, name]) => meaningOf(field, name, codes).code === code));
  return (code) => sure.get(code) ?? code;
}

function idWordingOf(namespace: string, { schema }: Names): Wording {
  const { normalize, abroad } = schema.identities.find(({ name }) => name === namespace) ?? {};
  return normalize === 'phone' && !abroad ? (phone) => phone.replace(/^\+86(?=1[3-9]\d{9}$)/, '') : String;
}

function cellOf(value: Cell, word: Wording = String): string {
  if (Array.isArray(value)) return excelText(value.map((one) => word(one).replace(/[;\\]/g, '\\$&')).join(';'));
  return typeof value === 'string' ? excelText(word(value)) : String(value ?? '');
}

export async function readable(file: Blob, heads: string[], fields: string[], ids: string[], names: Names) {
  const words = await Promise.all(fields.map((field) => wordingOf(field, names)));
  const idWords = ids.map((namespace) => idWordingOf(namespace, names));
  const lineOf = (json: string): string => {
    const row = JSON.parse(json) as Row;
    const own = fields.map((field, i) => cellOf(row[field], words[i]));
    return `${[cellOf(row['one_id']), ...own, ...ids.map((ns, i) => cellOf(row.ids?.[ns], idWords[i]))].join()}\r\n`;
  };
  // In pieces, because millions of rows do not fit into one string.
  const parts = [csvFile([heads])];
  const reader = file.stream().pipeThrough(new TextDecoderStream()).getReader();
  for (let piece = await reader.read(), rest = ''; !piece.done; piece = await reader.read()) {
    const lines = (rest + piece.value).split('\n');
    rest = lines.pop() ?? '';
    parts.push(new Blob([lines.map(lineOf).join('')]));
  }
  return new Blob(parts, { type: 'text/csv' });
}
