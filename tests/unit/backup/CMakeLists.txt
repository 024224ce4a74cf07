# Tests of backup/.
oneid_test(NAME test_archive SOURCES test_archive.c archive_rig.c USES oneid_archive_inside THREADS)
