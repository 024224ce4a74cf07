/* The sections `currency` and `rates`. */
#include "config_internal.h"

#include <base/coded.h>

#include <string.h>

enum { RATES_MAX = 256 };
#define RATE_MAX (INT64_C(1000000) * DECIMAL_ONE)

static const char *read_code(struct config_node n)
{
    char shown[CONFIG_SHOW_MAX];
    const char *code = config_text(n, NAME_MAX_LEN);
    if (strlen(code) != CURRENCY_LEN || strspn(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != CURRENCY_LEN)
        config_fail(n,
                    CODED_AROUND(schema_currency_form, (1),
                                 "expected a currency in three capitals, such as CNY; found %s"),
                    config_show(n, shown));
    return code;
}

void config_read_currency(struct config_node n, struct cluster_config *c)
{
    if (!config_exists(n))
        return;
    c->schema.currency = read_code(n);
    c->schema.has_records = true;
}

decimal_t config_read_rate(struct config_node n)
{
    char shown[CONFIG_SHOW_MAX];
    struct bytes text;
    bool is_plain;
    decimal_t rate;
    if (config_scalar(n, &text, &is_plain) && decimal_parse(text, &rate) && rate > 0 &&
        rate <= RATE_MAX)
        return rate;
    config_fail(
        n,
        CODED_AROUND(schema_rate_range, (1), "expected a rate from 0.000001 to 1000000, found %s"),
        config_show(n, shown));
    return DECIMAL_ONE;
}

void config_read_rates(struct config_node n, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    if (!config_free_map(n, "currency", 0, RATES_MAX))
        return;
    if (!s->currency) {
        config_fail(
            n, CODED(schema_rates_need_currency, "expected 'currency' too: rates convert to it"));
        return;
    }
    s->rates = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *s->rates);
    for (size_t i = 0; s->rates && i < config_count(n); i++) {
        struct schema_rate r = {read_code(config_pair_key(n, i)),
                                config_read_rate(config_pair_value(n, i))};
        if (strcmp(r.currency, s->currency) == 0)
            config_fail(config_pair_key(n, i),
                        CODED(schema_own_currency_rate,
                              "expected no rate for %s, the schema's own currency"),
                        r.currency);
        s->rates[s->n_rates++] = r;
    }
}
