# Prometheus metrics and their HTTP port. Nodes and routers share it; it needs only base.
oneid_layer(metrics HEADERS include/metrics/http.h include/metrics/metrics.h SOURCES http.c metrics.c
    USES oneid_base
    OWNS PkgConfig::MICROHTTPD Threads::Threads)
