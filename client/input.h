/* Checks the application's arguments and converts them for the codec.
 *
 * An input remembers the first mistake, and later conversions stay safe. So an operation converts
 * all its arguments, and client_start checks once. Strings are borrowed unless `copies` is set. */
#ifndef CLIENT_INPUT_H
#define CLIENT_INPUT_H

#include "builder.h"

/* Zero-initialised is ready. */
struct input {
    struct builder memory;
    bool copies;                    /* the converted values must outlive the arguments */
    const char *argument, *mistake; /* static texts; NULL: no mistake so far */
};

void input_refuse(struct input *in, const char *argument, const char *mistake);

/* The size of a struct up to the end of a field. */
#define SIZE_THROUGH(type, field) (offsetof(type, field) + sizeof(((type *)0)->field))
/* A later field must not lie in the padding of an older caller's struct. */
#define ASSERT_ENDS_WITH(type, field)                                                              \
    _Static_assert(sizeof(type) == SIZE_THROUGH(type, field),                                      \
                   #type " must end with " #field ", without padding")
/* Copies a struct that begins with its size. Fields that an older caller lacks become 0, and after
 * a mistake all do. `first_size` is the size in the first release of this soname. */
void input_sized(struct input *in, const char *argument, const void *from, size_t first_size,
                 void *to, size_t size);

/* Returns room for the converted elements of `from`. NULL: there are none, or see the mistake. */
void *input_array(struct input *in, const char *argument, const void *from, size_t n, size_t size);
struct bytes input_str(struct input *in, const char *argument, struct oneid_str s);
struct bytes *input_strs(struct input *in, const char *argument, const struct oneid_str *from,
                         size_t n);
struct bytes *input_texts(struct input *in, const char *argument, const char *const *from,
                          size_t n);
struct named_value *input_values(struct input *in, const char *argument,
                                 const struct oneid_value *from, size_t n);
/* The identities of an event. The router judges empty namespaces. */
struct named_identity *input_identities(struct input *in, const struct oneid_identity *from,
                                        size_t n);
struct named_identity input_identity(struct input *in, const struct oneid_identity *id);
/* A request for an aspect of the person of `id`, or of `person` if `id` is NULL. */
struct request input_person(struct input *in, enum aspect aspect, const struct oneid_identity *id,
                            one_id person);

#endif
