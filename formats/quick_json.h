/* Reads a valid JSON object into jansson's values in about half of jansson's time, which takes its
 * input a byte at a time. Escapes and unusual numbers are still left to jansson. */
#ifndef FORMATS_QUICK_JSON_H
#define FORMATS_QUICK_JSON_H

#include <base/bytes.h>

#include <jansson.h>

/* What json_loadb gives, or NULL: then ask json_loadb, which has the value or the reason. Of the
 * flags only JSON_REJECT_DUPLICATES counts. */
json_t *quick_json_load(struct bytes text, size_t flags);

#endif
