/* get: one profile. */
#include "person.h"
#include "commands.h"
#include "get_many.h"
#include "session.h"
#include "show.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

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

bool person_is_current(const struct oneid_profile *p, const struct oneid_identity *id)
{
    for (size_t i = 0; i < p->n_current; i++) {
        if (by_identity(&p->current[i], id) == 0)
            return true;
    }
    return false;
}

/* --- JSON --- */

static void emit_identities(struct emit *e, const struct oneid_identity *ids, size_t n)
{
    emit_object(e, "identities");
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || strcmp(ids[i].ns, ids[i - 1].ns) != 0)
            emit_array(e, ids[i].ns);
        emit_text(e, NULL, bytes_of_str_of(ids[i].value));
        if (i + 1 == n || strcmp(ids[i].ns, ids[i + 1].ns) != 0)
            emit_end(e);
    }
    emit_end(e);
}

static void emit_values(struct emit *e, const char *key, const struct oneid_value *v, size_t n)
{
    emit_object(e, key);
    for (size_t i = 0; i < n; i++)
        emit_value(e, v[i].name, &v[i]);
    emit_end(e);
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

static void emit_metrics(struct emit *e, const struct oneid_profile *p)
{
    emit_object(e, "metrics");
    for (size_t i = 0; i < p->n_metrics; i++) {
        const struct oneid_metric *m = p->metrics[i];
        emit_object(e, m->event);
        emit_integer(e, "count", m->count);
        emit_integer(e, "first", m->first_ms);
        emit_integer(e, "last", m->last_ms);
        emit_values(e, "sums", m->sums, m->n_sums);
        emit_values(e, "last_fields", m->last_fields, m->n_last_fields);
        emit_end(e);
    }
    emit_end(e);
}

void person_emit(struct emit *e, const struct oneid_profile *p)
{
    struct oneid_identity *ids = sorted(p->ids, p->n_ids, sizeof *ids, by_identity);
    struct oneid_str *tags = sorted(p->tags, p->n_tags, sizeof *tags, by_str);
    if (p->one_id)
        emit_one_id(e, "one_id", p->one_id);
    emit_identities(e, ids, p->n_ids);
    if (p->n_current > 0) {
        emit_object(e, "current");
        for (size_t i = 0; i < p->n_current; i++)
            emit_text(e, p->current[i].ns, bytes_of_str_of(p->current[i].value));
        emit_end(e);
    }
    emit_values(e, "traits", p->traits, p->n_traits);
    emit_array(e, "tags");
    for (size_t i = 0; i < p->n_tags; i++)
        emit_text(e, NULL, bytes_of_str_of(tags[i]));
    emit_end(e);
    emit_values(e, "counters", p->counters, p->n_counters);
    emit_channels(e, p);
    emit_metrics(e, p);
    if (p->level)
        emit_string(e, "level", p->level);
    else
        emit_null(e, "level");
    free(ids);
    free(tags);
}

/* --- for people --- */

static void show_values(FILE *out, const char *what, const struct oneid_value *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        (void)fprintf(out, "%-10s %s = ", i ? "" : what, v[i].name);
        show_value(out, &v[i]);
        (void)fprintf(out, "\n");
    }
}

static void show_channels(FILE *out, const struct oneid_profile *p)
{
    for (size_t i = 0; i < p->n_channels; i++) {
        (void)fprintf(out, "%-10s ", i ? "" : "channels");
        show_text(out, p->channels[i]->source);
        (void)fprintf(out, ", first ");
        show_time(out, p->channels[i]->first_ms);
        (void)fprintf(out, ", last ");
        show_time(out, p->channels[i]->last_ms);
        (void)fprintf(out, "\n");
    }
}

static void show_metrics(FILE *out, const struct oneid_profile *p)
{
    for (size_t i = 0; i < p->n_metrics; i++) {
        const struct oneid_metric *m = p->metrics[i];
        (void)fprintf(out, "%-10s %s: %" PRId64 ", first ", i ? "" : "metrics", m->event, m->count);
        show_time(out, m->first_ms);
        (void)fprintf(out, ", last ");
        show_time(out, m->last_ms);
        for (size_t k = 0; k < m->n_last_fields; k++) {
            (void)fprintf(out, "%s%s = ", k ? ", " : " (", m->last_fields[k].name);
            show_value(out, &m->last_fields[k]);
        }
        (void)fputs(m->n_last_fields ? ")" : "", out);
        for (size_t s = 0; s < m->n_sums; s++) {
            (void)fprintf(out, ", sum(%s) = ", m->sums[s].name);
            show_value(out, &m->sums[s]);
        }
        (void)fprintf(out, "\n");
    }
}

void person_show(FILE *out, const struct oneid_profile *p)
{
    struct oneid_identity *ids = sorted(p->ids, p->n_ids, sizeof *ids, by_identity);
    struct oneid_str *tags = sorted(p->tags, p->n_tags, sizeof *tags, by_str);
    char id[17];
    oneid_format(p->one_id, id);
    (void)fprintf(out, "%-10s %s\n", "One-ID", p->one_id ? id : "(a new one)");
    for (size_t i = 0; i < p->n_ids; i++) {
        (void)fprintf(out, "%-10s %s:", i ? "" : "identities", ids[i].ns);
        show_text(out, ids[i].value);
        (void)fprintf(out, "%s\n", person_is_current(p, &ids[i]) ? " (current)" : "");
    }
    show_values(out, "traits", p->traits, p->n_traits);
    for (size_t i = 0; i < p->n_tags; i++) {
        (void)fprintf(out, "%s", i ? ", " : "tags       ");
        show_text(out, tags[i]);
    }
    (void)fprintf(out, "%s", p->n_tags ? "\n" : "");
    show_values(out, "counters", p->counters, p->n_counters);
    show_channels(out, p);
    show_metrics(out, p);
    if (p->level)
        (void)fprintf(out, "%-10s %s\n", "level", p->level);
    free(ids);
    free(tags);
}

/* --- the command --- */

static void print_profile(const struct options *o, const struct oneid_profile *p)
{
    if (!o->json) {
        person_show(stdout, p);
        return;
    }
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    person_emit(&e, p);
    emit_end(&e);
}

bool person_parse_identity(const char *text, struct person_key *out)
{
    const char *colon = strchr(text, ':');
    *out = (struct person_key){0};
    if (!colon || colon == text) {
        complain("ns:value is expected, such as phone:13900001234");
        return false;
    }
    (void)snprintf(out->ns, sizeof out->ns, "%.*s", (int)(colon - text), text);
    out->identity = (struct oneid_identity){out->ns, oneid_str_of(colon + 1)};
    out->id = &out->identity;
    return true;
}

bool person_parse_key(const char *text, struct person_key *out)
{
    *out = (struct person_key){0};
    if (strchr(text, ':') && text[0] != ':')
        return person_parse_identity(text, out);
    if (oneid_parse(text, &out->one_id))
        return true;
    complain("neither ns:value nor a One-ID (16 hex digits)");
    return false;
}

int run_get(const struct options *o)
{
    struct session s;
    if (strcmp(o->args[0], "-") == 0)
        return get_many(o);
    struct person_key key;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_get(s.client, key.id, key.one_id, 0));
        const struct oneid_profile *p = oneid_result_profile(r);
        rc = result_check(r);
        if (p)
            print_profile(o, p);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}
