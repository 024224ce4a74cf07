// The servers' formats and their matcher. The test's first argument is the program codes_probe.
import { execFileSync } from 'node:child_process';

const ask = (args, input) => execFileSync(process.argv[2], args, { input, encoding: 'utf8', maxBuffer: 1 << 28 })
  .trimEnd().split('\n').map((line) => JSON.parse(line));

export const FORMATS = ask(['formats']);

/** Returns `text` and `text_parts` for each string or buffer. */
export const matched = (texts) =>
  ask([], Buffer.concat(texts.flatMap((text) => [Buffer.from(text), Buffer.from('\n')])));

/** Prints a format. `argument` gets the letter of a conversion, its number from 0, and the format before it. */
export function filled(format, argument) {
  const args = [];
  const text = format.replace(/%[-+#.*\d]*[hlzj]*(.)/g, (_, letter, at) =>
    (letter === '%' ? '%' : args[args.push(argument(letter, args.length, format.slice(0, at))) - 1]));
  return { text, args };
}
