target_sources(oneid_formats PRIVATE table/csv_guess_outlet.c)
