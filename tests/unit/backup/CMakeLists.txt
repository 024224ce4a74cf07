# Tests of backup/.
