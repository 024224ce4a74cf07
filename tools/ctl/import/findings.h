/* A table's reconciliation as text for people (docs/reference/reconciliation.md). */
#ifndef CTL_FINDINGS_H
#define CTL_FINDINGS_H

#include <importer/reconciliation.h>

#include <stdio.h>

/* These show cells. Each line is a comment, so that the output of a guess stays a mapping. */
void findings_show(FILE *out, const struct reconciliation *r);
void findings_show_totals(FILE *out, const struct reconciliation *r);
void findings_show_stops(FILE *out, const struct reconciliation *r);

/* The lines for an import's summary, without any cell. `path` may be NULL. */
void findings_summarize(FILE *out, const char *path, const struct reconciliation *r);
/* The lines with which that summary begins. It follows no pointer of `r`. */
void findings_summarize_totals(FILE *out, const char *path, const struct reconciliation *r);

#endif
