/* Events of 0.1 as today's. 0.1 refused invalid parts before it sent anything; today's client
 * leaves them to the router, which may count the event without them. So those checks are here. */
#include "library_internal.h"

#include <math.h>

enum { ELEMENTS_MAX = 65536, NAME_BYTES = 64, TEXT_BYTES = 1024, FIELDS_MAX = 8 };

struct converter {
    struct arena *arena;
    const char *mistake; /* the first one */
};

/* False after any mistake. */
static bool require(struct converter *v, bool holds, const char *mistake)
{
    if (!holds && !v->mistake)
        v->mistake = mistake;
    return !v->mistake;
}

static bool check_array(struct converter *v, const void *array, size_t n)
{
    return require(v, array || n == 0, "an array is NULL") &&
           require(v, n <= ELEMENTS_MAX, "too many elements in an array");
}

static void check_text(struct converter *v, struct oneid_str s, size_t most, const char *too_long)
{
    if (require(v, s.data || s.len == 0, "a string is NULL") && require(v, s.len <= most, too_long))
        require(v, bytes_is_utf8(bytes_of(s.data, s.len)), "not UTF-8");
}

static void check_name(struct converter *v, const char *name)
{
    if (name)
        check_text(v, (struct oneid_str){name, strlen(name)}, NAME_BYTES, "a name is too long");
}

static const struct today_str *strs_of(struct converter *v, const struct oneid_str *from, size_t n,
                                       size_t most)
{
    for (size_t i = 0; check_array(v, from, n) && i < n; i++) {
        require(v, from[i].len > 0, "a tag or an element of a set is empty");
        check_text(v, from[i], most, "a tag or an element of a set is too long");
    }
    return TODAY_STRS(from);
}

static struct today_value value_of(struct converter *v, const struct oneid_value *from)
{
    require(v, from->name && *from->name, "a value without name");
    require(v, (unsigned)from->type <= ONEID_LIST, "a value of no known type");
    check_name(v, from->name);
    if (from->type == ONEID_REAL)
        require(v, isfinite(from->real), "a number that is not finite");
    if (from->type == ONEID_TEXT)
        check_text(v, from->text, TEXT_BYTES, "a text is too long");
    if (from->type == ONEID_LIST)
        strs_of(v, from->list, from->n_list, TEXT_BYTES);
    return (struct today_value){.name = from->name,
                                .type = (enum today_type)((unsigned)from->type + TODAY_NULL),
                                .integer = from->integer,
                                .real = from->real,
                                .text = {from->text.data, from->text.len},
                                .list = TODAY_STRS(from->list),
                                .n_list = from->n_list};
}

/* `types` has a bit for each allowed type. */
static const struct today_value *values_of(struct converter *v, const struct oneid_value *from,
                                           size_t n, unsigned types, const char *wrong_type)
{
    if (n == 0 || !check_array(v, from, n))
        return NULL;
    struct today_value *to = arena_alloc(v->arena, n * sizeof *to);
    for (size_t i = 0; require(v, to != NULL, "out of memory") && i < n; i++) {
        to[i] = value_of(v, &from[i]);
        require(v, v->mistake || (types >> from[i].type & 1), wrong_type);
    }
    return to;
}

const char *old_event_convert(const struct oneid_event *e, struct arena *arena,
                              struct today_event *out)
{
    struct converter v = {.arena = arena};
    if (!e)
        return "no event given";
    require(&v, e->message_id.len > 0, "message_id: missing");
    require(&v, e->n_ids > 0, "no identity");
    for (size_t i = 0; check_array(&v, e->ids, e->n_ids) && i < e->n_ids; i++)
        check_name(&v, e->ids[i].ns);
    check_name(&v, e->name);
    require(&v, e->n_fields <= FIELDS_MAX, "too many fields");
    *out = (struct today_event){
        .size = sizeof *out,
        .message_id = {e->message_id.data, e->message_id.len},
        .ts_ms = e->ts_ms,
        .source = {e->source.data, e->source.len},
        .ids = TODAY_IDS(e->ids),
        .n_ids = e->n_ids,
        .traits = values_of(&v, e->traits, e->n_traits, ~0U, NULL),
        .n_traits = e->n_traits,
        .tags_add = strs_of(&v, e->tags_add, e->n_tags_add, NAME_BYTES),
        .n_tags_add = e->n_tags_add,
        .tags_remove = strs_of(&v, e->tags_remove, e->n_tags_remove, NAME_BYTES),
        .n_tags_remove = e->n_tags_remove,
        .counters = values_of(&v, e->adds, e->n_adds, 1U << ONEID_INTEGER,
                              "what is added to a counter is not a whole number"),
        .n_counters = e->n_adds,
        .name = e->name,
        .fields = values_of(&v, e->fields, e->n_fields, ~(1U << ONEID_NULL | 1U << ONEID_LIST),
                            "a field that is neither number nor text"),
        .n_fields = e->n_fields};
    return v.mistake;
}
