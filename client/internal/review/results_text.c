/* Results as lines of text. It reads their JSON, because final figures are stored only as that. */
#include <review/results.h>

#include <jansson.h>
#include <math.h>
#include <stdarg.h>

__attribute__((format(printf, 2, 3))) static void put(struct buf *out, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    buf_put(out, text, strlen(text));
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

/* Writes `before`, and the number with at most so many decimals. A whole number gets none. */
static void put_number(struct buf *out, const char *before, const json_t *object, const char *key,
                       int decimals)
{
    const json_t *v = json_object_get(object, key);
    const double unit = pow(10, decimals), n = round(json_number_value(v) * unit) / unit;
    if (json_is_number(v))
        put(out, "%s%.*f", before, n == round(n) ? 0 : decimals, n == 0 ? 0 : n);
    else
        put(out, "%snone", before);
}

static void put_estimate(struct buf *out, const char *before, const json_t *x, int decimals)
{
    const char *verdict = text_of(x, "verdict");
    put_number(out, before, x, "value", decimals);
    if (json_is_number(json_object_get(x, "low"))) {
        put_number(out, " (", x, "low", decimals);
        put_number(out, " to ", x, "high", decimals);
        put(out, "), %s", verdict);
    } else {
        put(out, ", too %s for a verdict", strcmp(verdict, "too_early") ? "few buyers" : "early");
    }
}

static void put_totals(struct buf *out, const json_t *all)
{
    put_number(out, "entered ", all, "entered", 0);
    put_number(out, " (control ", all, "control", 0);
    put_number(out, "), sent ", all, "sent", 0);
    if (json_object_get(all, "unknown"))
        put_number(out, ", of them unknown ", all, "unknown", 0);
    if (json_object_get(all, "delivered"))
        put_number(out, ", delivered ", all, "delivered", 0);
    if (json_number_value(json_object_get(all, "failed")) > 0)
        put_number(out, ", failed ", all, "failed", 0);
    put_number(out, ", bought ", all, "bought", 0);
    put_number(out, ", coupons used ", all, "coupons_used", 0);
    put_number(out, "\nsales ", all, "sales", 2);
    put_number(out, ", after ", all, "coupon_amount", 2);
    put_number(out, " of coupons; messages cost ", all, "cost", 2);
    if (json_object_get(all, "extra_sales"))
        put_estimate(out, "\nextra sales ", json_object_get(all, "extra_sales"), 0);
    put(out, "\n");
}

static void put_fork(struct buf *out, const json_t *fork)
{
    const json_t *all = json_object_get(fork, "variants");
    const size_t n = json_array_size(all);
    put(out, "%s:", text_of(fork, "step"));
    for (size_t i = 0; i < n; i++) {
        put(out, "%s %s", i ? "," : "", text_of(json_array_get(all, i), "name"));
        put_number(out, " ", json_array_get(all, i), "mean", 2);
    }
    put(out, " a person");
    for (size_t i = 1; i < n; i++) {
        if (n == 2)
            put(out, "; difference");
        else
            put(out, "; %s - %s", text_of(json_array_get(all, 0), "name"),
                text_of(json_array_get(all, i), "name"));
        put_estimate(out, " ", json_object_get(json_array_get(all, i), "difference"), 2);
    }
    put(out, "\n");
}

void results_format(const struct results *r, struct buf *out)
{
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    results_emit(&e, r);
    json_t *all = json_loadb((const char *)text.data, text.len, 0, NULL);
    const json_t *forks = json_object_get(all, "variants"), *notes = json_object_get(all, "notes");
    put_totals(out, all);
    for (size_t i = 0; i < json_array_size(forks); i++)
        put_fork(out, json_array_get(forks, i));
    if (json_is_true(json_object_get(all, "so_far")))
        put(out, "so far: the %.0f days after some entries are not over\n",
            json_number_value(json_object_get(all, "days")));
    if (json_is_true(json_object_get(all, "trial")))
        put(out, "trial: messages went to a channel that sends nothing\n");
    for (size_t i = 0; i < json_array_size(notes); i++)
        put(out, "note: %s\n", json_string_value(json_array_get(notes, i)));
    json_decref(all);
    buf_free(&text);
}
