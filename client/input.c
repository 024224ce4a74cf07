#include "input.h"

#include <proto/budget.h>
#include <proto/facts.h>

enum {
    ELEMENTS_MAX = 65536, /* of one array; request_check has the real bounds */
    STRUCT_MAX = 4096     /* a larger size is garbage */
};

void input_refuse(struct input *in, const char *argument, const char *mistake)
{
    if (in->mistake)
        return;
    in->argument = argument;
    in->mistake = mistake;
}

static const char *copy_sized(const char *from, size_t first_size, void *to, size_t size)
{
    size_t given;
    memcpy(&given, from, sizeof given);
    if (given < first_size || given > STRUCT_MAX)
        return "wrong size; set .size to the sizeof of the struct";
    for (size_t i = size; i < given; i++) {
        if (from[i])
            return "a field is set that this library does not know; update the library";
    }
    memcpy(to, from, given < size ? given : size);
    return NULL;
}

void input_sized(struct input *in, const char *argument, const void *from, size_t first_size,
                 void *to, size_t size)
{
    memset(to, 0, size);
    const char *mistake = from ? copy_sized(from, first_size, to, size) : "the pointer is NULL";
    if (mistake)
        input_refuse(in, argument, mistake);
}

void *input_array(struct input *in, const char *argument, const void *from, size_t n, size_t size)
{
    if (n == 0)
        return NULL;
    if (from && n <= ELEMENTS_MAX)
        return builder_array(&in->memory, n, size);
    input_refuse(in, argument, from ? "too many elements" : "the array is NULL");
    return NULL;
}

struct bytes input_str(struct input *in, const char *argument, struct oneid_str s)
{
    if (s.len > (s.data ? CLIENT_MESSAGE_MAX : 0)) {
        input_refuse(in, argument, s.data ? "a string is too long" : "a string is NULL");
        return bytes_of(NULL, 0);
    }
    if (in->copies)
        s = builder_str(&in->memory, bytes_of(s.data, s.len));
    return bytes_of(s.data, s.len);
}

static struct bytes name_of(struct input *in, const char *argument, const char *name)
{
    if (!name)
        input_refuse(in, argument, "a name is NULL");
    return input_str(in, argument, (struct oneid_str){name, name ? strlen(name) : 0});
}

struct bytes *input_strs(struct input *in, const char *argument, const struct oneid_str *from,
                         size_t n)
{
    struct bytes *to = input_array(in, argument, from, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = input_str(in, argument, from[i]);
    return to;
}

struct bytes *input_texts(struct input *in, const char *argument, const char *const *from, size_t n)
{
    struct bytes *to = input_array(in, argument, from, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = name_of(in, argument, from[i]);
    return to;
}

static struct named_value value_of(struct input *in, const char *argument,
                                   const struct oneid_value *v)
{
    struct named_value to = {.name = name_of(in, argument, v->name)};
    switch (v->type) {
    case ONEID_NULL:
        to.type = VALUE_NULL;
        return to;
    case ONEID_INTEGER:
        to.type = VALUE_INTEGER;
        to.integer = v->integer;
        return to;
    case ONEID_REAL:
        to.type = VALUE_REAL;
        to.real = v->real;
        return to;
    case ONEID_TEXT:
        to.type = VALUE_TEXT;
        to.text = input_str(in, argument, v->text);
        return to;
    case ONEID_LIST:
        to.type = VALUE_LIST;
        to.list = input_strs(in, argument, v->list, v->n_list);
        to.n_list = v->n_list;
        return to;
    }
    input_refuse(in, argument, "a value has no known type; set .type");
    return to;
}

struct named_value *input_values(struct input *in, const char *argument,
                                 const struct oneid_value *from, size_t n)
{
    struct named_value *to = input_array(in, argument, from, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = value_of(in, argument, &from[i]);
    return to;
}

static struct named_identity identity_of(struct input *in, const char *argument,
                                         const struct oneid_identity *id)
{
    return (struct named_identity){name_of(in, argument, id->ns),
                                   input_str(in, argument, id->value)};
}

struct named_identity *input_identities(struct input *in, const struct oneid_identity *from,
                                        size_t n)
{
    struct named_identity *to = input_array(in, "ids", from, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = identity_of(in, "ids", &from[i]);
    return to;
}

struct named_identity input_identity(struct input *in, const struct oneid_identity *id)
{
    if (!id || !id->ns || !id->ns[0]) {
        input_refuse(in, "identity", id ? "the namespace is missing" : "the pointer is NULL");
        return (struct named_identity){0};
    }
    struct named_identity to = identity_of(in, "identity", id);
    if (to.ns.len + to.value.len > EVENT_MAX_SIZE) /* it may be for a later request of the call */
        input_refuse(in, "identity", "more than 32 KiB");
    return to;
}

struct request input_person(struct input *in, enum aspect aspect, const struct oneid_identity *id,
                            one_id person)
{
    struct request r = {.type = REQUEST_PROFILE, .aspect = aspect};
    if (id)
        r.id = input_identity(in, id);
    else
        r.profile = person;
    return r;
}
