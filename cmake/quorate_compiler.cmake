# Language, warnings and code generation, for every target of the project.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and the scan reads each source once more
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# No flag depends on QUORATE_TESTS, so `./dev up` and `./dev test` share their objects.
#
# Optimised builds keep frame pointers and the names of functions, so that a profile of the shipping binary reads. QUORATE_ASSERT does
# not depend on NDEBUG: assertions stay on everywhere.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
if(QUORATE_INJECTED_BUGS)
  set(CMAKE_CXX_FLAGS_RELEASE "-O1 -DNDEBUG") # compiled more often than it runs long
elseif(CMAKE_SYSTEM_NAME STREQUAL "WASI")
  set(CMAKE_CXX_FLAGS_RELEASE "-Os -DNDEBUG") # every visitor of the lessons downloads it
endif()
if(QUORATE_LINE_TABLES)
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " -g1")
endif()
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
if(QUORATE_SANITIZE)
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1") # a report needs only line numbers
endif()
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")
# For code whose speed does not matter. Programs link this code last: see quorate_hot_libraries().
set(QUORATE_COLD $<IF:$<CONFIG:Release>,-Og,-O0>)
if(CMAKE_SYSTEM_NAME STREQUAL "WASI")
  set(QUORATE_COLD -O1) # the page would grow
endif()
add_compile_options(-fno-omit-frame-pointer "-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=")
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_GENERATOR STREQUAL "Ninja")
  add_compile_options(-fcolor-diagnostics)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(--param=ggc-min-heapsize=524288) # KiB; gcc collects its garbage less often
  add_compile_options(-fno-ipa-icf) # the search for equal functions takes time, and makes the program only a little smaller
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_compile_options(-fno-schedule-insns2) # these processors reorder instructions themselves
  endif()
endif()

if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  if(NOT CMAKE_CXX_FLAGS MATCHES "-m(arch|cpu)=")
    add_compile_options(-march=armv8-a+crc)
  endif()
  add_compile_options(-ffp-contract=off) # a fused multiply-add rounds differently, and a seed must give the same run everywhere
  add_compile_options(-Wno-psabi) # notes about calling conventions before gcc 10
endif()

# Warnings of our own code; generated code gets -w (quorate_proto.cmake).
set(QUORATE_WARNINGS
  -Wall -Wextra -Wpedantic
  -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wold-style-cast -Wcast-qual -Wcast-align
  -Wimplicit-fallthrough -Wextra-semi -Wundef -Wvla -Wformat=2 -Wdouble-promotion
  -Wno-missing-field-initializers) # designated initialisers leave out what keeps its default
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND QUORATE_WARNINGS -Wsuggest-override -Wduplicated-cond -Wlogical-op)
  # At -O2 gcc reports these in its own <string>, <optional> and <expected> (its PR 80635). clang's analysis and the sanitizers look
  # for the same faults.
  list(APPEND QUORATE_WARNINGS -Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds
    -Wno-free-nonheap-object -Wno-dangling-pointer)
else()
  # Deprecations are gcc's to report: clang-tidy takes libstdc++ 12's get_temporary_buffer for ours.
  list(APPEND QUORATE_WARNINGS -Wno-deprecated-declarations -Wsuggest-override -Wthread-safety -Wshadow-field-in-constructor-modified)
endif()

# Warnings are errors with the compiler that CI uses. A newer one has new warnings, and must still build the program.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 17 AND NOT QUORATE_SANITIZE)
  list(APPEND QUORATE_WARNINGS -Werror)
endif()

if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "wasm32")
  set(CMAKE_POSITION_INDEPENDENT_CODE ON)
  add_compile_options(-fno-semantic-interposition) # -fPIC, but calls within a file may be inlined
  include(CheckPIESupported)
  check_pie_supported(LANGUAGES CXX)
  if(QUORATE_SANITIZE)
    add_compile_options(-fsanitize=${QUORATE_SANITIZE} -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${QUORATE_SANITIZE})
    # These checks of every pointer take a third of the compile time. AddressSanitizer reports most of their findings too.
    add_compile_options(-fno-sanitize=null,alignment,vptr,object-size,pointer-overflow)
  else()
    add_compile_options(-fstack-protector-strong -fstack-clash-protection)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
      add_compile_options(-fcf-protection)
    elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
      add_compile_options(-mbranch-protection=standard)
    endif()
    add_compile_definitions($<$<CONFIG:Release>:_FORTIFY_SOURCE=2>)
  endif()
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
  add_link_options(-Wl,-z,relro,-z,now -Wl,-z,noexecstack -Wl,--as-needed)
  add_link_options(-Wl,--build-id) # by it, gdb and perf find the symbols of a stripped program

  find_program(QUORATE_MOLD mold)
  find_program(QUORATE_LLD NAMES ld.lld-22 ld.lld)
  if(QUORATE_MOLD AND NOT CMAKE_CROSSCOMPILING)
    # By default mold returns while a child still has the program open, and running it then fails with "Text file busy".
    add_link_options(-fuse-ld=mold LINKER:--no-fork)
    # A program's own objects are tests or cold code. With the libraries in front, mold keeps their optimised copies of templates and
    # inline functions, and tests run twice as fast.
    string(REPLACE "<OBJECTS>" "<LINK_LIBRARIES> <OBJECTS>" CMAKE_CXX_LINK_EXECUTABLE "${CMAKE_CXX_LINK_EXECUTABLE}")
  elseif(QUORATE_LLD AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    add_link_options(-fuse-ld=lld)
  endif()
endif()
