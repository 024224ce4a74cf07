/* The content of labels, bases and rounds (archive.proto). Encoders append. Decoders check every
 * bound, and return false for damage. No I/O. */
#ifndef ARCHIVE_MANIFEST_H
#define ARCHIVE_MANIFEST_H

#include <archive/archive.h>
#include <cluster/config.h>

enum { MANIFEST_BYTES_MAX = 1 << 20, COPY_PIECES_MAX = 9999999 };

void label_encode(const char *cluster, bool is_encrypted, struct buf *out);
/* Free `*cluster`. */
bool label_decode(struct bytes in, char **cluster, bool *is_encrypted);

/* Without the generation and the id, which are in the name. */
void base_encode(const struct archive_base *b, const char *cluster, struct buf *out);
bool base_decode(struct bytes in, struct archive_base *out);
/* Free `*cluster`. */
bool base_decode_cluster(struct bytes in, char **cluster);

/* A round as it is stored. The rounds of a *chain* continue each other in all shards. */
struct round {
    uint64_t number; /* from its name; 0: none */
    uint64_t chain;  /* the number of its chain's first round */
    enum archive_writer writer;
    size_t n_shards;
    struct archive_part parts[CLUSTER_SHARDS_MAX]; /* last.index 0: the shard has not begun */
    uint64_t since[CLUSTER_SHARDS_MAX];            /* the first index after the shard's last gap */
};

void round_encode(const struct round *r, struct buf *out);
/* The entries borrow from `in`. */
bool round_decode(struct bytes in, uint64_t number, struct round *out);

/* Does it have exactly the entries from `first` to last.index? */
bool part_is_whole(const struct archive_part *p);
/* Makes a whole part begin behind `end`, which is at least first - 1. */
void part_skip_to(struct archive_part *p, struct archive_point end);

#endif
