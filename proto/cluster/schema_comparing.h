/* Shared by the files that compare two schemas. */
#ifndef CLUSTER_SCHEMA_COMPARING_H
#define CLUSTER_SCHEMA_COMPARING_H

#include <cluster/schema_change.h>

#include <stdarg.h>
#include <stdio.h>

enum { TEXT_MAX = 512 };

struct comparing {
    schema_change_cb cb;
    void *ctx;
};

__attribute__((format(printf, 3, 4))) static inline void
say(const struct comparing *c, enum schema_effect effect, const char *fmt, ...)
{
    char text[TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    c->cb(c->ctx, &(struct schema_change){.effect = effect, .text = text});
}

static inline bool is_same_list(const struct bytes *a, size_t n_a, const struct bytes *b,
                                size_t n_b)
{
    bool same = n_a == n_b;
    for (size_t i = 0; i < n_a && same; i++)
        same = bytes_equal(a[i], b[i]);
    return same;
}

void schema_compare_pending_from(const struct comparing *c, const struct schema_trait *was,
                                 const struct schema_trait *now);
void schema_compare_inherit(const struct comparing *c, const char *event, const struct inherit *was,
                            const struct inherit *now);
void schema_compare_rated(const struct comparing *c, const struct schema_event *was,
                          const struct schema_event *now);
void schema_compare_coupon(const struct comparing *c, const struct schema_trait *was,
                           const struct schema_trait *now);
void schema_compare_levels(const struct comparing *c, const struct schema *was,
                           const struct schema *now);
void schema_compare_tables(const struct comparing *c, const struct schema *was,
                           const struct schema *now);
void schema_compare_earning(const struct comparing *c, const struct schema_event *was,
                            const struct schema_event *now);

#endif
