target_sources(prepare PRIVATE points.c)
