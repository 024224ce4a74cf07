#include <formats/profile.h>

#include <formats/consents.h>

#include <cluster/adjustment.h>

#include <stdlib.h>

/* --- order that does not depend on how the shards keep it --- */

static int compare_strs(struct oneid_str a, struct oneid_str b)
{
    return bytes_compare(bytes_of_str_of(a), bytes_of_str_of(b));
}

static int by_str(const void *a, const void *b)
{
    const struct oneid_str *x = a, *y = b;
    return compare_strs(*x, *y);
}

static int by_identity(const void *a, const void *b)
{
    const struct oneid_identity *x = a, *y = b;
    int order = strcmp(x->ns, y->ns);
    return order ? order : compare_strs(x->value, y->value);
}

/* Returns a sorted copy that the caller frees. Aborts when out of memory. */
static void *sorted(const void *from, size_t n, size_t size, int (*by)(const void *, const void *))
{
    void *to = calloc(n ? n : 1, size);
    if (!to)
        abort();
    if (n)
        memcpy(to, from, n * size);
    qsort(to, n, size, by);
    return to;
}

bool profile_is_outdated(const struct oneid_profile *p, const struct oneid_identity *id)
{
    for (size_t i = 0; i < p->n_current; i++) {
        if (strcmp(p->current[i].ns, id->ns) == 0 && !profile_is_current(p, id))
            return true;
    }
    return profile_is_given_up(p->given_up, p->n_given_up, id->ns);
}

bool profile_is_given_up(const struct oneid_str *given_up, size_t n, const char *ns)
{
    for (size_t i = 0; i < n; i++) {
        if (bytes_equal(bytes_of_str_of(given_up[i]), bytes_of_str(ns)))
            return true;
    }
    return false;
}

bool profile_is_current(const struct oneid_profile *p, const struct oneid_identity *id)
{
    for (size_t i = 0; i < p->n_current; i++) {
        if (by_identity(&p->current[i], id) == 0)
            return true;
    }
    return false;
}

struct oneid_identity *profile_sort_ids(const struct oneid_profile *p)
{
    return sorted(p->ids, p->n_ids, sizeof *p->ids, by_identity);
}

struct oneid_str *profile_sort_tags(const struct oneid_profile *p)
{
    return sorted(p->tags, p->n_tags, sizeof *p->tags, by_str);
}

/* --- JSON --- */

/* One object of the profile. Unless all of it is wanted, it opens with its first wanted member. */
struct part {
    struct emit *e;
    const char *key;
    const struct names *fields; /* NULL: all members */
    bool is_open;
};

static bool is_wanted(const struct names *fields, const char *name)
{
    return !fields || names_has(fields, name);
}

static struct part part_begin(struct emit *e, const char *key, const struct names *fields)
{
    if (!is_wanted(fields, key))
        return (struct part){e, key, fields, false};
    emit_object(e, key);
    return (struct part){e, key, NULL, true};
}

static bool part_takes(struct part *part, const char *name)
{
    if (!is_wanted(part->fields, name))
        return false;
    if (!part->is_open)
        emit_object(part->e, part->key);
    part->is_open = true;
    return true;
}

static void part_end(const struct part *part)
{
    if (part->is_open)
        emit_end(part->e);
}

static void emit_identities(struct emit *e, const struct oneid_profile *p,
                            const struct names *fields)
{
    struct oneid_identity *ids = profile_sort_ids(p);
    struct part part = part_begin(e, "identities", fields);
    for (size_t i = 0; i < p->n_ids; i++) {
        if (!part_takes(&part, ids[i].ns))
            continue;
        if (i == 0 || strcmp(ids[i].ns, ids[i - 1].ns) != 0)
            emit_array(e, ids[i].ns);
        emit_text(e, NULL, bytes_of_str_of(ids[i].value));
        if (i + 1 == p->n_ids || strcmp(ids[i].ns, ids[i + 1].ns) != 0)
            emit_end(e);
    }
    part_end(&part);
    free(ids);
}

static void emit_current(struct emit *e, const struct oneid_profile *p, const struct names *fields)
{
    bool is_whole = is_wanted(fields, "identities") || is_wanted(fields, "current");
    struct part part = {e, "current", is_whole ? NULL : fields, false};
    for (size_t i = 0; i < p->n_current; i++) {
        if (part_takes(&part, p->current[i].ns))
            emit_text(e, p->current[i].ns, bytes_of_str_of(p->current[i].value));
    }
    part_end(&part);
}

static void emit_values(struct emit *e, const char *key, const struct oneid_value *v, size_t n,
                        const struct names *fields)
{
    struct part part = part_begin(e, key, fields);
    for (size_t i = 0; i < n; i++) {
        if (part_takes(&part, v[i].name))
            emit_value(e, v[i].name, &v[i]);
    }
    part_end(&part);
}

static void emit_tags(struct emit *e, const struct oneid_profile *p)
{
    struct oneid_str *tags = profile_sort_tags(p);
    emit_array(e, "tags");
    for (size_t i = 0; i < p->n_tags; i++)
        emit_text(e, NULL, bytes_of_str_of(tags[i]));
    emit_end(e);
    free(tags);
}

static void emit_channels(struct emit *e, const struct oneid_profile *p)
{
    emit_object(e, "channels");
    for (size_t i = 0; i < p->n_channels; i++) {
        emit_object(e, p->channels[i]->source.data);
        emit_integer(e, "first", p->channels[i]->first_ms);
        emit_integer(e, "last", p->channels[i]->last_ms);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_metrics(struct emit *e, const struct oneid_profile *p, const struct names *fields)
{
    struct part part = part_begin(e, "metrics", fields);
    for (size_t i = 0; i < p->n_metrics; i++) {
        const struct oneid_metric *m = p->metrics[i];
        if (!part_takes(&part, m->event))
            continue;
        emit_object(e, m->event);
        emit_integer(e, "count", m->count);
        emit_integer(e, "first", m->first_ms);
        emit_integer(e, "last", m->last_ms);
        emit_values(e, "sums", m->sums, m->n_sums, NULL);
        emit_values(e, "last_fields", m->last_fields, m->n_last_fields, NULL);
        emit_end(e);
    }
    part_end(&part);
}

static void emit_cards(struct emit *e, const struct oneid_profile *p)
{
    emit_array(e, "cards");
    for (size_t i = 0; i < p->n_cards; i++) {
        emit_object(e, NULL);
        emit_string(e, "name", p->cards[i]->name);
        if (p->cards[i]->until)
            emit_string(e, "until", p->cards[i]->until);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_part(struct emit *e, const char *key, struct bytes text)
{
    if (text.len > 0)
        emit_text(e, key, text);
}

static void emit_cause(struct emit *e, const struct oneid_grant *g)
{
    struct adjustment desk;
    struct bytes detail = bytes_of_str_of(g->detail);
    emit_string(e, "cause", g->cause);
    emit_part(e, "source", bytes_of_str_of(g->source));
    if (strcmp(g->cause, "step") == 0) {
        emit_part(e, "automation", detail);
    } else if (strcmp(g->cause, "desk") == 0 && adjustment_of_id(detail, &desk)) {
        emit_part(e, "reason", desk.reason);
        emit_part(e, "ticket", desk.ticket);
        emit_part(e, "operator", desk.by);
    } else {
        emit_part(e, "event", bytes_of_str(g->event));
        emit_part(e, "key", detail);
    }
}

static void emit_grants(struct emit *e, const struct oneid_profile *p)
{
    emit_array(e, "grants");
    for (size_t i = 0; i < p->n_grants; i++) {
        const struct oneid_grant *g = p->grants[i];
        emit_object(e, NULL);
        emit_one_id(e, "id", g->id);
        emit_string(e, g->card ? "card" : "level", g->card ? g->card : g->level);
        emit_string(e, "from", g->from);
        emit_part(e, "until", bytes_of_str(g->until));
        emit_string(e, "state", g->state);
        emit_cause(e, g);
        emit_end(e);
    }
    emit_end(e);
}

void profile_emit(struct emit *e, const struct oneid_profile *p, const struct names *fields)
{
    if (p->one_id)
        emit_one_id(e, "one_id", p->one_id);
    if (p->is_walk_in)
        emit_bool(e, "walk_in", true);
    emit_identities(e, p, fields);
    emit_current(e, p, fields);
    emit_values(e, "traits", p->traits, p->n_traits, fields);
    if (is_wanted(fields, "tags"))
        emit_tags(e, p);
    emit_values(e, "counters", p->counters, p->n_counters, fields);
    if (is_wanted(fields, "channels"))
        emit_channels(e, p);
    emit_metrics(e, p, fields);
    if (p->n_consents > 0 && is_wanted(fields, "consents"))
        consents_emit_states(e, p->consents, p->n_consents);
    if (p->n_cards > 0 && is_wanted(fields, "cards"))
        emit_cards(e, p);
    if (p->n_grants > 0 && is_wanted(fields, "grants"))
        emit_grants(e, p);
    if (!is_wanted(fields, "level"))
        return;
    if (p->level)
        emit_string(e, "level", p->level);
    else
        emit_null(e, "level");
    if (p->level && p->level_until)
        emit_string(e, "level_until", p->level_until);
}
