/** One row for each job, and for each change that has begun and ended. The newest line comes first. */
import type { Line } from './auditWords';

const OF_ENDS = ['time', 'outcome', 'result', 'merged'];
const changeOf = (line: Line): string => JSON.stringify(Object.entries(line).filter(([key]) => !OF_ENDS.includes(key)));

/** `newer` has the lines of the pages before this one. */
export function rowsOf(lines: Line[], newer: Line[]): Line[] {
  const jobEnds = new Map<unknown, Line>();
  const jobsShown = new Set<unknown>();
  const ended = new Map<string, number>();

  function rowOfJob({ job, ...rest }: Line): Line[] {
    if (rest.action.endsWith('_end') && !jobEnds.has(job)) jobEnds.set(job, rest);
    // Each router that has served a job has its first line.
    if (!rest.action.endsWith('_begin') || jobsShown.has(job)) return [];
    jobsShown.add(job);
    const end = jobEnds.get(job);
    const result = end ? { outcome: end.outcome, people: end['people'] } : { outcome: 'UNFINISHED' };
    return [{ ...rest, ...result, action: rest.action.replace('_begin', ''), job }];
  }

  function rowOfChange(line: Line): Line[] {
    const change = changeOf(line);
    const ends = ended.get(change) ?? 0;
    if (line.outcome !== 'BEGUN') {
      if (line.outcome !== 'DENIED') ended.set(change, ends + 1);
      return [line];
    }
    ended.set(change, Math.max(0, ends - 1));
    return ends ? [] : [{ ...line, outcome: 'UNFINISHED' }];
  }

  const rows = [...newer, ...lines].map((line) => ('job' in line ? rowOfJob(line) : rowOfChange(line)));
  return rows.slice(newer.length).flat();
}

/** A change ends within seconds, so among this many lines. */
const CHANGE_LINES = 1000;

/** The lines that `rowsOf` needs for older pages. A search may pass a million. */
export const carriedOn = (lines: Line[]): Line[] =>
  lines.filter((line, i) => 'job' in line || i >= lines.length - CHANGE_LINES);
