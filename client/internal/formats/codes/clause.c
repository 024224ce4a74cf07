#include <formats/clause.h>

#include "match.h"

#include <assert.h>

_Static_assert((int)CLAUSE_ARGS_MAX == (int)MATCH_ARGS_MAX, "a clause has room for each argument");

static const struct code_format *format_of(const char *code)
{
    size_t i = 0;
    while (i < CODE_FORMATS_COUNT && strcmp(CODE_FORMATS[i].code, code) != 0)
        i++;
    assert(i < CODE_FORMATS_COUNT);
    return &CODE_FORMATS[i];
}

static bool find(struct bytes text, const char *code, size_t last_from, struct clause *out)
{
    struct match m;
    struct match_part p;
    if (!match_format(&m, text, format_of(code), last_from, &p))
        return false;
    if (!out)
        return true;
    *out = (struct clause){.from = p.range.from, .to = p.range.to};
    for (unsigned i = 0; i < p.n_args; i++)
        out->args[i] =
            bytes_of(text.data + p.args[i].from, (size_t)(p.args[i].to - p.args[i].from));
    return true;
}

bool clause_begins(struct bytes text, const char *code, struct clause *out)
{
    return find(text, code, 0, out);
}

bool clause_find(struct bytes text, const char *code, struct clause *out)
{
    return find(text, code, text.len, out);
}

bool clause_find_any(struct bytes text, const char *const *codes, struct clause *out)
{
    while (*codes && !clause_find(text, *codes, out))
        codes++;
    return *codes != NULL;
}
