/* One file to import, or standard input, as the text that is in it. */
#ifndef CTL_INPUT_H
#define CTL_INPUT_H

#include "options.h"
#include "progress.h"
#include "seal.h"

#include <formats/unpack.h>

/* Zero it to start. */
struct input {
    int fd;
    uint64_t size; /* 0: not known */
    struct unpack *unpack;
    /* May be set. It is called before each read that can block, of a pipe or a terminal. Any code
     * but ERR_OK is the read's. */
    enum error_code (*wait)(void *ctx, int fd);
    void *ctx;
    struct seal *seal;         /* may be set before input_open: the file is read through it */
    struct progress *progress; /* may be set: it follows the reading */
    size_t n_pieces;           /* read through the seal */
    bool is_items;             /* may be set before input_open: it is the file of --items */
    bool follows; /* may be set before input_open: after a live seal, its pipe is read */
    bool may_block;
    uint8_t piece[UNPACK_PIECE_MAX];
};

/* Can it be opened? Reads nothing. */
enum error_code input_check(const char *path, struct error *err);
/* The errors of unpack_open, and ERR_IO; with a seal, each read may give ERR_CONFLICT. Call
 * input_close in any case. */
enum error_code input_open(struct input *in, const char *path, const struct options *o,
                           struct error *err);
void input_close(struct input *in);
/* Waits if there is nothing. The piece lives until the next call; an empty one is the end. */
enum error_code input_read(struct input *in, struct bytes *piece, struct error *err);

#endif
