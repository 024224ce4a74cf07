#include <cluster/terms.h>

#include <base/text.h>
#include <sodium.h>
#include <stdlib.h>

bool terms_next(const char **lines, struct bytes *key, struct bytes *value)
{
    const char *at = *lines;
    if (!at || !*at)
        return false;
    *key = bytes_of(at, strcspn(at, "=\n"));
    at += key->len + (at[key->len] == '=');
    *value = bytes_of(at, strcspn(at, "\n"));
    *lines = at + value->len + (at[value->len] == '\n');
    return true;
}

bool terms_find(const char *lines, const char *key, struct bytes *value)
{
    for (struct bytes k, v; terms_next(&lines, &k, &v);) {
        if (bytes_equal(k, bytes_of_str(key))) {
            *value = v;
            return true;
        }
    }
    return false;
}

bool terms_daily(const char *daily, const char *name, int64_t *out)
{
    struct bytes digits;
    if (!terms_find(daily, name, &digits))
        return false;
    *out = strtoll((const char *)digits.data, NULL, 10);
    return true;
}

bool terms_is_counter(struct bytes allowance)
{
    return !bytes_equal(allowance, bytes_of_str("enrol")) &&
           !bytes_equal(allowance, bytes_of_str("reveal")) &&
           !bytes_equal(allowance, bytes_of_str("people"));
}

bool terms_have_scope(const char *permissions)
{
    struct bytes scope;
    return terms_find(permissions, "scope", &scope);
}

/* Takes the first name off a list with commas. */
static struct bytes take_name(struct bytes *names)
{
    const uint8_t *comma = memchr(names->data, ',', names->len);
    struct bytes first = bytes_of(names->data, comma ? (size_t)(comma - names->data) : names->len);
    *names = comma ? bytes_of(comma + 1, names->len - first.len - 1) : (struct bytes){0};
    return first;
}

/* --- YAML --- */

/* In quotes, a text may hold any sign. */
static void put_quoted(struct buf *out, struct bytes text)
{
    text_put(out, "'");
    for (size_t i = 0; i < text.len; i++) {
        buf_put_u8(out, text.data[i]);
        if (text.data[i] == '\'')
            text_put(out, "'");
    }
    text_put(out, "'");
}

static void put_names(struct buf *out, struct bytes names)
{
    text_put(out, "[");
    while (names.len > 0) {
        put_quoted(out, take_name(&names));
        text_put(out, names.len > 0 ? ", " : "");
    }
    text_put(out, "]");
}

static void put_pairs(struct buf *out, const char *before, const char *lines, bool has_numbers)
{
    for (struct bytes key, value; terms_next(&lines, &key, &value); before = ", ") {
        text_put(out, before);
        put_quoted(out, key);
        text_put(out, ": ");
        if (has_numbers && strspn((const char *)value.data, "0123456789") == value.len)
            buf_put(out, value.data, value.len);
        else
            put_quoted(out, value);
        text_put(out, *lines ? "" : "}");
    }
}

void terms_write(const struct cluster_source *s, struct buf *out)
{
    const char *lines = s->permissions;
    for (struct bytes key, value; terms_next(&lines, &key, &value);) {
        text_put(out, ", ");
        buf_put(out, key.data, key.len);
        text_put(out, ": ");
        if (bytes_equal(key, bytes_of_str("scope")))
            put_quoted(out, value);
        else
            put_names(out, value);
    }
    put_pairs(out, ", assign: {", s->assign, false);
    put_pairs(out, ", daily: {", s->daily, true);
    put_pairs(out, ", budget: {", s->budget, true);
    put_pairs(out, ", monthly: {", s->monthly, true);
}

static void put_optional(struct buf *out, const char *before, const char *text)
{
    if (!text)
        return;
    text_put(out, before);
    put_quoted(out, bytes_of_str(text));
}

void source_write(const struct cluster_source *s, struct buf *out)
{
    char text[SOURCE_HASH_TEXT_SIZE];
    put_optional(out, "{name: ", s->name);
    text_put(out, ", key_sha256: \"");
    text_put(out, sodium_bin2hex(text, sizeof text, s->hash, sizeof s->hash));
    text_put(out, "\", may: [");
    for (unsigned left = s->rights; left; left &= left - 1) {
        text_put(out, left == s->rights ? "" : ", ");
        text_put(out, SOURCE_RIGHT_NAMES[__builtin_ctz(left)]);
    }
    text_put(out, s->is_public ? "], public: true" : "]");
    put_optional(out, ", anonymous: ", s->anonymous);
    put_optional(out, ", token_secret_file: ", s->token_secret_file);
    terms_write(s, out);
    (void)snprintf(text, sizeof text, ", rate: %u}", s->rate);
    text_put(out, s->rate ? text : "}");
}

/* --- JSON --- */

static void emit_permission(struct emit *e, const char *key, struct bytes value)
{
    if (strcmp(key, "scope") == 0) {
        emit_text(e, key, value);
        return;
    }
    emit_array(e, key);
    while (value.len > 0)
        emit_text(e, NULL, take_name(&value));
    emit_end(e);
}

/* `object` NULL: into the open one. */
static void emit_lines(struct emit *e, const char *object, const char *lines,
                       void (*emit_one)(struct emit *e, const char *key, struct bytes value))
{
    char name[TERMS_VALUE_MAX + 1];
    if (!lines)
        return;
    if (object)
        emit_object(e, object);
    for (struct bytes key, value; terms_next(&lines, &key, &value);) {
        (void)snprintf(name, sizeof name, "%.*s", (int)key.len, (const char *)key.data);
        emit_one(e, name, value);
    }
    if (object)
        emit_end(e);
}

void terms_emit(const struct cluster_source *s, struct emit *e)
{
    emit_lines(e, NULL, s->permissions, emit_permission);
    emit_lines(e, "assign", s->assign, emit_text);
    emit_lines(e, "daily", s->daily, emit_digits);
    emit_lines(e, "budget", s->budget, emit_digits);
    emit_lines(e, "monthly", s->monthly, emit_digits);
}

void rights_emit(unsigned rights, struct emit *e)
{
    emit_array(e, "rights");
    for (unsigned left = rights; left; left &= left - 1)
        emit_string(e, NULL, SOURCE_RIGHT_NAMES[__builtin_ctz(left)]);
    emit_end(e);
}

void source_emit(const struct cluster_source *s, struct emit *e)
{
    rights_emit(s->rights, e);
    emit_unsigned(e, "rate", s->rate);
    emit_bool(e, "public", s->is_public);
    if (s->anonymous)
        emit_string(e, "anonymous", s->anonymous);
    terms_emit(s, e);
}
