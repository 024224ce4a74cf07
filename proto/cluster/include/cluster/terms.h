/* The terms of a source or an account: its `permissions`, `assign` and `daily`. Each is a text of
 * lines "KEY=VALUE\n", or NULL for none. Results borrow from that text. */
#ifndef CLUSTER_TERMS_H
#define CLUSTER_TERMS_H

#include <base/emit.h>
#include <cluster/gateways.h>

enum { TERMS_PAIRS_MAX = 16 };                          /* in `assign`, and in `daily` */
enum { TERMS_SCOPE_MAX = 4096, TERMS_VALUE_MAX = 255 }; /* bytes */
enum { TERMS_DAILY_MAX = 1000000000 };

/* Takes the first line off `*lines`. False: there is none. */
bool terms_next(const char **lines, struct bytes *key, struct bytes *value);
/* False: no line has this key. */
bool terms_find(const char *lines, const char *key, struct bytes *value);
/* The allowance of this name, in whole units. False: it has none. */
bool terms_daily(const char *daily, const char *name, int64_t *out);
/* The allowance for giving and cancelling issued coupons. */
#define ALLOWANCE_COUPONS "coupons"
/* False for the allowances enrol, reveal and people. */
bool terms_is_counter(struct bytes allowance);
bool terms_have_scope(const char *permissions);

/* Appends keys of an open YAML mapping, such as ", mask: ['phone'], scope: 'store = s01'". */
void terms_write(const struct cluster_source *s, struct buf *out);
/* The same keys, into an open object. */
void terms_emit(const struct cluster_source *s, struct emit *e);
/* The array `rights`, of a set of enum source_right. */
void rights_emit(unsigned rights, struct emit *e);
/* Its rights, limits and terms, but not its name or key. */
void source_emit(const struct cluster_source *s, struct emit *e);

#endif
