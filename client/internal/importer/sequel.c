#include <importer/sequel.h>

#include <base/hash.h>
#include <client/routes.h>
#include <formats/csv_event.h>
#include <formats/value.h>
#include <importer/balances.h>
#include <proto/facts.h>
#include <proto/request.h>

#include <inttypes.h>
#include <stdio.h>

struct listed {
    const char *set;
    size_t len;
};

/* They are taken from the end. */
static void put_listed(struct sequel *s, const char *set, const struct oneid_str *texts, size_t n)
{
    while (n-- > 0) {
        buf_put(&s->elements, texts[n].data, texts[n].len);
        buf_put(&s->elements, &(struct listed){set, texts[n].len}, sizeof(struct listed));
    }
}

void sequel_plan(struct sequel *s, struct sequels *all, const struct sequel_plan *plan, void *ctx)
{
    buf_reset(&s->balances);
    buf_reset(&s->elements);
    s->all = all;
    s->ctx = ctx;
    s->mapping = plan->mapping;
    s->as_of[0] = '\0';
    if (plan->as_of && plan->n_balances > 0)
        (void)snprintf(s->as_of, sizeof s->as_of, "%s%s", plan->as_of,
                       balances_end_of_day(plan->as_of));
    s->counts = plan->counts;
    s->adds = plan->adds;
    s->has_seq = plan->has_seq;
    s->tests_balances = s->meets_erased = false;
    s->row_name = plan->row;
    s->refunded = plan->refunded;
    s->refunded_at[0] = '\0';
    if (plan->refunded_at.len > 0)
        (void)snprintf(s->refunded_at, sizeof s->refunded_at, "%.*s", (int)plan->refunded_at.len,
                       plan->refunded_at.data);
    buf_reset(&s->returned);
    buf_put(&s->returned, plan->returned, plan->n_returned * sizeof *plan->returned);
    s->key = plan->key;
    memcpy((void *)s->scopes, (const void *)plan->scopes, sizeof s->scopes);
    s->restating = plan->restating;
    s->has_words = plan->has_words;
    s->n_expiring = plan->n_expiring;
    if (plan->n_expiring > 0)
        (void)snprintf(s->last_day, sizeof s->last_day, "%.*s", (int)plan->last_day.len,
                       plan->last_day.data);
    s->sent_us = plan->sent_us;
    buf_put(&s->balances, plan->balances, plan->n_balances * sizeof *plan->balances);
    for (size_t i = 0; i < plan->n_sets; i++)
        put_listed(s, plan->sets[i].name, plan->sets[i].list, plan->sets[i].n_list);
}

void sequel_close(struct sequel *s)
{
    buf_free(&s->balances);
    buf_free(&s->elements);
    buf_free(&s->returned);
}

static void end(struct sequel *s, const struct oneid_result *r, enum oneid_code code)
{
    oneid_result_free(s->row);
    oneid_result_free(s->profile);
    s->row = s->profile = NULL;
    s->all->on_end(s->ctx, r, code);
}

static void follow(struct sequel *s, struct oneid_call *call, oneid_cb cb)
{
    enum oneid_code rc = oneid_then(call, cb, s);
    if (rc != ONEID_OK)
        end(s, NULL, rc);
}

/* NULL: the call has failed, and so has the sequel. */
static const struct oneid_outcome *outcome_of(struct sequel *s, const struct oneid_result *r)
{
    if (oneid_result_code(r) != ONEID_OK) {
        end(s, r, ONEID_OK);
        return NULL;
    }
    const struct oneid_outcome *out = oneid_result_outcome(r);
    if (out->effect)
        s->all->on_effect(s->ctx, out->effect);
    if (out->doubts)
        s->all->on_doubts(s->ctx, out);
    return out;
}

static bool is_refused(const struct oneid_outcome *out, const char *ns)
{
    for (size_t i = 0; i < out->n_refused; i++) {
        if (strcmp(out->refused[i]->ns, ns) == 0)
            return true;
    }
    return false;
}

/* A part has the row's stamp, so it keeps its place among the rows. It does not repeat the links
 * that were refused. */
static void send_part(struct sequel *s, struct oneid_event part, const char *id, oneid_cb cb)
{
    const struct oneid_event *row = oneid_result_event(s->row);
    struct oneid_identity ids[EVENT_IDENTITIES_MAX];
    for (size_t i = 0; i < row->n_ids && i < EVENT_IDENTITIES_MAX; i++) {
        if (!is_refused(oneid_result_outcome(s->row), row->ids[i].ns))
            ids[part.n_ids++] = row->ids[i];
    }
    part.size = sizeof part;
    part.message_id = oneid_str_of(id);
    part.import_id = row->import_id;
    part.is_backfill = row->is_backfill;
    part.spares_erased = row->spares_erased;
    part.is_listed = part.n_tags_add + part.n_tags_remove > 0 ? row->is_listed
                                                              : row->is_listed & EVENT_IS_LIST_ROW;
    part.ids = part.n_ids ? ids : row->ids;
    part.n_ids = part.n_ids ? part.n_ids : row->n_ids;
    part.one_id = row->one_id;
    if (part.n_counters > 0) { /* a balance has its own time, and no cells */
        part.is_listed = 0;
    } else if (part.time.len == 0) {
        part.time = row->time;
        part.ts_ms = row->ts_ms;
        part.order = part.order ? part.order : row->order;
    }
    if (!row->name && part.n_counters == 0) /* the time of a list's export */
        part.sent_us = row->sent_us;
    follow(s, oneid_ingest(s->all->writer(s->ctx), &part, 0), cb);
}

static void go_on(struct sequel *s);

/* --- the elements of sets ---
 *
 * A list without times repeats its "yes" long after the person has unsubscribed. So an element has
 * one message id for all lists. It has no source, because some sources begin their ids anew each
 * day. The shard guards tags itself.
 */

static void on_element(void *ctx, const struct oneid_result *r)
{
    struct sequel *s = ctx;
    if (oneid_result_code(r) == ONEID_ERR_ERASED) { /* a list gave it before the erasure */
        s->all->tags_withheld += s->lacks_element;
        go_on(s);
        return;
    }
    const struct oneid_outcome *out = outcome_of(s, r);
    if (!out)
        return;
    s->all->tags_withheld += out->duplicate && s->lacks_element;
    s->all->ignored += out->duplicate ? 0 : out->ignored;
    s->all->refused += out->duplicate ? 0 : out->n_refused;
    go_on(s);
}

static bool lacks(const struct oneid_str *texts, size_t n, struct oneid_str text)
{
    while (n > 0 && !bytes_equal(bytes_of_str_of(texts[n - 1]), bytes_of_str_of(text)))
        n--;
    return n == 0;
}

static bool has_lost_tag(const struct sequel *s, struct oneid_str tag)
{
    const struct oneid_profile *p = oneid_result_profile(s->profile);
    return lacks(p->tags, p->n_tags, tag);
}

static void give_element(struct sequel *s, const char *set, struct oneid_str element)
{
    const struct oneid_value *has = oneid_profile_value(oneid_result_profile(s->profile), set);
    struct oneid_value v = {.name = set, .type = ONEID_LIST, .list = &element, .n_list = 1};
    char id[MESSAGE_ID_MAX];
    s->lacks_element = !has || lacks(has->list, has->n_list, element);
    (void)snprintf(id, sizeof id, "listed-element-%016" PRIx64,
                   hash64_seed(bytes_of_str_of(element), hash64(bytes_of_str(set))));
    send_part(s, (struct oneid_event){.traits = &v, .n_traits = 1}, id, on_element);
}

static void give_listed(struct sequel *s)
{
    struct listed next;
    s->elements.len -= sizeof next;
    memcpy(&next, s->elements.data + s->elements.len, sizeof next);
    s->elements.len -= next.len;
    struct oneid_str text = {(const char *)s->elements.data + s->elements.len, next.len};
    give_element(s, next.set, text);
}

/* --- a list's yes and no ---
 *
 * A list that says yes, no and yes may repeat its first file, whose rows are then duplicates. So
 * their tags and consents follow under an id of this reading of the file.
 *
 * A row whose id lasts must not speak twice. Its words always follow, under an id of their own
 * text, so that they count again only if they have changed. */

static uint64_t hash_words(const struct oneid_event *e, uint64_t hash)
{
    for (size_t i = 0; i < e->n_tags_add; i++)
        hash = hash64_seed(bytes_of_str_of(e->tags_add[i]), hash + 1);
    for (size_t i = 0; i < e->n_tags_remove; i++)
        hash = hash64_seed(bytes_of_str_of(e->tags_remove[i]), hash);
    for (size_t i = 0; i < e->n_consents; i++) {
        const struct oneid_consent *c = &e->consents[i];
        hash = hash64_seed(bytes_of_str_of(c->at),
                           hash64_seed(bytes_of_str(c->name), hash + c->is_given));
    }
    return hash;
}

static void on_part(void *ctx, const struct oneid_result *r)
{
    if (outcome_of(ctx, r))
        go_on(ctx);
}

static void restate(struct sequel *s)
{
    const struct oneid_event *row = oneid_result_event(s->row);
    struct oneid_event part = {.source = row->source,
                               .tags_add = row->tags_add,
                               .n_tags_add = row->n_tags_add,
                               .tags_remove = row->tags_remove,
                               .n_tags_remove = row->n_tags_remove,
                               .consents = row->consents,
                               .n_consents = row->n_consents};
    char id[MESSAGE_ID_MAX];
    (void)snprintf(id, sizeof id, "csv-words-%016" PRIx64,
                   hash_words(row, hash64_seed(bytes_of_str_of(row->message_id), s->restating)));
    s->restating = 0;
    send_part(s, part, id, on_part);
}

static bool says_yes(const struct oneid_event *row)
{
    for (size_t i = 0; i < row->n_consents; i++) {
        if (row->consents[i].is_given)
            return true;
    }
    return (row->is_listed & EVENT_IS_LISTED) && row->n_tags_add > 0;
}

static void count_withheld(struct sequel *s)
{
    const struct oneid_event *row = oneid_result_event(s->row);
    const struct oneid_profile *p = oneid_result_profile(s->profile);
    s->checks_words = false;
    for (size_t i = 0; (row->is_listed & EVENT_IS_LISTED) && i < row->n_tags_add; i++) {
        s->all->tags_withheld += has_lost_tag(s, row->tags_add[i]);
    }
    for (size_t i = 0; i < row->n_consents; i++)
        s->all->consents_withheld +=
            row->consents[i].is_given && !oneid_profile_has_consent(p, row->consents[i].name);
}

/* --- balances ---
 *
 * A balance is a total, and counters only add. So it has one message id for all files: two rows or
 * two imports of a person cannot both add. The shard keeps a second one, which counts if the import
 * of the first is undone. */

static void on_balance(void *ctx, const struct oneid_result *r)
{
    struct sequel *s = ctx;
    enum oneid_code code = oneid_result_code(r);
    if (!s->tests_balances && (code == ONEID_ERR_ERASED || code == ONEID_ERR_INVALID)) {
        s->tests_balances = true; /* the refusal matters only if the person lacks the counter */
        s->meets_erased = code == ONEID_ERR_ERASED;
        s->balances.len += sizeof(struct oneid_value);
        go_on(s);
        return;
    }
    if (code != ONEID_OK) {
        end(s, r, ONEID_OK);
        return;
    }
    const struct oneid_outcome *out = oneid_result_outcome(r);
    if (out->doubts)
        s->all->on_doubts(s->ctx, out);
    if (out->effect && out->effect->is_withheld)
        s->all->on_withheld(s->ctx, oneid_result_one_id(r), &s->balance);
    else if (out->effect)
        s->all->balances_opened_before += out->duplicate;
    s->all->balances_opened += !out->duplicate;
    s->all->balances_kept += out->duplicate;
    go_on(s);
}

/* False: the person has one. */
static bool open_balance(struct sequel *s)
{
    struct oneid_value balance;
    char id[MESSAGE_ID_MAX];
    s->balances.len -= sizeof balance;
    memcpy(&balance, s->balances.data + s->balances.len, sizeof balance);
    if (s->tests_balances && oneid_profile_value(oneid_result_profile(s->profile), balance.name)) {
        if (s->meets_erased && balance.integer != 0)
            s->all->on_withheld(s->ctx, oneid_result_one_id(s->row), &balance);
        return false;
    }
    s->balance = balance;
    (void)snprintf(id, sizeof id, OPENING_ID_PREFIX "%s", balance.name);
    struct oneid_event part = {.source = oneid_result_event(s->row)->source,
                               .counters = &balance,
                               .n_counters = 1,
                               .is_opening = !s->tests_balances,
                               .want_effect = true};
    if (s->as_of[0]) {
        part.time = oneid_str_of(s->as_of);
    } else { /* a database's change has the balance of its moment */
        part.time = oneid_result_event(s->row)->time;
        part.ts_ms = oneid_result_event(s->row)->ts_ms;
        part.order = oneid_result_event(s->row)->order;
    }
    if (s->balances.len / sizeof balance < s->n_expiring)
        part.last_day = oneid_str_of(s->last_day);
    send_part(s, part, id, on_balance);
    return true;
}

/* --- the sum of an order's refunds ---
 *
 * It is one refund, which the sum of a later file replaces. So points follow it, too. */

/* Appends the values of a refunded line, and counts them. A part of its money leaves its pieces. */
static size_t put_returned(struct buf *values, const struct oneid_line *line, decimal_t returned)
{
    size_t start = values->len;
    bool is_named = false, has_number = false;
    for (size_t i = 0; i < line->n_fields; i++) {
        struct oneid_value v = line->fields[i];
        if (v.type != ONEID_TEXT && returned != CSV_WHOLE_LINE) {
            if (strcmp(v.name, "amount") != 0)
                continue;
            v.type = ONEID_REAL;
            v.real = (double)returned / DECIMAL_ONE;
        }
        is_named |= v.type == ONEID_TEXT;
        has_number |= v.type != ONEID_TEXT;
        buf_put(values, &v, sizeof v);
    }
    if (!is_named ||
        !(has_number || returned == CSV_WHOLE_LINE)) /* it would match none, or take all */
        values->len = start;
    return (values->len - start) / sizeof *line->fields;
}

/* The lines point into `values`. */
static void list_returned(const struct sequel *s, struct buf *lines, struct buf *values)
{
    const struct oneid_event *row = oneid_result_event(s->row);
    const decimal_t *returned = (const void *)s->returned.data;
    for (size_t k = 0; k < row->n_lines && k < s->returned.len / sizeof *returned; k++) {
        struct oneid_line line = {
            .n_fields = returned[k] ? put_returned(values, &row->lines[k], returned[k]) : 0};
        buf_put(lines, &line, line.n_fields ? sizeof line : 0);
    }
    struct oneid_line *all = (void *)lines->data;
    const struct oneid_value *next = (const void *)values->data;
    for (size_t k = 0; k < lines->len / sizeof *all; k++) {
        all[k].fields = next;
        next += all[k].n_fields;
    }
}

static void send_refund(struct sequel *s)
{
    const struct oneid_event *row = oneid_result_event(s->row);
    const char *const repeated[] = {s->key,       s->scopes[0], s->scopes[1],
                                    s->scopes[2], "updated",    s->has_seq ? "seq" : NULL,
                                    "currency"};
    struct oneid_value fields[2 + sizeof repeated / sizeof *repeated] = {
        s->refunded, {.name = "refund", .type = ONEID_TEXT, .text = oneid_str_of("total")}};
    struct oneid_event part = {.source = row->source,
                               .name = row->name,
                               .fields = fields,
                               .n_fields = 2,
                               .time = oneid_str_of(s->refunded_at),
                               .sent_us = s->sent_us,
                               .want_effect = row->want_effect};
    for (size_t i = 0; i < sizeof repeated / sizeof *repeated; i++) {
        const struct oneid_value *v =
            repeated[i] ? oneid_find_value(row->fields, row->n_fields, repeated[i]) : NULL;
        if (v)
            fields[part.n_fields++] = *v;
    }
    struct buf lines = {0}, values = {0};
    list_returned(s, &lines, &values);
    part.lines = (const void *)lines.data;
    part.n_lines = lines.len / sizeof *part.lines;
    s->refunded.name = NULL;
    send_part(s, part, "", on_part);
    buf_free(&lines);
    buf_free(&values);
}

/* --- the steps --- */

static void on_profile(void *ctx, const struct oneid_result *r)
{
    struct sequel *s = ctx;
    if (oneid_result_code(r) != ONEID_OK) {
        end(s, r, ONEID_OK);
        return;
    }
    s->profile = oneid_result_copy(r);
    if (oneid_result_profile(s->profile))
        go_on(s);
    else
        end(s, NULL, ONEID_ERR_NOMEM);
}

static void follow_with_values(struct sequel *s);

static void go_on(struct sequel *s)
{
    if (s->owes_values) {
        follow_with_values(s);
        return;
    }
    if (s->refunded.name) {
        send_refund(s);
        return;
    }
    if (s->restating) {
        restate(s);
        return;
    }
    if (!s->profile &&
        (s->checks_words || s->elements.len > 0 || (s->tests_balances && s->balances.len > 0))) {
        follow(s, oneid_get(client_route(s->all->client, 0), NULL, oneid_result_one_id(s->row), 0),
               on_profile);
        return;
    }
    if (s->checks_words)
        count_withheld(s);
    for (; s->balances.len > 0; s->all->balances_kept++) {
        if (open_balance(s))
            return;
    }
    if (s->elements.len > 0)
        give_listed(s);
    else
        end(s, NULL, ONEID_OK);
}

/* --- a corrected mapping ---
 *
 * A row that has counted is a duplicate under every mapping. So its traits and tags follow under an
 * id of the mapping. Without a time they also do after the first import: the same file again would
 * otherwise undo what has happened since.
 *
 * With a time, they would tie with those of the earlier mappings. So whenever the row or its
 * mapping is new, they follow under the row's first unused rank, which is their place within the
 * millisecond. */

static bool has_values(const struct oneid_event *row)
{
    return row && row->n_traits + row->n_tags_add + row->n_tags_remove > 0;
}

static void send_values(struct sequel *s, const char *id, uint32_t order, oneid_cb cb)
{
    const struct oneid_event *row = oneid_result_event(s->row);
    struct oneid_event part = {.source = row->source,
                               .order = order,
                               .traits = row->traits,
                               .n_traits = row->n_traits,
                               .tags_add = row->tags_add,
                               .n_tags_add = row->n_tags_add,
                               .tags_remove = row->tags_remove,
                               .n_tags_remove = row->n_tags_remove,
                               .want_effect = row->want_effect};
    send_part(s, part, id, cb);
}

static void try_next_rank(struct sequel *s);

static void on_rank(void *ctx, const struct oneid_result *r)
{
    struct sequel *s = ctx;
    const struct oneid_outcome *out = outcome_of(s, r);
    if (out)
        (out->duplicate && s->rank < MOMENTS_A_MS ? try_next_rank : go_on)(s);
}

static void try_next_rank(struct sequel *s)
{
    char id[MESSAGE_ID_MAX];
    (void)snprintf(id, sizeof id, "csv-rank-%016" PRIx64 "-%" PRIu32, s->row_name, ++s->rank);
    send_values(s, id, s->rank, on_rank);
}

static void on_values(void *ctx, const struct oneid_result *r)
{
    struct sequel *s = ctx;
    const struct oneid_outcome *out = outcome_of(s, r);
    if (out)
        (s->row_name && !out->duplicate ? try_next_rank : go_on)(s);
}

static void send_under_mapping(struct sequel *s)
{
    char id[MESSAGE_ID_MAX];
    (void)snprintf(
        id, sizeof id, "csv-values-%016" PRIx64,
        hash64_seed(bytes_of_str_of(oneid_result_event(s->row)->message_id), s->mapping));
    send_values(s, id, 0, on_values);
}

static void follow_with_values(struct sequel *s)
{
    s->owes_values = false;
    (s->row_name && !oneid_result_outcome(s->row)->duplicate ? try_next_rank
                                                             : send_under_mapping)(s);
}

void sequel_run(struct sequel *s, const struct oneid_result *r)
{
    bool is_duplicate = oneid_result_outcome(r)->duplicate;
    bool is_ranked = s->row_name && !is_duplicate;
    s->owes_values = (is_ranked || s->mapping) && has_values(oneid_result_event(r));
    s->all->counted += s->counts && is_duplicate;
    s->all->added += s->adds && !is_duplicate;
    s->restating = is_duplicate || s->mapping ? s->restating : 0;
    s->checks_words = s->has_words && oneid_result_event(r) && says_yes(oneid_result_event(r));
    if (!s->owes_values && !s->refunded.name && !s->restating && !s->checks_words &&
        s->balances.len + s->elements.len == 0) {
        end(s, NULL, ONEID_OK);
        return;
    }
    s->rank = 1; /* that of the row itself */
    s->row = oneid_result_copy(r);
    if (!oneid_result_event(s->row))
        end(s, NULL, ONEID_ERR_NOMEM);
    else
        go_on(s);
}
