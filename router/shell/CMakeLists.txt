oneid_layer(serve HEADERS include/serve/serve.h SOURCES audit_file.c exporter.c serve.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_route OWNS Threads::Threads)
