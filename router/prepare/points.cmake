target_sources(oneid_prepare PRIVATE points.c)
