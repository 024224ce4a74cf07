/* A new password: from the terminal, from standard input, or made here. Never from an argument,
 * which other users and the shell's history would see. */
#ifndef CTL_ACCOUNT_PASSWORD_H
#define CTL_ACCOUNT_PASSWORD_H

#include "options.h"

#include <cluster/password.h>

struct new_password {
    char hash[PASSWORD_HASH_SIZE]; /* "": --no-password */
    char made[PASSWORD_MADE_SIZE]; /* of --generate; else "" */
};

/* Returns the exit status, and reports a problem. */
int account_password_get(const struct options *o, struct new_password *out);

#endif
