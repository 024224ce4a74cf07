oneid_layer(gateway_run HEADERS include/run/run.h SOURCES health.c reload.c run.c
    USES oneid_gateway_http OWNS Threads::Threads)
