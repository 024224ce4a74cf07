/* Asks whether a table is history or news, and names the automations that an import's rows may
 * start, in its preview and its summary. */
#ifndef CTL_NEWS_H
#define CTL_NEWS_H

#include "session.h"

#include <base/emit.h>

/* Zero it to start. It then tells nothing. */
struct news {
    struct oneid_result *list;
    bool is_backfill;
    bool is_stated;  /* by --news */
    bool are_hidden; /* the cluster has had automations, and the key may not list them */
};

/* The import goes on without an answer. */
void news_fetch(struct news *n, struct session *s, bool is_backfill);
/* For a key that may be restricted. It asks only what such a key may, because an alert watches
 * denials. */
void news_fetch_unnamed(struct news *n, struct session *s, bool is_backfill);
bool news_has_automations(const struct news *n);
/* After news_fetch, for a table. False: it has asked for --backfill or --news. */
bool news_is_settled(const struct news *n, const struct options *o);
void news_show_preview(const struct news *n);
void news_show_summary(const struct news *n, FILE *out);
/* Into an object that is open. */
void news_emit(const struct news *n, struct emit *e);
void news_close(struct news *n);

#endif
