oneid_fuzz(NAME fuzz_archive CORPUS corpus/archive USES oneid_archive_inside)
