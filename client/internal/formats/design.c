#include <formats/design.h>

#include <base/coded.h>
#include <base/decimal.h>

#include <jansson.h>

enum {
    EDIT_MAX = 2 << 20,
    REPORT_MAX = 16 << 10,
    LABELS_MAX = 256 << 10,
    LABEL_KEY_MAX = 400,
    LABEL_TEXT_MAX = 120
};

/* NULL: `err` says why. */
static json_t *parse(struct bytes text, size_t max, struct error *err)
{
    json_error_t why;
    if (text.len > max) {
        (void)error_set(err, ERR_TOO_LARGE, "the body has more than %zu KiB", max >> 10);
        return NULL;
    }
    json_t *root = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &why);
    if (!root)
        (void)error_set(err, ERR_INVALID, "expected JSON without repeated keys; see byte %d",
                        why.position);
    return root;
}

/* Keeps a string as it is, and any other value as compact JSON. NULL stays absent. */
static enum error_code keep(const json_t *v, struct arena *arena, struct bytes *out,
                            struct error *err)
{
    const size_t flags = JSON_COMPACT | JSON_SORT_KEYS;
    if (!v)
        return ERR_OK;
    size_t len = json_is_string(v) ? json_string_length(v) : json_dumpb(v, NULL, 0, flags);
    char *text = arena_zalloc(arena, len + 1);
    if (!text)
        return error_set(err, ERR_NOMEM, "out of memory");
    if (json_is_string(v))
        memcpy(text, json_string_value(v), len);
    else
        (void)json_dumpb(v, text, len, flags);
    *out = bytes_of(text, len);
    return ERR_OK;
}

/* --- edits of the schema --- */

static bool read_version(const json_t *v, uint32_t *out)
{
    json_int_t number = json_integer_value(v);
    *out = (uint32_t)number;
    return !v || (number > 0 && number <= UINT32_MAX);
}

/* jansson would write 0.1 with 17 digits, and 0.00001 with an exponent, which no schema takes.
 * Values that lie deeper than any in a schema become null. */
static void emit_json(struct emit *e, const char *key, json_t *v)
{
    char digits[DECIMAL_TEXT_MAX];
    decimal_t number;
    if (json_is_null(v) || e->depth + 1 >= EMIT_DEPTH_MAX) {
        emit_null(e, key);
    } else if (json_is_object(v)) {
        emit_object(e, key);
        for (void *it = json_object_iter(v); it; it = json_object_iter_next(v, it))
            emit_json(e, json_object_iter_key(it), json_object_iter_value(it));
        emit_end(e);
    } else if (json_is_array(v)) {
        emit_array(e, key);
        for (size_t i = 0; i < json_array_size(v); i++)
            emit_json(e, NULL, json_array_get(v, i));
        emit_end(e);
    } else if (json_is_string(v)) {
        emit_string(e, key, json_string_value(v));
    } else if (json_is_boolean(v)) {
        emit_bool(e, key, json_is_true(v));
    } else if (json_is_integer(v)) {
        emit_integer(e, key, json_integer_value(v));
    } else if (decimal_of_double(json_real_value(v), &number)) {
        emit_digits(e, key, bytes_of(digits, decimal_format(number, digits)));
    } else {
        emit_real(e, key, json_real_value(v));
    }
}

static enum error_code keep_object(const char *key, json_t *v, struct arena *arena,
                                   struct bytes *out, struct error *err)
{
    struct buf text = {0};
    struct emit e;
    if (!json_is_object(v))
        return v ? error_set(err, ERR_INVALID, "%s: expected an object", key) : ERR_OK;
    emit_init_buf(&e, &text);
    emit_json(&e, NULL, v);
    buf_put_u8(&text, 0);
    *out = bytes_of(arena_copy(arena, buf_bytes(&text)).data, text.len - 1);
    buf_free(&text);
    return out->data ? ERR_OK : error_set(err, ERR_NOMEM, "out of memory");
}

static bool is_empty_object(const json_t *v)
{
    return json_is_object(v) && json_object_size(v) == 0;
}

static enum error_code read_edit(json_t *root, struct arena *arena, struct design_edit *out,
                                 struct error *err)
{
    json_t *text = NULL, *add = NULL, *set = NULL, *version = NULL, *replaces = NULL,
           *sample = NULL;
    int convert = 0, moves = 0, leave_out = -1;
    int rc = json_unpack(root, "{s?o s?o s?o s?o s?o s?b s?o s?b s?b !}", "text", &text, "add",
                         &add, "set", &set, "version", &version, "replaces", &replaces, "convert",
                         &convert, "sample", &sample, "moves", &moves, "leave_out", &leave_out);
    /* Generated clients send an empty object for a part that the caller has not set. */
    if ((text || version || set) && is_empty_object(add))
        add = NULL;
    if ((text || version || add) && is_empty_object(set))
        set = NULL;
    if (rc != 0 || (text != NULL) + (add != NULL) + (set != NULL) + (version != NULL) != 1)
        return error_set(
            err, ERR_INVALID,
            "expected one of text, add, set and version, and besides only replaces, sample, "
            "moves, leave_out and convert (true or false)");
    if (!read_version(version, &out->version) || !read_version(replaces, &out->replaces))
        return error_set(err, ERR_INVALID, "version, replaces: expected a whole number from 1");
    if (text && !json_is_string(text))
        return error_set(err, ERR_INVALID, "text: expected a string with YAML");
    out->convert = convert;
    out->counts_moves = moves;
    out->leaves_out = leave_out == 1;
    out->lets_in = leave_out == 0;
    if (keep_object("add", add, arena, &out->addition, err) != ERR_OK ||
        keep_object("set", set, arena, &out->set, err) != ERR_OK ||
        keep_object("sample", sample, arena, &out->sample, err) != ERR_OK)
        return err->code;
    return keep(text, arena, &out->text, err);
}

enum error_code design_read_edit(struct bytes body, struct arena *arena, struct design_edit *out,
                                 struct error *err)
{
    json_t *root = parse(body, EDIT_MAX, err);
    *out = (struct design_edit){0};
    enum error_code rc = root ? read_edit(root, arena, out, err) : err->code;
    json_decref(root);
    return rc;
}

/* --- saved reports --- */

static enum error_code read_report(json_t *root, struct arena *arena, struct design_report *out,
                                   struct error *err)
{
    struct bytes expr = {0};
    (void)json_object_del(root, "version"); /* a program may send back what it has read */
    if (json_unpack_ex(root, NULL, JSON_VALIDATE_ONLY, "{s:s s:s s:{} s?b !}", "kind", "expr",
                       "options", "pinned") != 0)
        return error_set(err, ERR_INVALID,
                         "expected the strings kind and expr, the object options, perhaps the "
                         "boolean pinned, and no more");
    if (json_is_false(json_object_get(root, "pinned"))) /* an unpinned report has one form */
        (void)json_object_del(root, "pinned");
    if (keep(json_object_get(root, "expr"), arena, &expr, err) != ERR_OK ||
        keep(root, arena, &out->json, err) != ERR_OK)
        return err->code;
    out->expr = (const char *)expr.data;
    if (out->json.len > REPORT_MAX) /* fractions are written with all their digits */
        return error_set(err, ERR_TOO_LARGE, "the report has more than %d KiB", REPORT_MAX >> 10);
    return ERR_OK;
}

enum error_code design_read_report(struct bytes body, struct arena *arena,
                                   struct design_report *out, struct error *err)
{
    json_t *root = parse(body, REPORT_MAX, err);
    enum error_code rc = root ? read_report(root, arena, out, err) : err->code;
    json_decref(root);
    return rc;
}

/* The keys are sorted, so this one is the last. */
bool design_report_is_pinned(struct bytes json)
{
    const struct bytes end = bytes_of_str(",\"pinned\":true}");
    return json.len > end.len && memcmp(json.data + json.len - end.len, end.data, end.len) == 0;
}

/* --- labels --- */

static bool is_line(const char *text, size_t max)
{
    size_t len = 0;
    while ((uint8_t)text[len] >= ' ')
        len++;
    return text[len] == '\0' && len > 0 && len <= max;
}

static bool is_label(json_t *v)
{
    const char *zh = NULL, *en = NULL;
    return json_unpack(v, "{s?s s?s !}", "zh", &zh, "en", &en) == 0 && (zh || en) &&
           (!zh || is_line(zh, LABEL_TEXT_MAX)) && (!en || is_line(en, LABEL_TEXT_MAX));
}

static enum error_code change_labels(json_t *all, json_t *body, struct error *err)
{
    json_t *changes = json_object_get(body, "labels"), *label;
    json_t *replaces = json_object_get(body, "replaces");
    const char *key;
    size_t n = 0;
    if (!json_is_object(changes) || json_object_size(body) != 1U + json_is_object(replaces))
        return error_set(err, ERR_INVALID,
                         "expected the object labels, perhaps the object replaces, and no more");
    json_object_foreach(replaces, key, label)
    {
        const json_t *stored = json_object_get(all, key);
        if (!json_equal(label, stored ? stored : json_null()))
            return error_set(err, ERR_CONFLICT,
                             CODED(label_changed, "a label has changed meanwhile: read it again"));
    }
    json_object_foreach(changes, key, label)
    {
        n++;
        if (!is_line(key, LABEL_KEY_MAX))
            return error_set(err, ERR_INVALID, "label %zu: its key is one line of 1 to %d bytes", n,
                             LABEL_KEY_MAX);
        if (json_is_null(label))
            (void)json_object_del(all, key);
        else if (!is_label(label))
            return error_set(err, ERR_INVALID,
                             "label %zu: expected null, or zh, en or both, each one line of 1 to "
                             "%d bytes",
                             n, LABEL_TEXT_MAX);
        else if (json_object_set(all, key, label) != 0)
            return error_set(err, ERR_NOMEM, "out of memory");
    }
    return ERR_OK;
}

enum error_code design_change_labels(struct bytes labels, struct bytes body, struct arena *arena,
                                     struct bytes *out, struct error *err)
{
    json_t *all = parse(labels.len ? labels : bytes_of_str("{}"), SIZE_MAX, err);
    json_t *root = all ? parse(body, EDIT_MAX, err) : NULL;
    enum error_code rc = root ? change_labels(all, root, err) : err->code;
    if (rc == ERR_OK)
        rc = keep(all, arena, out, err);
    if (rc == ERR_OK && out->len > LABELS_MAX)
        rc = error_set(err, ERR_TOO_LARGE, "the labels would take more than %d KiB: delete some",
                       LABELS_MAX >> 10);
    json_decref(root);
    json_decref(all);
    return rc;
}

void design_emit_labels(struct emit *e, struct bytes labels, design_label_cb is_shown, void *ctx)
{
    struct error err;
    json_t *all = parse(labels, SIZE_MAX, &err), *label, *text;
    const char *key, *language;
    json_object_foreach(all, key, label)
    {
        if (!is_shown(ctx, key))
            continue;
        emit_object(e, key);
        json_object_foreach(label, language, text)
        {
            emit_text(e, language, bytes_of_str(json_string_value(text)));
        }
        emit_end(e);
    }
    json_decref(all);
}
