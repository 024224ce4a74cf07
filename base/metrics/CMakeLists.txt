# Figures of a process and the port where they are asked for. Beside base/, since it needs nothing else
# and nodes and routers alike have it.
oneid_layer(metrics HEADERS include/metrics/http.h include/metrics/metrics.h SOURCES http.c metrics.c
    USES oneid_base
    OWNS PkgConfig::MICROHTTPD Threads::Threads)
