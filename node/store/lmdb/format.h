/* The file format of LMDB 0.9 on 64-bit machines (MDB_page, MDB_meta, MDB_db, MDB_node in its
 * source), for the checks that read a file without LMDB. Private to disk/. */
#ifndef DISK_FORMAT_H
#define DISK_FORMAT_H

#include <stddef.h>
#include <stdint.h>

enum {
    PAGE_HEADER_BYTES = 16,
    NODE_HEADER_BYTES = 8,
    META_MAGIC = 0xBEEFC0DE - (1LL << 32), /* as int32 */
    META_VERSION = 1,
    PAGE_BRANCH = 0x01,
    PAGE_LEAF = 0x02,
    PAGE_OVERFLOW = 0x04,
    PAGE_META = 0x08,
    NODE_BIG = 0x01,  /* the value is in overflow pages; the node has their number */
    NODE_TREE = 0x02, /* the value is a struct tree: a named database */
    DB_INTEGER_KEY = 0x08,
    DEPTH_MAX = 32,
    N_METAS = 2,
    PAGE_BYTES_MIN = 512,
    PAGE_BYTES_MAX = 65536
};

struct page_header {
    uint64_t number;
    uint16_t pad, flags, lower, upper; /* lower, upper: of overflow pages their count, as u32 */
};

struct tree {
    uint32_t pad; /* of the free list's tree: the page size */
    uint16_t flags, depth;
    uint64_t branch_pages, leaf_pages, overflow_pages, entries, root;
};

struct meta_page {
    struct page_header header;
    int32_t magic;
    uint32_t version;
    uint64_t address, map_bytes;
    struct tree free_tree, main_tree;
    uint64_t last_page, txn;
};

/* In a branch page low, high and flags are the child's number; in a leaf low and high are the
 * value's length. The key follows, then the value. */
struct node {
    uint16_t low, high, flags, key_len;
};

_Static_assert(sizeof(struct page_header) == PAGE_HEADER_BYTES, "LMDB's page header");
_Static_assert(sizeof(struct node) == NODE_HEADER_BYTES, "LMDB's node header");
_Static_assert(sizeof(struct tree) == 48, "LMDB's record of a database");
_Static_assert(sizeof(struct meta_page) == 152, "LMDB's meta page");
_Static_assert(sizeof(size_t) == 8, "LMDB's format depends on the word size");

#define NO_ROOT UINT64_MAX

#endif
