/* Checks the options of oneid_open. */
#ifndef CLIENT_OPTIONS_H
#define CLIENT_OPTIONS_H

#include <oneid/oneid.h>

#include <base/error.h>

/* Makes a shallow copy of the library's size, with the defaults filled in. ERR_USAGE. */
enum error_code options_read(const struct oneid_options *given, struct oneid_options *o,
                             struct error *err);

#endif
