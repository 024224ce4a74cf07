oneid_layer(gateway_http
    HEADERS include/http/chore.h include/http/exchange.h include/http/gateway.h include/http/server.h
            include/http/account.h include/http/allowance.h include/http/listing.h include/http/mirror.h
    SOURCES answer.c client.c connection.c listing.c request.c server.c sources.c tally.c target.c
            account.c callers.c certificate.c chore.c exchange.c mirror.c origin.c shelf.c ticket.c upload.c dry_run.c
            allowance.c audit.c listener.c purse.c
    USES oneid_audit oneid_gateway_loop oneid_client oneid_cluster oneid_entries oneid_formats oneid_metrics oneid_proto oneid_base
    OWNS PkgConfig::GNUTLS PkgConfig::MICROHTTPD PkgConfig::SODIUM)
set_source_files_properties(answer.c listener.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # fopencookie, SO_REUSEPORT
