/* Splits a body of the type multipart/form-data (RFC 7578) into its fields. It copies nothing. */
#ifndef FORMATS_MULTIPART_H
#define FORMATS_MULTIPART_H

#include <base/bytes.h>
#include <base/error.h>

struct multipart_field {
    const char *name;
    struct bytes *value;     /* its `data` must be NULL, and stays so if the field is absent */
    struct bytes *file_name; /* may be NULL. Gets its `filename` as it was sent, without NUL */
};

/* `type`: the header Content-Type, or NULL. ERR_INVALID, also for a field that is not among
 * `fields` or comes twice. The error's text repeats nothing of the input. */
enum error_code multipart_read(const char *type, struct bytes body,
                               const struct multipart_field *fields, size_t n, struct error *err);

#endif
