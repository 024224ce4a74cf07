/* The fields of a watch. */
#include <permit/permit.h>

#include <proto/watch.h>

enum { PARSE_ARENA_MAX = 16 << 20 };

static bool sees_field(struct permit_view *v, const struct schema *fallback, struct bytes text)
{
    struct expr_scope scope = permit_scope(v, fallback);
    struct arena scratch;
    struct measure *m;
    struct error err;
    arena_init(&scratch, PARSE_ARENA_MAX);
    bool is_visible = measure_parse_watched(text, &scope, &scratch, &m, &err) == ERR_OK &&
                      permit_measure(v, m, &err) == ERR_OK;
    arena_close(&scratch);
    return is_visible;
}

/* `watch=phone` is enough for id(phone). */
static bool may_watch(const struct grant *g, struct bytes field)
{
    struct bytes ns;
    return grant_may_watch(g, field) ||
           (watch_field_names_ids(field, &ns) && grant_may_watch(g, ns));
}

enum error_code permit_watched(struct permit_view *v, const struct schema *fallback,
                               const struct bytes *fields, size_t n, struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        if (!may_watch(v->grant, fields[i]))
            return error_set(
                err, ERR_DENIED,
                CODED(may_not_watch_fields,
                      "the key may not watch one of the fields; add it to the key's watch="));
        if (grant_hides(v->grant) && !sees_field(v, fallback, fields[i]))
            return error_set(
                err, ERR_DENIED,
                CODED(may_not_see_watched, "the key may not see one of the watched fields"));
    }
    return ERR_OK;
}
