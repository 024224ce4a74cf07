/* Proposes the mapping of a list of products, shops or guides, and the names that a file of orders
 * or members has for such keys. */
#include <formats/csv_lookup.h>

#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"

#include <base/coded.h>

#include <stdio.h>
#include <stdlib.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* All words are in lower case, without punctuation. The better ones come first. */
/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long rows continue */
static const struct subject {
    const char *tables;   /* the names of such a table, or of a field that it is for */
    const char *prefixes; /* 商品 in 商品编码 and in 商品品牌 */
    const char *keys;     /* whole names; CODES follow them */
    const char *names;    /* likewise, after NAMES */
} SUBJECTS[] = {
    {"products|product|goods|items|skus|sku|", "sku|商品|产品|货品|宝贝|product|item|goods|",
     "sku|skuid|skucode|sku编码|sku编号|variantsku|商品条码|条码|条形码|商品条形码|国际条码|"
     "barcode|"
     "ean|upc|gtin|商家编码|规格编码|货号|商品货号|stockcode|",
     "品名|标题|选购商品|lineitemname|itemdescription|"},
    {"shops|shop|stores|store|", "门店|店铺|店|销售门店|所属门店|归属门店|store|shop|branch|",
     "店号|", "店名|"},
    {"guides|guide|staff|", "导购|导购员|员工|店员|营业员|销售员|guide|staff|employee|salesperson|",
     "工号|导购工号|员工工号|", "姓名|"}};
static const char CODES[] = "编码|编号|代码|id|code|no|number|号|";
static const char NAMES[] = "名称|name|姓名|名|标题|title|";

/* The words in one row mean the same. A declared column has one of them as its name. */
static const char *const SYNONYMS[] = {
    "category|品类|分类|类别|类目|分类名称|类别名称|一级分类|一级类目|大类|producttype|categories|",
    "subcategory|子类|子分类|二级分类|二级类目|小类|中类|",
    "brand|品牌|品牌名称|brandname|vendor|brands|",
    ("price|零售价|销售价|售价|标价|吊牌价|单价|价格|原价|retailprice|unitprice|variantprice|"
     "regularprice|"),
    "cost|成本|成本价|进价|进货价|采购价|costprice|",
    "spec|规格|规格型号|specification|",
    "unit|单位|主单位|计量单位|",
    "color|colour|颜色|",
    "size|尺码|尺寸|",
    "season|季节|",
    "series|系列|",
    "supplier|供应商|供货商|",
    "barcode|条码|条形码|国际条码|ean|upc|",
    "launched|上市日期|上市时间|上架时间|上架日期|launchdate|",
    "status|状态|营业状态|经营状态|在职状态|销售状态|上架状态|",
    "region|大区|区域|地区|片区|",
    "province|省|省份|",
    "city|城市|市|",
    "district|区县|区|",
    "address|地址|详细地址|",
    "lat|latitude|纬度|",
    "lon|lng|longitude|经度|",
    "area|面积|营业面积|",
    "type|kind|类型|业态|",
    "opened|开业日期|开业时间|开店日期|openingdate|",
    "phone|电话|联系电话|手机|手机号|tel|mobile|",
    "shop|store|门店编码|门店编号|门店id|storeid|shopid|storecode|门店|店铺|门店名称|",
    "role|position|岗位|职位|职务|",
    "hired|入职日期|入职时间|hiredate|",
    "updated|updatedat|更新时间|修改时间|最后修改时间|lastmodified|"};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

enum { RANK_STEP = 100 }; /* more than a list has words */

/* --- names --- */

/* 0: it is none of them. */
static int rank_among(struct bytes text, const char *words)
{
    int rank = RANK_STEP - 1;
    for (const char *end; (end = strchr(words, '|')); words = end + 1, rank--) {
        if (bytes_equal(text, bytes_of(words, (size_t)(end - words))))
            return rank;
    }
    return 0;
}

/* As rank_among, for the rest after one of the prefixes. */
static int rank_after(struct bytes text, const char *prefixes, const char *words)
{
    int best = 0;
    for (const char *end; (end = strchr(prefixes, '|')); prefixes = end + 1) {
        size_t len = (size_t)(end - prefixes);
        int rank = len <= text.len && memcmp(text.data, prefixes, len) == 0
                       ? rank_among(bytes_of(text.data + len, text.len - len), words)
                       : 0;
        best = rank > best ? rank : best;
    }
    return best;
}

static const struct subject *subject_of(const struct schema_table *t)
{
    static const struct subject NONE = {"", "", "", ""};
    for (size_t i = 0; i <= t->n_bound; i++) {
        struct bytes word = i == 0 ? bytes_of_str(t->name) : t->bound[i - 1];
        for (const uint8_t *dot; (dot = memchr(word.data, '.', word.len));)
            word = bytes_of(dot + 1, word.len - (size_t)(dot + 1 - word.data));
        for (size_t k = 0; k < COUNT(SUBJECTS); k++) {
            if (csv_cell_is_among(word, SUBJECTS[k].tables))
                return &SUBJECTS[k];
        }
    }
    return &NONE;
}

/* The first list that has the name decides, and then its place there. */
static int first_rank(const int *ranks, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (ranks[i] > 0)
            return (int)(n - i) * RANK_STEP + ranks[i];
    }
    return 0;
}

static int rank_key(const struct subject *s, const struct csv_name *n)
{
    struct bytes text = bytes_of_str(n->text);
    const int ranks[] = {csv_name_is(n, "key"), rank_among(text, s->keys),
                         rank_after(text, s->prefixes, CODES), rank_among(text, CODES)};
    return first_rank(ranks, COUNT(ranks));
}

/* `is_alone`: the file is about nothing else, so a bare "name" is that of its rows. */
static int rank_name(const struct subject *s, const struct csv_name *n, bool is_alone)
{
    struct bytes text = bytes_of_str(n->text);
    bool is_bare = rank_among(text, NAMES) > 0;
    if (is_bare && !is_alone)
        return 0;
    const int ranks[] = {csv_name_is(n, "name"), rank_after(text, s->prefixes, NAMES),
                         rank_among(text, s->names), is_bare, rank_among(text, s->prefixes)};
    return first_rank(ranks, COUNT(ranks));
}

static int rank_column(const struct subject *s, const struct csv_name *n, const char *column)
{
    struct bytes text = bytes_of_str(n->text);
    const char *words = "";
    for (size_t i = 0; i < COUNT(SYNONYMS) && !words[0]; i++)
        words = csv_cell_is_among(bytes_of_str(column), SYNONYMS[i]) ? SYNONYMS[i] : "";
    const int ranks[] = {csv_name_is(n, column), rank_among(text, words),
                         rank_after(text, s->prefixes, words),
                         rank_after(text, "所属|所在|归属|", words)};
    return first_rank(ranks, COUNT(ranks));
}

/* How well the name fits the place that `c` describes. */
static int rank(const struct schema_table *t, const struct csv_name *n, const struct column *c)
{
    const struct subject *s = subject_of(t);
    return c->role == COLUMN_KEY    ? rank_key(s, n)
           : c->role == COLUMN_CELL ? rank_column(s, n, c->target)
                                    : rank_name(s, n, c->role == COLUMN_NAME);
}

/* Place 0 is the key, and the table's columns follow. */
static struct column place_of(const struct schema_table *t, size_t i)
{
    if (i == 0)
        return (struct column){.role = COLUMN_KEY, .target = ""};
    const struct schema_column *c = &t->columns[i - 1];
    return i - 1 == TABLE_NAME_COLUMN
               ? (struct column){.role = COLUMN_NAME, .target = "", .cell = c}
               : (struct column){.role = COLUMN_CELL, .target = c->name, .cell = c};
}

bool csv_lookup_is_familiar(const void *table, struct bytes name)
{
    const struct schema_table *t = table;
    struct csv_name n;
    csv_name_read(name, &n);
    for (size_t i = 0; i <= t->n_columns; i++) {
        struct column c = place_of(t, i);
        if (rank(t, &n, &c) > 0)
            return true;
    }
    return false;
}

bool csv_lookup_has_own_names(const struct schema_table *t, const struct csv_row *head)
{
    for (size_t i = 0; i < head->n_cells; i++) {
        if (!csv_cell_is(head->cells[i], "key") && !schema_column_by_name(t, head->cells[i]))
            return false;
    }
    return true;
}

/* --- columns --- */

/* Gives `c` to the free column whose name fits best. One that has values comes first. NULL: none
 * fits. */
static struct proposal *take(struct guess *g, const struct schema_table *t, struct column c)
{
    enum { FILLED = 10 * RANK_STEP };
    struct proposal *best = NULL;
    int best_rank = 0;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        int r = proposal_is_free(p) ? rank(t, &p->name, &c) : 0;
        r += r > 0 && guess_fit(g, guess_place(g, p), NULL) != FIT_EMPTY ? FILLED : 0;
        best = r > best_rank ? p : best;
        best_rank = r > best_rank ? r : best_rank;
    }
    if (best)
        best->column = c;
    return best;
}

static void name_column(struct guess *g, const struct schema_table *t, size_t i)
{
    struct proposal *p = &g->columns[i];
    struct bytes text = g->head->cells[i];
    const struct schema_column *own = schema_column_by_name(t, text);
    csv_name_read(text, &p->name);
    p->column = own ? place_of(t, 1 + (size_t)(own - t->columns)) : (struct column){.target = ""};
    guess_check_name(g, i);
}

static bool is_export(const struct schema_table *t, const struct csv_row *head)
{
    bool is_same = head->n_cells == t->n_columns + 1;
    for (size_t i = 0; is_same && i < head->n_cells; i++)
        is_same = bytes_equal(head->cells[i], bytes_of_str(i ? t->columns[i - 1].name : "key"));
    return is_same;
}

static const char *note_on_skipped(const struct schema_table *t, const struct proposal *p)
{
    if (rank_key(subject_of(t), &p->name) > 0)
        return CODED(maybe_table_key, "write key here instead if the orders have this code");
    return rank_column(subject_of(t), &p->name, "updated") > 0
               ? CODED(maybe_table_updated, "write updated if an older file is to lose")
               : CODED(column_not_in_table, "the table has no column for it");
}

/* A format of only zeros pads the plain number too, so the cell does not show that it has one. */
static bool may_be_padded(struct bytes cell)
{
    return cell.len > 1 && cell.data[0] == '0' && guess_is_number(cell);
}

/* A whole date may be a real key, so it is not refused. */
static bool is_date(struct bytes cell)
{
    return guess_is_time(cell) && !guess_is_number(cell);
}

static bool is_no_date(struct bytes cell)
{
    return !is_date(cell);
}

static size_t count_among(const struct guess *g, const struct proposal *p, struct csv_keys keys)
{
    size_t n = 0;
    for (size_t r = 0; keys.n > 0 && r < g->n_rows; r++) {
        uint64_t hash = csv_key_hash(csv_lookup_cut_zero(g->rows[r][guess_place(g, p)]));
        n += bsearch(&hash, keys.hashes, keys.n, sizeof hash, csv_compare_key_hashes) != NULL;
    }
    return n;
}

/* Of the columns that are named like codes, the one with the most of `keys`, and then with the best
 * name. A column `key` has no rival. NULL: none has any. */
static struct proposal *find_known_key(struct guess *g, const struct schema_table *t,
                                       struct csv_keys keys)
{
    struct proposal *best = NULL;
    size_t most = 0;
    int best_rank = 0;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        int r = proposal_is_free(p) ? rank_key(subject_of(t), &p->name) : 0;
        if (r > 0 && csv_name_is(&p->name, "key"))
            return NULL;
        size_t n = r > 0 ? count_among(g, p, keys) : 0;
        if (n > most || (n > 0 && n == most && r > best_rank)) {
            best = p;
            most = n;
            best_rank = r;
        }
    }
    return best;
}

/* The orders' codes come before the table's, which an earlier file may have got wrong. Without
 * codes, the orders name a shop or a guide by its name. */
static void take_key(struct guess *g, const struct schema_table *t)
{
    struct column key = place_of(t, 0);
    struct proposal *name = guess_with_role(g, COLUMN_NAME, NULL);
    struct proposal *known = find_known_key(g, t, g->past.used);
    if (!known && name && !g->is_export && count_among(g, name, g->past.used) > 0) {
        guess_join(g, (struct join){"name as key", {name}, key});
        name->note = CODED(table_name_in_use,
                           "the stored orders have these names, so the name is the key too");
        return;
    }
    known = known ? known : find_known_key(g, t, g->past.listed);
    if (known)
        known->column = key;
    if (known || take(g, t, key) || !name || subject_of(t) == &SUBJECTS[0])
        return;
    guess_join(g, (struct join){"name as key", {name}, key});
    name->note = CODED(table_name_as_key, "no column has codes, so the name is the key too");
}

bool csv_lookup_guess(const struct csv_sample *sample, const struct schema *schema,
                      const struct schema_table *t, struct buf *out, const char **notes,
                      char problem[CSV_PROBLEM_MAX])
{
    struct guess *g = calloc(1, sizeof *g);
    if (!g)
        return false;
    g->schema = schema;
    g->into = t;
    g->past = sample->past;
    g->head = sample->head;
    g->rows = sample->rows;
    g->n_rows = sample->n_rows;
    g->n_columns = g->head->n_cells;
    g->is_export = !sample->is_workbook && is_export(t, g->head);
    for (size_t i = 0; i < g->n_columns; i++)
        name_column(g, t, i);
    for (size_t i = 1; i <= t->n_columns; i++) {
        struct column c = place_of(t, i);
        if (!guess_find_role(g, c.role, c.target))
            (void)take(g, t, c);
        if (i == 1) /* before a column `barcode` takes it */
            take_key(g, t);
    }
    for (size_t i = 0; i < g->n_columns; i++) {
        struct proposal *p = &g->columns[i];
        p->note = proposal_is_free(p) ? note_on_skipped(t, p) : p->note;
        if (g->is_export && sample->has_fillers[i])
            p->note = CODED(export_has_fillers,
                            "the file is read as an export, so NULL, #N/A and 合计 are values; "
                            "if they are none, remove them, or 'verbatim' from the mapping");
        else if (p->column.role == COLUMN_KEY &&
                 (sample->has_formats[i] ||
                  (sample->is_workbook && guess_any(g, p, may_be_padded))))
            p->note = CODED(table_key_formatted,
                            "the keys are read as the sheet shows them, such as 000124; if the "
                            "orders have 124, remove the column's number format");
        else if (p->column.role == COLUMN_KEY && guess_any(g, p, is_date) &&
                 guess_any(g, p, is_no_date))
            p->note = CODED(table_keys_like_dates,
                            "some keys look like dates; if a spreadsheet has made them of codes, "
                            "export the column again, as text");
        if (notes)
            notes[i] = p->note;
    }
    guess_write(g, out);
    (void)snprintf(
        problem, CSV_PROBLEM_MAX, "%s",
        guess_find_role(g, COLUMN_KEY, NULL) || g->n_joins > 0
            ? ""
            : CODED(mapping_no_table_key, "no column has the rows' keys; map one to 'key'"));
    arena_close(&g->scratch);
    free(g);
    return true;
}

/* --- `name_of` --- */

static const struct schema_table *table_of(const struct guess *g, const struct column *c)
{
    const struct column_map map = {.schema = g->schema, .event = g->event};
    const struct schema_field *f = column_map_field(&map, c);
    return f ? f->table : c->role == COLUMN_TRAIT ? c->trait->table : NULL;
}

/* Keys under 门店名称 are names themselves. A bare 门店 names only a column of codes, and 所属门店
 * is the member's shop, which need not be that of the order. */
static bool is_name_of(const struct subject *s, const struct csv_name *name,
                       const struct csv_name *keys)
{
    enum { SAYS_NAME = 2 * RANK_STEP };
    static const char HOME[] = "所属|归属|";
    return rank_name(s, keys, false) <= SAYS_NAME &&
           (rank_key(s, keys) > 0 || rank_name(s, name, false) > SAYS_NAME) &&
           csv_cell_mentions(name->text, HOME) == csv_cell_mentions(keys->text, HOME);
}

void guess_names(struct guess *g)
{
    for (size_t i = 0; g->schema->n_tables > 0 && i < g->n_columns; i++) {
        const struct proposal *keys = &g->columns[i];
        const struct schema_table *t = table_of(g, &keys->column);
        char *target = t ? arena_alloc(&g->scratch, COLUMN_NAME_MAX) : NULL;
        if (!target)
            continue;
        (void)snprintf(target, COLUMN_NAME_MAX, "%s %s", column_role_word(&keys->column),
                       keys->column.target);
        struct proposal *p = take(g, t, (struct column){.role = COLUMN_NAME_OF, .target = target});
        if (p && is_name_of(subject_of(t), &p->name, &keys->name))
            p->note = CODED(column_fills_names, "it fills the names that the table lacks");
        else if (p)
            guess_skip(p, NULL);
    }
}

static bool has_point_zero(struct bytes cell)
{
    return csv_lookup_cut_zero(cell).len < cell.len;
}

bool guess_has_point_zero(const struct guess *g, const struct proposal *p)
{
    for (size_t k = 0; k < g->n_scopes; k++) {
        if (g->scopes[k] == guess_place(g, p))
            return false;
    }
    return g->schema->n_tables > 0 && !g->into && !g->is_export && table_of(g, &p->column) &&
           guess_any(g, p, has_point_zero);
}

bool guess_prefers_code(const struct schema_field *f, const struct proposal *p)
{
    return f->table && rank_key(subject_of(f->table), &p->name) > 0;
}
