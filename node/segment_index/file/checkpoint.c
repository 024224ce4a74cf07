/* Decides at each checkpoint between appending the changes and saving the whole index. */
#include "file_internal.h"

/* Applying this many changes takes a start two to three seconds in a large shard. */
enum { REPLAY_WORK_MAX = 7000000 };

void index_freeze(struct index *ix, bool is_whole)
{
    struct saved *s = &ix->saved;
    bool has_gap = !ix->is_recording || s->frozen.list.bytes.len > 0;
    s->is_continued =
        s->is_continued && !is_whole && !has_gap && !ix->core.watches.has_changed_joins;
    ix->core.watches.has_changed_joins = false;
    buf_free(&s->frozen.list.bytes);
    s->frozen = ix->recent;
    s->frozen.work = changes_take_work(&ix->core, ix->recent.work);
    ix->recent = (struct changes_frame){.after = ix->applied};
    ix->is_recording = true;
}

static bool may_append(const struct saved *s)
{
    return s->is_continued && s->changes.bytes + s->frozen.list.bytes.len <= s->file_bytes &&
           s->changes.work + s->frozen.work <= REPLAY_WORK_MAX;
}

enum error_code index_save_frozen(struct index *ix, const char *path, uint64_t cluster_id,
                                  uint16_t shard, const atomic_bool *is_urgent, struct error *err)
{
    struct saved *s = &ix->saved;
    enum error_code code = ERR_OK;
    if (!may_append(s))
        code = file_save(ix, path, &(struct file_owner){cluster_id, shard, 0}, is_urgent, err);
    else if (s->frozen.list.bytes.len > 0)
        code = changes_file_append(&s->changes, path, &s->frozen, is_urgent, err);
    s->is_continued = code == ERR_OK;
    buf_free(&s->frozen.list.bytes);
    s->frozen.work = 0;
    return code;
}

enum error_code index_save(struct index *ix, const char *path, uint64_t cluster_id, uint16_t shard,
                           uint64_t store_index, struct error *err)
{
    ix->saved.is_continued = false;
    return file_save(ix, path, &(struct file_owner){cluster_id, shard, store_index}, NULL, err);
}
