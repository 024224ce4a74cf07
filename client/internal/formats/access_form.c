/* Turns a body into an item of the file, so that one reader checks both. */
#include <formats/access_form.h>

#include <base/coded.h>
#include <cluster/password.h>
#include <formats/names.h>

#include <jansson.h>
#include <stdlib.h>

enum { BODY_MAX = 64 << 10 };

#define SHARED_KEYS "version, fields, mask, write, watch, scope, assign, daily"

/* The caller releases `*item`, also after an error. A null is an absent key. */
static enum error_code load(struct bytes body, const char *keys, struct arena *arena, json_t **item,
                            struct access_form *form, struct error *err)
{
    struct names known = {0};
    (void)names_split(arena, keys, known.names, NAMES_MAX, &known.n);
    if (body.len <= BODY_MAX)
        *item = json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_object(*item))
        return error_set(err, ERR_INVALID, "expected a JSON object of at most 64 KiB");
    size_t n_known = 0;
    for (size_t i = 0; i < known.n; i++) {
        if (json_is_null(json_object_get(*item, known.names[i])))
            (void)json_object_del(*item, known.names[i]);
        n_known += json_object_get(*item, known.names[i]) != NULL;
    }
    if (n_known != json_object_size(*item))
        return error_set(err, ERR_INVALID,
                         CODED(unknown_access_key, "unknown key: expected only %s"), keys);
    const json_t *version = json_object_get(*item, "version");
    if (version && (!json_is_integer(version) || json_integer_value(version) < 0))
        return error_set(err, ERR_INVALID, "version: expected the number that GET has shown");
    *form = (struct access_form){.version = (uint64_t)json_integer_value(version)};
    (void)json_object_del(*item, "version");
    return ERR_OK;
}

/* Each key of the item begins a line, after one space. Empty without memory. */
static const char *text_of(json_t *item, const char *name, struct arena *arena)
{
    (void)json_object_set_new(item, "name", json_string(name));
    size_t len = json_dumpb(item, NULL, 0, JSON_INDENT(1));
    char *text = arena_zalloc(arena, len + 1);
    return text && json_dumpb(item, text, len, JSON_INDENT(1)) ? text : "";
}

/* The reader's error begins with ":LINE:" of that text. The sender knows only the line's key. */
static enum error_code name_key(const char *text, struct error *err)
{
    const struct error why = *err;
    const char *key = "";
    for (long line = strtol(why.msg + 1, NULL, 10); line > 1 && (text = strchr(text, '\n'));
         line--) {
        text++;
        key = strncmp(text, " \"", 2) == 0 ? text + 2 : key;
    }
    key = strncmp(key, "may\"", 4) == 0 ? "rights" : key;
    return error_set(err, ERR_INVALID, "%.*s%s%s", (int)strcspn(key, "\""), key, *key ? ": " : "",
                     why.msg + strspn(why.msg, ":0123456789 "));
}

static enum error_code take_password(json_t *item, struct arena *arena, struct access_form *form,
                                     struct error *err)
{
    const json_t *given = json_object_get(item, "password");
    const char *mistake = NULL;
    if (json_is_string(given)) {
        form->secret = ACCESS_GIVEN;
        form->password = arena_copy(arena, bytes_of_str(json_string_value(given)));
        mistake = password_mistake(form->password);
    } else if (json_is_boolean(given)) {
        form->secret = json_is_true(given) ? ACCESS_MAKE : ACCESS_NONE;
    } else if (given) {
        mistake = "expected a text, true to make one, or false for none";
    }
    (void)json_object_del(item, "password");
    return mistake ? error_set(err, ERR_INVALID, "password: %s", mistake) : ERR_OK;
}

enum error_code access_form_account(struct bytes body, const char *name, struct arena *arena,
                                    struct access_form *form, struct account *out,
                                    struct error *err)
{
    json_t *item = NULL;
    enum error_code rc =
        load(body, "role, password, " SHARED_KEYS ", budget", arena, &item, form, err);
    if (rc == ERR_OK)
        rc = take_password(item, arena, form, err);
    const char *text = rc == ERR_OK ? text_of(item, name, arena) : NULL;
    if (text && account_parse("", bytes_of_str(text), arena, out, err) != ERR_OK)
        rc = name_key(text, err);
    json_decref(item);
    return rc;
}

static enum error_code reshape_source(json_t *item, struct access_form *form, struct error *err)
{
    const json_t *new_key = json_object_get(item, "new_key"), *rate = json_object_get(item, "rate");
    json_t *rights = json_object_get(item, "rights");
    if (new_key && !json_is_boolean(new_key))
        return error_set(err, ERR_INVALID, "new_key: expected true or false");
    if (json_array_size(rights) == 0)
        return error_set(err, ERR_INVALID, "rights: expected a list, such as [\"write\"]");
    form->secret = json_is_true(new_key) ? ACCESS_MAKE : ACCESS_KEEP;
    if (json_is_integer(rate) && json_integer_value(rate) == 0)
        (void)json_object_del(item, "rate");
    (void)json_object_set(item, "may", rights);
    (void)json_object_del(item, "rights");
    (void)json_object_del(item, "new_key");
    (void)json_object_set_new(item, "key_sha256", json_sprintf("%0*d", 2 * SOURCE_HASH_SIZE, 0));
    return ERR_OK;
}

enum error_code access_form_source(struct bytes body, const char *name, struct arena *arena,
                                   struct access_form *form, struct cluster_source *out,
                                   struct error *err)
{
    json_t *item = NULL;
    enum error_code rc = load(body, "rights, new_key, rate, public, anonymous, " SHARED_KEYS, arena,
                              &item, form, err);
    if (rc == ERR_OK)
        rc = reshape_source(item, form, err);
    const char *text = rc == ERR_OK ? text_of(item, name, arena) : NULL;
    if (text && source_parse("", bytes_of_str(text), arena, out, err) != ERR_OK)
        rc = name_key(text, err);
    json_decref(item);
    return rc;
}
