oneid_layer(restored
    HEADERS include/restored/restored.h
    SOURCES restored.c
    USES oneid_cluster oneid_wal)
