/** Both are dates such as 2026-11-11. */
export const dateBefore = (date: string, days: number): string =>
  new Date(Date.parse(date) - days * 86_400_000).toISOString().slice(0, 10);
