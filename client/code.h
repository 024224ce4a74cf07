/* Maps the errors of the cluster to those of the library. */
#ifndef CLIENT_CODE_H
#define CLIENT_CODE_H

#include <oneid/oneid.h>

#include <base/error.h>

enum oneid_code code_of_error(enum error_code code);

#endif
