#include <formats/sign_in.h>

#include <jansson.h>

enum { BODY_MAX = 4096 };

static bool take(const json_t *object, const char *key, struct arena *arena, struct bytes *out)
{
    const json_t *text = json_object_get(object, key);
    if (!json_is_string(text))
        return false;
    size_t len = json_string_length(text);
    *out = bytes_of(arena_copy(arena, bytes_of(json_string_value(text), len + 1)).data, len);
    return out->data != NULL;
}

bool sign_in_parse(struct bytes body, const char *first, const char *second, struct arena *arena,
                   struct bytes out[2])
{
    if (body.len > BODY_MAX)
        return false;
    json_t *object = json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, NULL);
    bool ok = json_object_size(object) == (second ? 2 : 1) && take(object, first, arena, &out[0]) &&
              (!second || take(object, second, arena, &out[1]));
    json_decref(object);
    return ok;
}
