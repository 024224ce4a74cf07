/* The commands of oneid-load. Each prints its result to standard output and returns the exit
 * status: 0 success, 1 errors or differences in the answers, 2 the command could not run. */
#ifndef LOAD_COMMANDS_H
#define LOAD_COMMANDS_H

#include <cluster/config.h>
#include <load/options.h>
#include <oneid/oneid.h>

int load_gen(const struct load_options *o, const struct cluster_config *c);
/* run, and its shorthands ingest, get and count. `line` is the command line. */
int load_run(const struct load_options *o, const struct cluster_config *c, const char *line);
int load_report(const struct load_options *o);
int load_check(const struct load_options *o, const struct cluster_config *c);

/* Connects to --router or the file's routers, with room for `in_flight` requests. On failure,
 * prints the error and returns NULL. */
struct oneid_client *load_connect(const struct load_options *o, const struct cluster_config *c,
                                  uint32_t in_flight);
/* Like load_connect, but returns the error in `err`. */
enum error_code load_open_client(const struct load_options *o, const struct cluster_config *c,
                                 uint32_t in_flight, struct oneid_client **out, struct error *err);
/* Prints "oneid-load: ..." on standard error and returns 2. */
int load_fail(const struct error *err);
/* Parses the command line, reads the cluster file, runs the command. */
int load_main(int argc, char **argv);

#endif
