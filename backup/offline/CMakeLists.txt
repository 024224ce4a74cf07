oneid_layer(offline
    HEADERS include/offline/offline.h include/offline/settle.h include/offline/erased.h
    SOURCES offline.c settle.c
    USES oneid_state oneid_merge)
