target_sources(oneid_ctl PRIVATE people/consent.c)
