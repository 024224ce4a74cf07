#include <segment/report_cells.h>

#include <base/hash.h>

enum { ROUND_BUCKETS = 1 << 17 }; /* unless REPORT_BUCKETS_MIN needs more */

int report_labels_compare(const struct report_label *a, const struct report_label *b, size_t n)
{
    for (size_t k = 0; k < n; k++) {
        if (a[k].is_absent != b[k].is_absent)
            return a[k].is_absent ? 1 : -1;
        if (a[k].number != b[k].number)
            return a[k].number < b[k].number ? -1 : 1;
        int order = bytes_compare(a[k].text, b[k].text);
        if (order)
            return order;
    }
    return 0;
}

uint64_t report_labels_hash(const struct report_label *labels, size_t n)
{
    uint64_t hash = 0;
    for (size_t k = 0; k < n; k++) {
        hash = hash_u64(hash + (uint64_t)labels[k].number) + labels[k].is_absent;
        hash = labels[k].text.len ? hash64_seed(labels[k].text, hash) : hash_u64(hash);
    }
    return hash;
}

void report_cell_merge(enum report_fold fold, struct report_cell *to,
                       const struct report_cell *from)
{
    to->members += from->members;
    if (fold == TOTAL_SUM) {
        (void)__builtin_add_overflow(to->sum, from->sum, &to->sum); /* only in a forged share */
    } else if (report_has_range(fold)) {
        to->least = from->least < to->least ? from->least : to->least;
        to->most = from->most > to->most ? from->most : to->most;
    }
}

bool report_is_by_field(const struct report *r)
{
    return r->of && r->n_keys == 1 && r->keys->measure->kind == MEASURE_OF_EVENT &&
           r->keys->measure->events.field;
}

size_t report_groups_max(const struct report *r)
{
    size_t most = REPORT_CELLS_MAX / (r->n_keys + r->n_totals);
    return most < REPORT_GROUPS_MAX ? most : REPORT_GROUPS_MAX;
}

enum error_code report_refuse_memory(struct error *err)
{
    return error_set(err, ERR_TOO_LARGE,
                     CODED(report_too_large,
                           "the report needs too much memory; ask for fewer groups or measures"));
}

enum error_code report_refuse_groups(const struct report *r, struct error *err)
{
    return error_set(
        err, ERR_TOO_LARGE, CODED_AROUND(too_many_groups, (2), "by: more than %zu groups; %s"),
        report_groups_max(r),
        r->of ? CODED(narrow_events, "narrow --during or --where, or use fewer or coarser keys")
              : CODED(narrow_segment, "narrow the segment, or group by ranges(...)"));
}

void report_find_alike(const struct report *r, uint8_t out[REPORT_TOTALS_MAX])
{
    struct buf texts[REPORT_TOTALS_MAX] = {0};
    for (size_t t = 0; t < r->n_totals; t++) {
        if (r->totals[t].measure)
            measure_format(r->totals[t].measure, &texts[t]);
        out[t] = 0;
        while (!bytes_equal(buf_bytes(&texts[out[t]]), buf_bytes(&texts[t])))
            out[t]++;
    }
    for (size_t t = 0; t < r->n_totals; t++)
        buf_free(&texts[t]);
}

uint32_t report_buckets_for(size_t n_searches)
{
    uint32_t n = REPORT_BUCKETS_MAX;
    while (n > REPORT_BUCKETS_MIN && n * n_searches > ROUND_BUCKETS)
        n /= 2;
    return n;
}
