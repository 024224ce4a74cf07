# oneidctl uses it too.
oneid_layer(gateway_begin
    HEADERS include/begin/begin.h
    SOURCES begin.c
    USES oneid_client oneid_cluster)
