oneid_layer(offline
    HEADERS include/offline/offline.h
    SOURCES offline.c
    USES oneid_state)
