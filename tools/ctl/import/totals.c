#include "totals.h"

#include "findings.h"

#include <stdlib.h>

/* The totals of a file, and then `rest`. NULL: out of memory. */
static char *write_findings(const struct options *o, size_t file, const struct reconciliation *r,
                            const char *rest, size_t *len)
{
    char *text = NULL;
    struct emit e;
    FILE *out = open_memstream(&text, len);
    if (!out)
        return NULL;
    emit_init(&e, out);
    if (o->json)
        reconciliation_emit_sums(&e, NULL, r);
    else
        findings_summarize_totals(out, o->n_args > 1 ? o->args[file] : NULL, r);
    (void)fputs(rest, out);
    if (fclose(out) == 0)
        return text;
    free(text);
    return NULL;
}

/* A file's check is closed before its rows are answered, so only its text is left. */
void totals_restate(struct table_setup *s)
{
    for (size_t i = 0; s->files && i < s->options->n_args; i++) {
        struct table_file *f = &s->files[i];
        size_t len = 0;
        char *checked = f->findings ? write_findings(s->options, i, &f->checked, "", &len) : NULL;
        if (checked && strncmp(f->findings, checked, len) == 0) {
            reconciliation_lose(&f->checked, &f->losses);
            char *taken = write_findings(s->options, i, &f->checked, f->findings + len, &len);
            free(f->findings);
            f->findings = taken;
            f->findings_len = len;
        }
        free(checked);
    }
}
