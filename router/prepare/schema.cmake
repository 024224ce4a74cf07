target_sources(oneid_prepare PRIVATE earning.c exchange.c)
