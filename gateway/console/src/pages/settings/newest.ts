/**
 * Gives a namespace `over_limit: newest`. The cluster's text of a schema has each namespace on one line, with its name
 * first. Undefined: there is no such line, or it has another `over_limit` on purpose.
 */
export function withNewest(text: string, namespace: string): string | undefined {
  const lines = text.split('\n');
  const first = lines.indexOf('identities:');
  const at = lines.findIndex((line, i) => i > first && line.startsWith(`  - {name: ${namespace}, `));
  const line = lines[at];
  if (!line || line.includes('over_limit: ')) return undefined;
  lines[at] = line.replace(', ', ', over_limit: newest, ');
  return lines.join('\n');
}
