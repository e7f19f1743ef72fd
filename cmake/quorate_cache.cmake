# ccache stands in front of the compiler if it is installed and not turned off (CCACHE_DISABLE). A build directory keeps the choice of
# its first configuration. Otherwise installing ccache would compile everything anew.
#
# With the base directory set and the build directory out of the hash, every clone and every build directory shares one cache.
if(NOT DEFINED QUORATE_CCACHE)
  if(NOT DEFINED ENV{CCACHE_DISABLE})
    find_program(found_ccache ccache NO_CACHE)
  endif()
  if(NOT found_ccache)
    set(found_ccache "")
  endif()
  set(QUORATE_CCACHE "${found_ccache}" CACHE STRING "ccache's path; empty: none")
endif()
if(QUORATE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER
    ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
    ${QUORATE_CCACHE})
endif()
