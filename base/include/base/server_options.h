/* The command line that the three servers share. */
#ifndef BASE_SERVER_OPTIONS_H
#define BASE_SERVER_OPTIONS_H

#include <base/logger.h>

/* Texts borrow from argv. */
struct server_options {
    const char *config; /* -c */
    const char *log;    /* -l; NULL: standard error */
    long id;            /* of this process in the cluster file */
    bool has_level;
    enum log_level level; /* -L */
    bool wants_help;      /* -h */
    bool lists_routes;    /* -R, which needs no other option */
};

/* `id_letter` is the option that gives the id. `has_routes` allows -R. False: print the usage. */
bool server_options_parse(int argc, char **argv, char id_letter, bool has_routes,
                          struct server_options *out);

#endif
