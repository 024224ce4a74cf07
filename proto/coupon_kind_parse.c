/* Reads the definition of a kind of coupon. JSON is read as YAML. */
#include <proto/coupon_kind.h>

#include <base/coded.h>
#include <cluster/config_node.h>
#include <cluster/coupon.h>
#include <cluster/schema.h>

#include <stdlib.h>

enum { TITLE_MAX = 200, TEXT_MAX = 4000, CONDITION_MAX = 2000, EACH_MAX = 1000, FIELDS_MAX = 8 };
enum { MONEY_MAX = 1000000000 };

#define MAP(n, keys) config_map(n, keys, sizeof(keys) / sizeof *(keys))

static const struct config_key KIND_KEYS[] = {
    {"title", true}, {"text", false},      {"off", false},         {"percent", false},
    {"gift", false}, {"min_spend", false}, {"products", false},    {"shops", false},
    {"valid", true}, {"claim", false},     {"shop_columns", false}};
static const struct config_key VALID_KEYS[] = {{"days", false}, {"from", false}, {"until", false}};
static const struct config_key CLAIM_KEYS[] = {{"points", false}, {"counter", false},
                                               {"stock", false},  {"each", false},
                                               {"until", false},  {"if", false}};

/* protobuf-c does not write to the texts of a message that it packs. */
static char *own(const char *text)
{
    return (char *)(uintptr_t)text;
}

/* 0 if it is absent. */
static decimal_t read_number(struct config_node n, int most)
{
    char shown[CONFIG_SHOW_MAX];
    struct bytes text;
    bool is_plain;
    decimal_t v;
    if (!config_exists(n))
        return 0;
    if (config_scalar(n, &text, &is_plain) && decimal_parse(text, &v) && v > 0 &&
        v <= (decimal_t)most * DECIMAL_ONE)
        return v;
    config_fail(
        n,
        CODED_AROUND(coupon_kind_number, (2), "expected a number above 0 and up to %d, found %s"),
        most, config_show(n, shown));
    return 0;
}

/* 0 if it is absent. */
static int32_t read_day(struct config_node n)
{
    char shown[CONFIG_SHOW_MAX];
    const char *text = config_text(n, NAME_MAX_LEN);
    int32_t day = 0;
    if (config_exists(n) &&
        (strlen(text) != strlen("YYYY-MM-DD") || clock_parse_date(text, &day) != 0 || day <= 0))
        config_fail(n, CODED_AROUND(earn_date_form, (1), "expected a date YYYY-MM-DD, found %s"),
                    config_show(n, shown));
    return day;
}

/* Members and menus show it. Empty if it is absent. */
static char *read_title(struct config_node n)
{
    const char *text = config_text(n, TITLE_MAX);
    if (*text && schema_trimmed(bytes_of_str(text)).len == 0)
        config_fail(n, CODED(coupon_kind_blank, "expected words, found only spaces"));
    return own(text);
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Sorts the list, and drops repeated values. */
static char **read_values(struct config_node list, size_t *n_out)
{
    size_t n = config_list(list, "value", 1, COUPON_KIND_BYTES_MAX) ? config_count(list) : 0;
    char **values = n > 0 ? config_doc_alloc(list.doc, n, sizeof *values) : NULL;
    if (!values)
        return NULL;
    for (size_t i = 0; i < n; i++)
        values[i] = own(config_text(config_item(list, i), STRING_VALUE_MAX));
    qsort(values, n, sizeof *values, compare_texts);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || strcmp(values[i], values[*n_out - 1]) != 0)
            values[(*n_out)++] = values[i];
    }
    return values;
}

/* A name, or two with a dot between them. */
static bool is_path(const char *text)
{
    const char *dot = strchr(text, '.');
    return coupon_kind_is_name(bytes_of(text, dot ? (size_t)(dot - text) : strlen(text))) &&
           (!dot || coupon_kind_is_name(bytes_of_str(dot + 1)));
}

static const char *read_path(struct config_node n)
{
    const char *text = config_text(n, 2 * NAME_MAX_LEN + 1);
    return is_path(text) ? text : config_name(n);
}

static Oneid__V1__CouponProducts **read_tests(struct config_node n, size_t *n_out)
{
    if (!config_free_map(n, "field", 1, FIELDS_MAX))
        return NULL;
    Oneid__V1__CouponProducts *all = config_doc_alloc(n.doc, config_count(n), sizeof *all);
    Oneid__V1__CouponProducts **list = config_doc_alloc(n.doc, config_count(n), sizeof *list);
    for (size_t i = 0; all && list && i < config_count(n); i++) {
        all[i] = (Oneid__V1__CouponProducts){GENERATED(coupon_products),
                                             .field = own(read_path(config_pair_key(n, i)))};
        all[i].values = read_values(config_pair_value(n, i), &all[i].n_values);
        list[(*n_out)++] = &all[i];
    }
    return list;
}

/* A mapping under `shops` means `shop_columns`. Answers use that key, so that each has one type. */
static void read_shops(struct config_node shops, struct config_node columns,
                       Oneid__V1__CouponKind *k)
{
    if (config_exists(shops) && config_exists(columns))
        config_fail(columns,
                    CODED(coupon_kind_shops, "expected 'shops' or 'shop_columns', not both"));
    else if (config_is_list(shops) || config_count(shops) == 0)
        k->shops = read_values(shops, &k->n_shops);
    else
        columns = shops;
    k->shop_columns = read_tests(columns, &k->n_shop_columns);
}

static void read_value(struct config_node n, Oneid__V1__CouponKind *k)
{
    k->off = read_number(config_get(n, "off"), MONEY_MAX);
    k->percent = read_number(config_get(n, "percent"), 100);
    k->gift = read_title(config_get(n, "gift"));
    k->min_spend = read_number(config_get(n, "min_spend"), MONEY_MAX);
    if (config_doc_ok(n.doc) && (k->off > 0) + (k->percent > 0) + (k->gift[0] != 0) != 1)
        config_fail(n, CODED(coupon_kind_value,
                             "expected exactly one of the keys 'off', 'percent' and 'gift'"));
}

static void read_valid(struct config_node n, Oneid__V1__CouponKind *k)
{
    if (!MAP(n, VALID_KEYS))
        return;
    k->days = (uint32_t)config_int(config_get(n, "days"), 1, COUPON_DAYS_MAX, 0);
    k->first_day = read_day(config_get(n, "from"));
    k->last_day = read_day(config_get(n, "until"));
    if (!config_doc_ok(n.doc))
        return;
    if (k->days ? k->first_day || k->last_day : !k->last_day)
        config_fail(n, CODED(coupon_kind_valid,
                             "expected either 'days', or 'until' with an optional 'from'"));
    else if (k->first_day > k->last_day)
        config_fail(n,
                    CODED(coupon_kind_days_order, "expected a 'from' that is not after 'until'"));
}

static void read_claim(struct config_node n, Oneid__V1__CouponKind *k)
{
    struct config_node counter = config_get(n, "counter"), stock = config_get(n, "stock");
    if (!MAP(n, CLAIM_KEYS) || !(k->claim = config_doc_alloc(n.doc, 1, sizeof *k->claim)))
        return;
    int64_t price = config_int(config_get(n, "points"), 0, COUPON_NUMBER_MAX, 0);
    const char *paid_in = config_exists(counter) ? config_name(counter) : "points";
    *k->claim = (Oneid__V1__CouponClaim){
        GENERATED(coupon_claim),
        .counter = own(price > 0 ? paid_in : ""),
        .price = price,
        .limited = config_exists(stock),
        .stock = (uint64_t)config_int(stock, 0, COUPON_NUMBER_MAX, 0),
        .each = (uint32_t)config_int(config_get(n, "each"), 1, EACH_MAX, 0),
        .last_day = read_day(config_get(n, "until")),
        .condition = own(config_text(config_get(n, "if"), CONDITION_MAX))};
    if (config_doc_ok(n.doc) && config_exists(counter) && price == 0)
        config_fail(
            counter,
            CODED(coupon_key_missing, "expected the key '%s' too: a coupon's '%s' needs it"),
            "points", "counter");
}

static void read_kind(struct config_node n, Oneid__V1__CouponKind *k)
{
    if (!MAP(n, KIND_KEYS))
        return;
    k->title = read_title(config_get(n, "title"));
    k->text = own(config_text_or_empty(config_get(n, "text"), TEXT_MAX));
    read_value(n, k);
    k->products = read_tests(config_get(n, "products"), &k->n_products);
    read_shops(config_get(n, "shops"), config_get(n, "shop_columns"), k);
    read_valid(config_get(n, "valid"), k);
    read_claim(config_get(n, "claim"), k);
}

static enum error_code check_size(const Oneid__V1__CouponKind *k, struct error *err)
{
    size_t size = protobuf_c_message_get_packed_size(&k->base);
    if (size <= COUPON_KIND_BYTES_MAX)
        return ERR_OK;
    return error_set(err, ERR_TOO_LARGE,
                     CODED(coupon_kind_too_large,
                           "the kind takes %zu KiB, and the limit is %d KiB; name categories in "
                           "place of single products"),
                     (size + 1023) >> 10, COUPON_KIND_BYTES_MAX >> 10);
}

Oneid__V1__CouponKind *coupon_kind_parse(const char *name, const char *path, struct bytes text,
                                         struct arena *arena, struct error *err)
{
    struct config_doc *doc = NULL;
    Oneid__V1__CouponKind *k = NULL;
    enum error_code rc = config_doc_open(path, text, arena, &doc, err);
    if (rc == ERR_OK && (k = config_doc_alloc(doc, 1, sizeof *k))) {
        *k = (Oneid__V1__CouponKind){GENERATED(coupon_kind), .name = own(name), .author = own("")};
        read_kind(config_doc_root(doc), k);
    }
    if (rc == ERR_OK)
        rc = config_doc_result(doc, err);
    config_doc_close(doc);
    if (rc == ERR_CONFIG)
        err->code = ERR_INVALID;
    return rc == ERR_OK && k && check_size(k, err) == ERR_OK ? k : NULL;
}

static bool are_sorted(char *const *values, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        if (strcmp(values[i - 1], values[i]) >= 0)
            return false;
    }
    return true;
}

static bool is_within(int64_t v, int64_t most)
{
    return v >= 0 && v <= most;
}

static bool is_day(int32_t day)
{
    return is_within(day, clock_day_of_date(9999, 12, 31));
}

static bool is_whole_claim(const Oneid__V1__CouponClaim *c)
{
    return is_within(c->price, COUPON_NUMBER_MAX) && c->stock <= COUPON_NUMBER_MAX &&
           c->each <= EACH_MAX && is_day(c->last_day) && strlen(c->condition) <= CONDITION_MAX &&
           (c->price == 0 || coupon_kind_is_name(bytes_of_str(c->counter))) &&
           c->base.n_unknown_fields == 0;
}

static bool are_whole_tests(Oneid__V1__CouponProducts *const *tests, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!is_path(tests[i]->field) || !are_sorted(tests[i]->values, tests[i]->n_values))
            return false;
    }
    return n <= FIELDS_MAX;
}

static bool is_whole(const Oneid__V1__CouponKind *k)
{
    const decimal_t most = (decimal_t)MONEY_MAX * DECIMAL_ONE;
    return coupon_kind_is_name(bytes_of_str(k->name)) && k->title[0] &&
           strlen(k->title) <= TITLE_MAX && strlen(k->gift) <= TITLE_MAX &&
           strlen(k->text) <= TEXT_MAX && is_within(k->off, most) &&
           is_within(k->percent, (decimal_t)100 * DECIMAL_ONE) && is_within(k->min_spend, most) &&
           (k->off > 0) + (k->percent > 0) + (k->gift[0] != 0) == 1 &&
           are_whole_tests(k->products, k->n_products) &&
           are_whole_tests(k->shop_columns, k->n_shop_columns) &&
           (k->n_shops == 0 || k->n_shop_columns == 0) && are_sorted(k->shops, k->n_shops) &&
           k->days <= COUPON_DAYS_MAX && is_day(k->last_day) &&
           is_within(k->first_day, k->last_day) && (k->days > 0) != (k->last_day > 0) &&
           (!k->claim || is_whole_claim(k->claim)) && k->base.n_unknown_fields == 0;
}

enum error_code coupon_kind_check(const Oneid__V1__CouponKind *k, struct error *err)
{
    if (!is_whole(k))
        return error_set(err, ERR_INVALID,
                         "kind of coupon: a part is missing, out of range, or of a later release");
    return check_size(k, err);
}
