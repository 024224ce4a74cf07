#include "withheld.h"

#include <inttypes.h>
#include <sys/stat.h>

enum error_code withheld_open(struct whole_file *f, const char *path, struct error *err)
{
    enum error_code rc = whole_file_open(f, path, S_IRUSR | S_IWUSR, err);
    if (rc == ERR_OK)
        (void)fputs("file,line,one_id,counter,points\n", f->out);
    return rc;
}

void withheld_add(struct whole_file *f, const char *input, uint64_t line,
                  const struct balances_withheld *w)
{
    (void)fputc('"', f->out);
    for (const char *c = input; *c; c++) {
        if (*c == '"')
            (void)fputc('"', f->out);
        (void)fputc(*c, f->out);
    }
    (void)fprintf(f->out, "\",%" PRIu64 ",%016" PRIx64 ",%s,%" PRId64 "\n", line, w->one_id,
                  w->counter, w->points);
}
