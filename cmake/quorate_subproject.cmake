# Language and code generation inside another project, in the place of quorate_compiler.cmake. That project's compiler, flags and
# build type apply. What is set here holds only for our directories.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and the scan reads each source once more
set(CMAKE_POSITION_INDEPENDENT_CODE ON) # the user may link the library into a shared object
add_compile_options(-fno-semantic-interposition)
add_compile_options($<$<CONFIG:>:-O2>) # CMake's default is no build type, and so no optimisation
set(QUORATE_COLD $<$<CONFIG:Release>:-O1>)

# The user's compiler may have new warnings, and the user's flags may have -Werror.
set(QUORATE_WARNINGS -w)
