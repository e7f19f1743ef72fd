# ccache stands in front of the compiler if it is installed. -DQUORATE_CCACHE= turns it off, and so does CCACHE_DISABLE=1 for one build.
#
# With the base directory set and the build directory out of the hash, every clone and every build directory shares one cache.
find_program(QUORATE_CCACHE ccache DOC "ccache's path; empty: none")
if(QUORATE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER
    ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
    ${QUORATE_CCACHE})
endif()
