#include <proto/frame.h>

#include <stdlib.h>

struct bytes frame_bytes(const struct frame *f)
{
    return f->bytes;
}

enum error_code frame_of_buf(struct frame *f, struct buf *b)
{
    frame_close(f);
    *f = (struct frame){.memory = b->data, .bytes = buf_bytes(b), .full = true};
    *b = (struct buf){0};
    return ERR_OK;
}

enum error_code frame_copy(struct frame *f, struct bytes b)
{
    frame_close(f);
    void *memory = malloc(b.len ? b.len : 1);
    if (!memory)
        return ERR_NOMEM;
    if (b.len)
        memcpy(memory, b.data, b.len);
    *f = (struct frame){.memory = memory, .bytes = bytes_of(memory, b.len), .full = true};
    return ERR_OK;
}

void frame_move(struct frame *to, struct frame *from)
{
    if (to == from)
        return;
    frame_close(to);
    *to = *from;
    *from = (struct frame){0};
}

void frame_close(struct frame *f)
{
    free(f->memory);
    *f = (struct frame){0};
}
