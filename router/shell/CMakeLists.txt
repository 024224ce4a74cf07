oneid_layer(router_shell
    HEADERS include/shell/service.h
    SOURCES audit_file.c exporter.c job_files.c serve.c service.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_net_zmq oneid_router_core
    OWNS Threads::Threads)
