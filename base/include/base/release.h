/* The release of these programs: the version of the CMake project, and of oneid/oneid.h. */
#ifndef BASE_RELEASE_H
#define BASE_RELEASE_H

#define RELEASE "0.7.0"

#endif
