/* An intrusive, circular, doubly linked list. The head is a node without an owner. */
#ifndef PROTO_NET_RING_H
#define PROTO_NET_RING_H

struct ring {
    struct ring *prev, *next;
    void *owner; /* the struct that contains the node; NULL in a head */
};

static inline void ring_init(struct ring *node, void *owner)
{
    *node = (struct ring){node, node, owner};
}

/* The owner of the next node (of the first, after a head). NULL at the end. */
static inline void *ring_next(const struct ring *node)
{
    return node->next->owner;
}

/* Does nothing if the node is already in a list. */
static inline void ring_append(struct ring *head, struct ring *node)
{
    if (node->next != node)
        return;
    node->prev = head->prev;
    node->next = head;
    head->prev->next = node;
    head->prev = node;
}

/* Does nothing if the node is in no list. */
static inline void ring_remove(struct ring *node)
{
    node->prev->next = node->next;
    node->next->prev = node->prev;
    node->prev = node->next = node;
}

/* Removes the first node and returns its owner. NULL: the list is empty. */
static inline void *ring_pop(struct ring *head)
{
    struct ring *first = head->next;
    head->next = first->next;
    head->next->prev = head;
    first->prev = first->next = first;
    return first->owner;
}

#endif
