/* Watching a saved segment or fields (segments.h). With namespaces, or a field such as id(phone),
 * the call goes on to read the profile of each member. If one read fails, the batch fails without a
 * cursor, so the application loses nothing. */
#include "client.h"
#include "profile.h"

#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>
#include <proto/rows.h>
#include <proto/watch.h>

#include <stdlib.h>

enum {
    WAIT_DEFAULT_MS = 5000,
    ANSWER_MS = 2000,    /* a default deadline leaves the router at least this beyond the wait */
    READS_DEFAULT = 200, /* a reader's key may make this many requests a second */
    READ_MS = 10,        /* planned for each read: half of that rate */
    READS_OPEN_MAX = 64
};

ASSERT_ENDS_WITH(struct oneid_watch_options, n_namespaces);

/* The state of a call with namespaces. The call keeps the batch. */
struct lookup {
    const struct bytes *namespaces;
    size_t n_namespaces;
    bool has_id_fields;
    struct oneid_transition **by_member; /* sorted; a read's tag is its member's first index */
    size_t n, next;                      /* transitions; the first one without a read */
    size_t open;                         /* reads */
};

const char *oneid_cause_name(enum oneid_cause cause)
{
    static const char *const NAMES[] = {
        [ONEID_CAUSE_MERGE] = "merge", [ONEID_CAUSE_UNLINK] = "unlink", [ONEID_CAUSE_FREE] = "free",
        [ONEID_CAUSE_ERASE] = "erase", [ONEID_CAUSE_OTHER] = "other",   [ONEID_CAUSE_UNDO] = "undo",
        [ONEID_CAUSE_TABLE] = "table"};
    return (unsigned)cause < sizeof NAMES / sizeof *NAMES ? NAMES[cause] : "other";
}

static enum oneid_cause cause_of(Oneid__V1__Cause cause)
{
    return cause == ONEID__V1__CAUSE__CAUSE_MERGE    ? ONEID_CAUSE_MERGE
           : cause == ONEID__V1__CAUSE__CAUSE_UNLINK ? ONEID_CAUSE_UNLINK
           : cause == ONEID__V1__CAUSE__CAUSE_FREE   ? ONEID_CAUSE_FREE
           : cause == ONEID__V1__CAUSE__CAUSE_ERASE  ? ONEID_CAUSE_ERASE
           : cause == ONEID__V1__CAUSE__CAUSE_UNDO   ? ONEID_CAUSE_UNDO
           : cause == ONEID__V1__CAUSE__CAUSE_TABLE  ? ONEID_CAUSE_TABLE
                                                     : ONEID_CAUSE_OTHER;
}

static enum error_code read_causes(const Oneid__V1__TransitionCauses *all,
                                   struct oneid_transition *to, size_t n)
{
    size_t next = 0;
    for (struct oneid_transition *t = to; t < to + n && next < all->n_causes; t++) {
        const Oneid__V1__TransitionCause *c = all->causes[next];
        if (c->one_id != t->one_id || c->log_index != t->log_index)
            continue;
        t->cause = cause_of(c->cause);
        t->from_one_id = c->from;
        t->to_one_id = c->to;
        t->handover = c->handover;
        next++;
    }
    return next == all->n_causes ? ERR_OK : ERR_MALFORMED;
}

static enum error_code read_row(struct builder *b, const char *const *names, size_t n,
                                ProtobufCBinaryData packed, struct arena *scratch,
                                struct oneid_transition *t)
{
    struct reader r = reader_of(bytes_of(packed.data, packed.len));
    struct oneid_value *values = builder_array(b, n, sizeof *values);
    if (!names || !values)
        return ERR_NOMEM;
    for (size_t i = 0; i < n; i++) {
        struct named_value v = {.type = VALUE_NULL};
        if (!rows_take_value(&r, scratch, &v))
            return r.ok ? ERR_NOMEM : ERR_MALFORMED;
        values[i] = builder_value(b, names[i], &v);
    }
    t->values = values;
    t->n_values = n;
    return ERR_OK;
}

static enum error_code read_values(struct builder *b, const struct response *r,
                                   const Oneid__V1__TransitionCauses *all,
                                   struct oneid_transition *to, struct arena *scratch)
{
    const char **names = builder_texts(b, r->fields, r->n_fields);
    enum error_code code = ERR_OK;
    size_t next = 0;
    for (struct oneid_transition *t = to; t < to + r->n_events && code == ERR_OK; t++) {
        t->is_gone = !t->enter;
        if (t->enter)
            code = next < all->n_values
                       ? read_row(b, names, r->n_fields, all->values[next++], scratch, t)
                       : ERR_MALFORMED;
    }
    return code == ERR_OK && next != all->n_values ? ERR_MALFORMED : code;
}

static enum error_code read_details(struct builder *b, const struct response *r,
                                    struct oneid_transition *to, struct arena *scratch)
{
    struct error err;
    const Oneid__V1__TransitionCauses *all =
        generated_unpack(&oneid__v1__transition_causes__descriptor, r->rows, scratch, &err);
    enum error_code code = all ? read_causes(all, to, r->n_events) : err.code;
    return all && code == ERR_OK && r->n_fields > 0 ? read_values(b, r, all, to, scratch) : code;
}

static enum error_code read_transitions(struct oneid_result *out, const struct response *r,
                                        struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct reader rows = reader_of(r->events);
    if (r->n_events > r->events.len || r->cursor.len == 0)
        return ERR_MALFORMED;
    struct oneid_transition *to = builder_array(b, r->n_events, sizeof *to);
    for (size_t i = 0; to && i < r->n_events; i++) {
        struct watch_row row;
        if (!watch_row_next(&rows, &row))
            return ERR_MALFORMED;
        to[i] = (struct oneid_transition){.one_id = row.member,
                                          .enter = row.enter,
                                          .at_ms = row.time_ms,
                                          .shard = row.shard,
                                          .log_index = row.log_index};
    }
    out->watch.elements = to;
    out->watch.transitions =
        (struct oneid_transitions){POINTERS_TO(b, to, r->n_events), r->n_events};
    return to ? read_details(b, r, to, scratch) : ERR_OK;
}

static const struct result_type TRANSITIONS = {PART_TRANSITIONS, read_transitions};

const struct oneid_transitions *oneid_result_transitions(const struct oneid_result *r)
{
    return result_has(r, PART_TRANSITIONS) ? &r->watch.transitions : NULL;
}

/* --- identities --- */

static struct bytes value_of(const struct oneid_identity *id)
{
    return bytes_of(id->value.data, id->value.len);
}

static bool is_requested(const struct lookup *l, const struct oneid_identity *id)
{
    for (size_t i = 0; i < l->n_namespaces; i++) {
        if (bytes_equal(l->namespaces[i], bytes_of_str(id->ns)))
            return true;
    }
    return false;
}

static bool is_current(const struct oneid_profile *p, const struct oneid_identity *id)
{
    const struct oneid_identity *current = oneid_find_identity(p->current, p->n_current, id->ns);
    return current && bytes_equal(value_of(current), value_of(id));
}

/* Returns the index after the transitions of the member at `first`. */
static size_t end_of_member(const struct lookup *l, size_t first)
{
    size_t end = first + 1;
    while (end < l->n && l->by_member[end]->one_id == l->by_member[first]->one_id)
        end++;
    return end;
}

static void add_identities(struct builder *b, const struct lookup *l, size_t first,
                           const struct oneid_profile *p)
{
    struct oneid_identity *ids = builder_array(b, p->n_current + p->n_ids, sizeof *ids);
    size_t n = 0;
    for (size_t i = 0; ids && i < p->n_current; i++) {
        if (is_requested(l, &p->current[i]))
            ids[n++] = p->current[i];
    }
    for (size_t i = 0; ids && i < p->n_ids; i++) {
        if (is_requested(l, &p->ids[i]) && !is_current(p, &p->ids[i]))
            ids[n++] = p->ids[i];
    }
    for (size_t i = 0; i < n; i++)
        ids[i] = builder_identity(b, bytes_of_str(ids[i].ns), value_of(&ids[i]));
    struct oneid_str *given_up = builder_array(b, p->n_given_up, sizeof *given_up);
    for (size_t i = 0; given_up && i < p->n_given_up; i++)
        given_up[i] = builder_str(b, bytes_of(p->given_up[i].data, p->given_up[i].len));
    /* The One-ID of a merge's loser leads to the winner, who may still be a member. Its enter has
     * to name the person all the same: the winner's is a handover. A change must not, because
     * its values are not the person's. */
    for (size_t i = first, end = end_of_member(l, first); i < end; i++) {
        const struct oneid_transition *t = l->by_member[i];
        if (p->one_id != t->one_id && (!t->enter || t->n_values > 0))
            continue;
        l->by_member[i]->ids = ids;
        l->by_member[i]->n_ids = n;
        l->by_member[i]->given_up = given_up;
        l->by_member[i]->n_given_up = p->n_given_up;
    }
}

static struct oneid_watched_ids watched_ids_of(struct builder *b, const char *field,
                                               struct bytes ns, const struct oneid_profile *p)
{
    struct oneid_str *others = builder_array(b, p->n_ids, sizeof *others);
    struct oneid_watched_ids to = {field, builder_text(b, ns), oneid_str_of(""), others, 0};
    for (size_t i = 0; others && i < p->n_ids; i++) {
        if (strcmp(p->ids[i].ns, to.ns) != 0)
            continue;
        if (is_current(p, &p->ids[i]))
            to.current = builder_str(b, value_of(&p->ids[i]));
        else
            others[to.n_others++] = builder_str(b, value_of(&p->ids[i]));
    }
    return to;
}

/* The One-ID may be gone since the shard's answer. `p` is then NULL, or the merged person. */
static void add_watched_ids(struct builder *b, struct oneid_transition *t,
                            const struct oneid_profile *p)
{
    if (!p || p->one_id != t->one_id) {
        t->is_gone = true;
        t->enter = false;
        t->n_values = 0;
        return;
    }
    struct oneid_watched_ids *all = builder_array(b, t->n_values, sizeof *all);
    struct bytes ns;
    for (size_t i = 0; all && i < t->n_values; i++) {
        if (watch_field_names_ids(bytes_of_str(t->values[i].name), &ns))
            all[t->n_watched_ids++] = watched_ids_of(b, t->values[i].name, ns, p);
    }
    t->watched_ids = POINTERS_TO(b, all, t->n_watched_ids);
}

static struct oneid_result *on_profile(struct oneid_call *call, struct oneid_result *r);

/* A stale replica might not know a new member yet, so the reads go to the leaders. */
static struct oneid_result *read_more(struct oneid_call *call)
{
    struct lookup *l = call->state;
    while (l->next < l->n && l->open < READS_OPEN_MAX) {
        struct step s = {
            .request = {.type = REQUEST_PROFILE, .profile = l->by_member[l->next]->one_id},
            .type = &PROFILE_RESULT,
            .then = on_profile,
            .tag = l->next,
            .needs_leader = true};
        struct oneid_result *error = call_continue(call, s);
        if (error)
            return error;
        l->open++;
        l->next = end_of_member(l, l->next);
    }
    return l->open > 0 ? NULL : result_finish(call_take_kept(call));
}

static struct oneid_result *on_profile(struct oneid_call *call, struct oneid_result *r)
{
    struct lookup *l = call->state;
    if (r->code != ONEID_OK && r->code != ONEID_ERR_NOT_FOUND && r->code != ONEID_ERR_ERASED)
        return r;
    if (r->code == ONEID_OK)
        add_identities(&call->kept->memory, l, call->tag, r->profile);
    for (size_t i = call->tag, end = end_of_member(l, i); l->has_id_fields && i < end; i++)
        add_watched_ids(&call->kept->memory, l->by_member[i], oneid_result_profile(r));
    oneid_result_free(r);
    l->open--;
    return read_more(call);
}

static int compare_members(const void *a, const void *b)
{
    struct oneid_transition *const *x = a, *const *y = b;
    return ((*x)->one_id > (*y)->one_id) - ((*x)->one_id < (*y)->one_id);
}

static struct oneid_result *on_batch(struct oneid_call *call, struct oneid_result *r)
{
    struct lookup *l = call->state;
    if (r->code != ONEID_OK || r->watch.transitions.n_transitions == 0)
        return r;
    call->kept = r;
    l->n = r->watch.transitions.n_transitions;
    l->by_member = builder_array(&call->memory, l->n, sizeof *l->by_member);
    if (!l->by_member)
        return result_out_of_memory();
    for (size_t i = 0; i < l->n; i++)
        l->by_member[i] = &r->watch.elements[i];
    qsort(l->by_member, l->n, sizeof *l->by_member, compare_members);
    return read_more(call);
}

/* --- starting --- */

static uint32_t at_most(uint64_t value, uint32_t most)
{
    return value < most ? (uint32_t)value : most;
}

/* Reserves time for the reads, at most half of a given deadline. The default limit fits into it. */
static void plan_reads(struct step *s, uint32_t deadline_ms)
{
    uint64_t reads = s->request.limit ? s->request.limit : READS_DEFAULT;
    s->reserve_ms = at_most(reads * READ_MS, (deadline_ms ? deadline_ms : UINT32_MAX) / 2);
    if (s->request.limit == 0)
        s->request.limit = s->reserve_ms > READ_MS ? s->reserve_ms / READ_MS : 1;
    s->then = on_batch;
}

static uint32_t default_deadline_ms(const struct oneid_client *c, const struct step *s)
{
    uint64_t ms = client_deadline_ms(c, 0);
    return at_most((ms > ANSWER_MS ? ms : ANSWER_MS) + s->request.wait_ms + s->reserve_ms,
                   UINT32_MAX);
}

static bool has_id_fields(const struct request *r)
{
    struct bytes ns;
    for (size_t i = 0; r->fields && i < r->n_fields; i++) {
        if (watch_field_names_ids(r->fields[i], &ns))
            return true;
    }
    return false;
}

/* The router shortens the wait to fit the request's deadline. */
static struct oneid_call *start(struct oneid_client *c, struct input *in, struct request request,
                                const struct oneid_watch_options *options, uint32_t deadline_ms)
{
    struct oneid_watch_options o = {0};
    struct lookup *state = NULL;
    if (options)
        input_sized(in, "options", options, SIZE_THROUGH(struct oneid_watch_options, n_namespaces),
                    &o, sizeof o);
    struct step s = {.request = request, .type = &TRANSITIONS};
    s.request.limit = o.limit;
    if (!o.no_wait)
        s.request.wait_ms = o.wait_ms ? o.wait_ms : WAIT_DEFAULT_MS;
    if (o.n_namespaces > 0 || has_id_fields(&request)) {
        struct lookup l = {.namespaces =
                               input_texts(in, "namespaces", o.namespaces, o.n_namespaces),
                           .n_namespaces = o.n_namespaces,
                           .has_id_fields = has_id_fields(&request)};
        state = builder_copy(&in->memory, &l, 1, sizeof l);
        plan_reads(&s, deadline_ms);
    }
    return client_start_with(c, in, &s, state,
                             deadline_ms ? deadline_ms : default_deadline_ms(c, &s));
}

struct oneid_call *oneid_watch(struct oneid_client *c, const char *segment, const char *cursor,
                               const struct oneid_watch_options *options, uint32_t deadline_ms)
{
    struct input in = {.copies = true};
    struct request r = {
        .type = REQUEST_WATCH, .name = bytes_of_str(segment), .cursor = bytes_of_str(cursor)};
    return start(c, &in, r, options, deadline_ms);
}

struct oneid_call *oneid_watch_consenting(struct oneid_client *c, const char *segment,
                                          const char *consent, const char *cursor,
                                          const struct oneid_watch_options *options,
                                          uint32_t deadline_ms)
{
    struct input in = {.copies = true};
    struct request r = {.type = REQUEST_WATCH_CONSENTING,
                        .name = bytes_of_str(segment),
                        .by = bytes_of_str(consent),
                        .cursor = bytes_of_str(cursor)};
    return start(c, &in, r, options, deadline_ms);
}

struct oneid_call *oneid_watch_fields(struct oneid_client *c, const char *const *fields,
                                      size_t n_fields, const char *cursor,
                                      const struct oneid_watch_options *options,
                                      uint32_t deadline_ms)
{
    struct input in = {.copies = true};
    struct request r = {.type = REQUEST_WATCH_FIELDS,
                        .fields = input_texts(&in, "fields", fields, n_fields),
                        .n_fields = n_fields,
                        .cursor = bytes_of_str(cursor)};
    return start(c, &in, r, options, deadline_ms);
}

struct oneid_call *oneid_unwatch(struct oneid_client *c, const char *segment, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_UNWATCH, .name = bytes_of_str(segment)}};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_unwatch_fields(struct oneid_client *c, const char *const *fields,
                                        size_t n_fields, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_UNWATCH_FIELDS,
                                 .fields = input_texts(&in, "fields", fields, n_fields),
                                 .n_fields = n_fields}};
    return client_start(c, &in, &s, deadline_ms);
}
