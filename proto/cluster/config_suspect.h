/* Finds characters in YAML that stand where its syntax would, but are not ASCII. YAML takes them
 * for text, so its own errors point elsewhere, or there is none. */
#ifndef CLUSTER_CONFIG_SUSPECT_H
#define CLUSTER_CONFIG_SUSPECT_H

#include <base/bytes.h>

/* Each includes those before it. */
enum suspicion {
    SUSPECT_ALWAYS,   /* a curly quote, a comma in brackets, a space beside a value */
    SUSPECT_IN_ERROR, /* a colon or a bracket, which a name may well have */
    SUSPECT_IN_VALUE  /* any in a value, such as a full-width digit */
};

/* The offset of the first one in these lines, which count from 0; text.len: there is none. Comments
 * and quoted texts have none. */
size_t config_find_suspect(struct bytes text, size_t first_line, size_t last_line,
                           enum suspicion level);

#endif
