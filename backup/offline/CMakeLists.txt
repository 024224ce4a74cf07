oneid_layer(offline
    HEADERS include/offline/offline.h include/offline/settle.h include/offline/erased.h
    SOURCES offline.c settle.c erased.c erased_apply.c erased_collect.c
    USES oneid_state oneid_merge)
