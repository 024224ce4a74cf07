/* The functions of oneid.h that need no client. */
#include <oneid/oneid.h>

#include <cluster/slot.h>

#define TEXT_OF(x) #x
#define VERSION_TEXT(major, minor, patch) TEXT_OF(major) "." TEXT_OF(minor) "." TEXT_OF(patch)

const char *oneid_version(void)
{
    return VERSION_TEXT(ONEID_VERSION_MAJOR, ONEID_VERSION_MINOR, ONEID_VERSION_PATCH);
}

struct oneid_str oneid_str_of(const char *text)
{
    return text ? (struct oneid_str){text, strlen(text)} : (struct oneid_str){"", 0};
}

const struct oneid_value *oneid_find_value(const struct oneid_value *values, size_t n,
                                           const char *name)
{
    for (size_t i = 0; values && name && i < n; i++) {
        if (values[i].name && strcmp(values[i].name, name) == 0)
            return &values[i];
    }
    return NULL;
}

const struct oneid_identity *oneid_find_identity(const struct oneid_identity *ids, size_t n,
                                                 const char *ns)
{
    for (size_t i = 0; ids && ns && i < n; i++) {
        if (ids[i].ns && strcmp(ids[i].ns, ns) == 0)
            return &ids[i];
    }
    return NULL;
}

void oneid_format(uint64_t id, char out[17])
{
    if (out)
        one_id_format(id, out);
}

bool oneid_parse(const char *text, uint64_t *id)
{
    return text && id && one_id_parse(bytes_of_str(text), id);
}
