/* The file `<index>.changes`: what has changed since the index file was written, one frame for each
 * checkpoint. The checksums form a chain that begins with the index file's, so no frame is valid in
 * another place or beside another index file. */
#ifndef SEGMENT_INDEX_CHANGES_FILE_H
#define SEGMENT_INDEX_CHANGES_FILE_H

#include "changes.h"

/* The valid part of the file. */
struct changes_file {
    uint64_t bytes;    /* 0: there is none */
    uint64_t checksum; /* of the last frame, or of the index file */
    uint64_t work;     /* of applying it, see changes_take_work */
};

struct changes_frame {
    struct changes list;
    uint64_t after; /* the log index that it begins after */
    uint64_t work;
};

/* Durable on ERR_OK. Trickles (base/trickle.h) until `*is_urgent`. */
enum error_code changes_file_append(struct changes_file *f, const char *index_path,
                                    const struct changes_frame *frame, const atomic_bool *is_urgent,
                                    struct error *err);
/* Applies the frames up to the first that is torn or damaged. `f` has only the index file's
 * checksum at first. Removes a file that has no valid frame. After an error the core is of no
 * use. */
enum error_code changes_file_replay(struct changes_file *f, const char *index_path, struct core *c,
                                    struct error *err);
/* Durably; the file need not exist. */
enum error_code changes_file_remove(const char *index_path, const atomic_bool *is_urgent,
                                    struct error *err);

#endif
