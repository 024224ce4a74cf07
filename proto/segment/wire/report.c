#include <segment_wire/report.h>

#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>

enum { TEXT_MARKS = 8, CELL_NUMBERS = 3, SEARCH_NUMBERS = 4, BUCKET_NUMBERS = 1 + CELL_NUMBERS };

static const wide_t HIGH_UNIT = (wide_t)1 << 64;

static enum error_code too_large(struct error *err)
{
    return error_set(err, ERR_TOO_LARGE,
                     "the report is too large; narrow the segment, or ask for fewer groups");
}

static enum error_code malformed(struct error *err)
{
    return error_set(err, ERR_MALFORMED, "a message does not fit its report");
}

static void *array_of(struct arena *arena, size_t n, size_t size)
{
    return arena_alloc(arena, (n + 1) * size);
}

static enum error_code pack(const ProtobufCMessage *m, struct arena *arena, struct bytes *out,
                            struct error *err)
{
    size_t size = protobuf_c_message_get_packed_size(m);
    uint8_t *data = size <= REPORT_BYTES_MAX ? arena_alloc(arena, size + 1) : NULL;
    if (!data)
        return too_large(err);
    *out = bytes_of(data, protobuf_c_message_pack(m, data));
    return ERR_OK;
}

/* --- groups --- */

static bool put_groups(const struct report *r, const struct report_label *labels, size_t n,
                       struct arena *arena, Oneid__V1__ReportGroups *out)
{
    *out = (Oneid__V1__ReportGroups){GENERATED(report_groups),
                                     .n_marks = n,
                                     .marks = array_of(arena, n, sizeof *out->marks),
                                     .n_numbers = n * r->n_keys,
                                     .numbers = array_of(arena, n * r->n_keys, sizeof(int64_t)),
                                     .texts = array_of(arena, n * r->n_keys, sizeof *out->texts)};
    if (!out->marks || !out->numbers || !out->texts)
        return false;
    for (size_t i = 0; i < n; i++) {
        out->marks[i] = 0;
        for (size_t k = 0; k < r->n_keys; k++) {
            const struct report_label *l = &labels[i * r->n_keys + k];
            out->marks[i] |= (uint32_t)l->is_absent << k;
            out->numbers[i * r->n_keys + k] = l->number;
            if (l->text.len == 0)
                continue;
            out->marks[i] |= 1U << (TEXT_MARKS + k);
            out->texts[out->n_texts++] = binary_of_bytes(l->text);
        }
    }
    return true;
}

static enum error_code take_groups(const struct report *r, const Oneid__V1__ReportGroups *m,
                                   struct arena *arena, struct report_label **out, size_t *n_out,
                                   struct error *err)
{
    if (!m || m->n_numbers != m->n_marks * r->n_keys)
        return malformed(err);
    *n_out = m->n_marks;
    struct report_label *l = *out = array_of(arena, m->n_numbers, sizeof *l);
    if (!l)
        return too_large(err);
    size_t n_texts = 0;
    for (size_t i = 0; i < m->n_marks; i++) {
        for (size_t k = 0; k < r->n_keys; k++, l++) {
            const struct report_key *key = &r->keys[k];
            bool is_text = m->marks[i] >> (TEXT_MARKS + k) & 1;
            *l = (struct report_label){.is_absent = m->marks[i] >> k & 1,
                                       .number = m->numbers[i * r->n_keys + k]};
            if ((is_text && n_texts == m->n_texts) ||
                (key->n_bounds && (uint64_t)l->number > key->n_bounds))
                return malformed(err);
            if (is_text)
                l->text = bytes_of_binary(m->texts[n_texts++]);
        }
    }
    return ERR_OK;
}

/* --- rounds --- */

enum error_code report_round_pack(const struct report *r, const struct report_round *round,
                                  struct arena *arena, struct bytes *out, struct error *err)
{
    Oneid__V1__ReportGroups groups;
    int64_t *numbers = array_of(arena, round->n_searches, SEARCH_NUMBERS * sizeof *numbers);
    if (!numbers || !put_groups(r, round->labels, round->n_groups, arena, &groups))
        return too_large(err);
    for (size_t i = 0; i < round->n_searches; i++) {
        const struct report_search *s = &round->searches[i];
        const int64_t row[SEARCH_NUMBERS] = {s->group, s->total, s->least, s->most};
        memcpy(&numbers[i * SEARCH_NUMBERS], row, sizeof row);
    }
    Oneid__V1__ReportRound m = {GENERATED(report_round),
                                .by = binary_of_bytes(round->by),
                                .measures = binary_of_bytes(round->measures),
                                .of = binary_of_bytes(round->events.of),
                                .during = binary_of_bytes(round->events.during),
                                .where = binary_of_bytes(round->events.where),
                                .walk_ins = round->events.has_walk_ins,
                                .wants_totals = round->wants_totals,
                                .groups = &groups,
                                .n_searches = round->n_searches * SEARCH_NUMBERS,
                                .searches = numbers,
                                .is_narrow = round->is_narrow,
                                .n_next = round->n_next,
                                .deciding = round->deciding,
                                .buckets = round->buckets};
    return pack(&m.base, arena, out, err);
}

static enum error_code take_searches(const struct report *r, const Oneid__V1__ReportRound *m,
                                     struct arena *arena, struct report_round *out,
                                     struct error *err)
{
    out->n_searches = m->n_searches / SEARCH_NUMBERS;
    if (out->n_searches > REPORT_SEARCHES_MAX ||
        (out->n_searches > 0 &&
         (m->buckets < REPORT_BUCKETS_MIN || m->buckets > report_buckets_for(out->n_searches))))
        return malformed(err);
    out->searches = array_of(arena, out->n_searches, sizeof *out->searches);
    if (!out->searches)
        return too_large(err);
    for (size_t i = 0; i < out->n_searches; i++) {
        const int64_t *row = &m->searches[i * SEARCH_NUMBERS];
        if ((uint64_t)row[0] >= out->n_groups || (i > 0 && row[0] < out->searches[i - 1].group) ||
            (uint64_t)row[1] >= r->n_totals || r->totals[row[1]].fold != TOTAL_PERCENTILE ||
            row[2] > row[3])
            return malformed(err);
        out->searches[i] =
            (struct report_search){(uint32_t)row[0], (uint32_t)row[1], row[2], row[3]};
    }
    return ERR_OK;
}

static bool may_be_narrow(const struct report *r, const struct report_round *round)
{
    return report_is_by_field(r) && round->n_next <= REPORT_GROUPS_MAX &&
           round->deciding < r->n_totals && r->totals[round->deciding].fold == TOTAL_SUM;
}

enum error_code report_round_unpack(struct bytes in, const struct expr_scope *scope,
                                    struct arena *arena, struct report *r, struct report_round *out,
                                    struct error *err)
{
    const Oneid__V1__ReportRound *m =
        generated_unpack(&oneid__v1__report_round__descriptor, in, arena, err);
    if (!m)
        return err->code;
    *out = (struct report_round){.by = bytes_of_binary(m->by),
                                 .measures = bytes_of_binary(m->measures),
                                 .events = {bytes_of_binary(m->of), bytes_of_binary(m->during),
                                            bytes_of_binary(m->where), m->walk_ins},
                                 .wants_totals = m->wants_totals,
                                 .is_narrow = m->is_narrow,
                                 .n_next = m->n_next,
                                 .deciding = m->deciding,
                                 .buckets = m->buckets};
    enum error_code rc =
        report_parse_of(&out->events, out->by, out->measures, scope, arena, r, err);
    if (rc == ERR_OK && out->is_narrow && !may_be_narrow(r, out))
        return malformed(err);
    if (rc == ERR_OK)
        rc = take_groups(r, m->groups, arena, &out->labels, &out->n_groups, err);
    return rc == ERR_OK ? take_searches(r, m, arena, out, err) : rc;
}

/* --- shares --- */

static void put_cell(enum report_fold fold, const struct report_cell *c, int64_t *out)
{
    out[0] = (int64_t)c->members;
    out[1] = report_has_range(fold) ? c->least : (int64_t)c->sum;
    out[2] = report_has_range(fold) ? c->most : (int64_t)((c->sum - out[1]) / HIGH_UNIT);
}

static struct report_cell cell_of(enum report_fold fold, const int64_t *in)
{
    struct report_cell c = {.members = (uint64_t)in[0], .least = in[1], .most = in[2]};
    if (!report_has_range(fold))
        (void)__builtin_add_overflow(in[2] * HIGH_UNIT, in[1], &c.sum);
    return c;
}

static bool put_next(const struct report_share *share, struct arena *arena,
                     Oneid__V1__ReportShare *m)
{
    m->n_next = share->n_next;
    m->next = array_of(arena, m->n_next, sizeof *m->next);
    m->n_bound = CELL_NUMBERS;
    m->bound = array_of(arena, m->n_bound, sizeof *m->bound);
    if (!m->next || !m->bound)
        return false;
    for (size_t i = 0; i < share->n_next; i++)
        m->next[i] = binary_of_bytes(share->next[i].text);
    put_cell(TOTAL_SUM, &(struct report_cell){.sum = share->bound}, m->bound);
    return true;
}

static enum error_code take_next(const struct report_round *round, const Oneid__V1__ReportShare *m,
                                 struct arena *arena, struct report_share *out, struct error *err)
{
    out->n_next = m->n_next;
    if (m->n_next == 0)
        return ERR_OK;
    if (m->n_next > round->n_next || m->n_bound != CELL_NUMBERS)
        return malformed(err);
    if (!(out->next = array_of(arena, m->n_next, sizeof *out->next)))
        return too_large(err);
    for (size_t i = 0; i < m->n_next; i++)
        out->next[i] = (struct report_label){.text = bytes_of_binary(m->next[i])};
    out->bound = cell_of(TOTAL_SUM, m->bound).sum;
    return ERR_OK;
}

enum error_code report_share_pack(const struct report *r, const struct report_share *share,
                                  struct arena *arena, struct bytes *out, struct error *err)
{
    Oneid__V1__ReportGroups groups;
    size_t n_cells = share->n_groups * r->n_totals;
    Oneid__V1__ReportShare m = {
        GENERATED(report_share),
        .groups = &groups,
        .repeats = share->repeats,
        .members = share->members,
        .n_rowless = share->n_rowless,
        .rowless = share->rowless,
        .n_totals = n_cells * CELL_NUMBERS,
        .totals = array_of(arena, n_cells, CELL_NUMBERS * sizeof(int64_t)),
        .n_buckets = share->n_buckets * BUCKET_NUMBERS,
        .buckets = array_of(arena, share->n_buckets, BUCKET_NUMBERS * sizeof(int64_t))};
    if (!m.totals || !m.buckets || !put_groups(r, share->labels, share->n_groups, arena, &groups) ||
        (share->n_next > 0 && !put_next(share, arena, &m)))
        return too_large(err);
    for (size_t i = 0; i < n_cells; i++)
        put_cell(r->totals[i % r->n_totals].fold, &share->totals[i], &m.totals[i * CELL_NUMBERS]);
    for (size_t i = 0; i < share->n_buckets; i++) {
        m.buckets[i * BUCKET_NUMBERS] = share->buckets[i].number;
        put_cell(TOTAL_PERCENTILE, &share->buckets[i].cell, &m.buckets[i * BUCKET_NUMBERS + 1]);
    }
    return pack(&m.base, arena, out, err);
}

static bool take_buckets(const struct report_round *round, const int64_t *numbers,
                         struct report_share *out)
{
    for (size_t i = 0; i < out->n_buckets; i++, numbers += BUCKET_NUMBERS) {
        if ((uint64_t)numbers[0] >= round->n_searches * round->buckets)
            return false;
        const struct report_search *s = &round->searches[numbers[0] / round->buckets];
        struct report_cell c = cell_of(TOTAL_PERCENTILE, &numbers[1]);
        if (c.least < s->least || c.least > c.most || c.most > s->most)
            return false;
        out->buckets[i] = (struct report_bucket){(uint32_t)numbers[0], c};
    }
    return true;
}

enum error_code report_share_unpack(const struct report *r, const struct report_round *round,
                                    struct bytes in, struct arena *arena, struct report_share *out,
                                    struct error *err)
{
    const Oneid__V1__ReportShare *m =
        generated_unpack(&oneid__v1__report_share__descriptor, in, arena, err);
    if (!m)
        return err->code;
    enum error_code rc = take_groups(r, m->groups, arena, &out->labels, &out->n_groups, err);
    if (rc == ERR_OK)
        rc = take_next(round, m, arena, out, err);
    if (rc != ERR_OK)
        return rc;
    size_t n_cells = out->n_groups * r->n_totals;
    if (m->n_totals != n_cells * CELL_NUMBERS || (n_cells > 0 && !round->wants_totals))
        return malformed(err);
    out->n_buckets = m->n_buckets / BUCKET_NUMBERS;
    out->totals = array_of(arena, n_cells, sizeof *out->totals);
    out->buckets = array_of(arena, out->n_buckets, sizeof *out->buckets);
    if (!out->totals || !out->buckets)
        return too_large(err);
    uint64_t members = 0;
    for (size_t i = 0; i < n_cells; i++)
        out->totals[i] = cell_of(r->totals[i % r->n_totals].fold, &m->totals[i * CELL_NUMBERS]);
    for (size_t i = 0; i < n_cells; i += r->n_totals)
        members += out->totals[i].members;
    out->repeats = m->repeats;
    out->members = m->members;
    out->rowless = m->rowless;
    out->n_rowless = m->n_rowless;
    return m->repeats <= members && take_buckets(round, m->buckets, out) ? ERR_OK : malformed(err);
}
