target_sources(oneid_prepare PRIVATE consent.c)
