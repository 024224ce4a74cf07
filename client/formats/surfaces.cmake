target_sources(oneid_formats PRIVATE answer/consents.c)
