# What users of the library get: the targets quorate::quorate, quorate::simulate and quorate::c, and the rules that install them.
#
# Each consists of the objects that the folders' libraries have compiled. So a build of everything compiles nothing twice.

# How the folders of src/library see include/quorate (tools/layers.toml).
add_library(quorate_public_headers INTERFACE)
target_include_directories(quorate_public_headers INTERFACE ${PROJECT_SOURCE_DIR}/include)
target_compile_definitions(quorate_public_headers INTERFACE QUORATE_INTERNAL)
if(NOT QUORATE_TLS)
  target_compile_definitions(quorate_public_headers INTERFACE QUORATE_WITHOUT_TLS)
endif()
if(NOT QUORATE_ZSTD)
  target_compile_definitions(quorate_public_headers INTERFACE QUORATE_WITHOUT_ZSTD)
endif()

# quorate_archive(<name> <file> <folder>...): the target quorate::<name>, which is lib<file>.a with the objects of these folders.
function(quorate_archive name file)
  quorate_names(libraries ${ARGN})
  set(objects "")
  foreach(library IN LISTS libraries)
    get_target_property(whole ${library} ALIASED_TARGET)
    get_target_property(type ${library} TYPE)
    if(NOT whole AND type STREQUAL "STATIC_LIBRARY")
      list(APPEND objects $<TARGET_OBJECTS:${library}>)
    endif()
  endforeach()
  add_library(lib${file} STATIC ${objects})
  add_library(quorate::${name} ALIAS lib${file})
  set_target_properties(lib${file} PROPERTIES OUTPUT_NAME ${file} EXPORT_NAME ${name} LINKER_LANGUAGE CXX)
endfunction()

quorate_needed(runtime_folders library/runtime)
quorate_archive(quorate quorate ${runtime_folders})
target_include_directories(libquorate INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
target_compile_features(libquorate INTERFACE cxx_std_17)
target_link_libraries(libquorate INTERFACE Threads::Threads)
if(QUORATE_TLS)
  target_link_libraries(libquorate PRIVATE OpenSSL::SSL OpenSSL::Crypto)
endif()
if(QUORATE_ZSTD)
  target_link_libraries(libquorate PRIVATE $<BUILD_INTERFACE:${ZSTD_LIBRARY}>) # quorate-config.cmake finds it again
endif()

quorate_needed(simulate_folders library/sim)
list(REMOVE_ITEM simulate_folders ${runtime_folders})
quorate_archive(simulate quorate_simulate ${simulate_folders})
target_link_libraries(libquorate_simulate INTERFACE libquorate ${CMAKE_DL_LIBS})

# The C interface is a shared library that contains libquorate. Its SOVERSION changes only if c.h breaks its ABI.
set(exports ${PROJECT_SOURCE_DIR}/src/library/c/exports.map)
add_library(libquorate_c SHARED $<TARGET_OBJECTS:quorate_library_c>)
add_library(quorate::c ALIAS libquorate_c)
set_target_properties(libquorate_c PROPERTIES OUTPUT_NAME quorate_c EXPORT_NAME c LINKER_LANGUAGE CXX SOVERSION 1 LINK_DEPENDS ${exports})
target_include_directories(libquorate_c INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
target_link_libraries(libquorate_c PRIVATE libquorate)
target_link_options(libquorate_c PRIVATE LINKER:--version-script=${exports})
if(NOT QUORATE_LIBRARY_ONLY)
  target_link_options(libquorate_c PRIVATE -static-libstdc++) # the packaged library must load on Debian 12, whose libstdc++ is older
endif()

# The rules for installing always exist, because a project can export a target only if what that links is exported too.
option(QUORATE_INSTALL "Install the library" ${PROJECT_IS_TOP_LEVEL})
if(QUORATE_INSTALL)
  include(GNUInstallDirs)
  set(scope "")
else()
  set_target_properties(libquorate libquorate_simulate libquorate_c PROPERTIES EXCLUDE_FROM_ALL ON) # built if something links them
  set(scope COMPONENT quorate EXCLUDE_FROM_ALL)
  set(CMAKE_INSTALL_LIBDIR lib) # GNUInstallDirs would change that project's cache
  set(CMAKE_INSTALL_INCLUDEDIR include)
endif()

set(libdir ${CMAKE_INSTALL_LIBDIR})
install(TARGETS libquorate libquorate_simulate libquorate_c EXPORT quorate
  ARCHIVE DESTINATION ${libdir} ${scope} LIBRARY DESTINATION ${libdir} ${scope} INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(EXPORT quorate NAMESPACE quorate:: FILE quorate-targets.cmake DESTINATION ${libdir}/cmake/quorate ${scope})
export(EXPORT quorate NAMESPACE quorate:: FILE ${PROJECT_BINARY_DIR}/quorate-targets.cmake)
if(NOT QUORATE_INSTALL)
  return()
endif()

include(CMakePackageConfigHelpers)
set(package ${PROJECT_BINARY_DIR}/package)
install(DIRECTORY include/quorate TYPE INCLUDE FILES_MATCHING PATTERN *.h)
configure_file(cmake/package/quorate-config.cmake.in ${package}/quorate-config.cmake @ONLY)
write_basic_package_version_file(${package}/quorate-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${package}/quorate-config.cmake ${package}/quorate-config-version.cmake DESTINATION ${libdir}/cmake/quorate)

# The files for pkg-config have relative paths, so that `cmake --install --prefix` works.
file(RELATIVE_PATH to_headers ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
set(required_packages "")
if(QUORATE_TLS)
  list(APPEND required_packages "libssl >= 3" "libcrypto >= 3")
endif()
if(QUORATE_ZSTD)
  list(APPEND required_packages libzstd)
endif()
list(JOIN required_packages ", " required_packages)
foreach(file quorate.pc quorate-simulate.pc quorate-c.pc)
  configure_file(cmake/package/${file}.in ${package}/${file} @ONLY)
  install(FILES ${package}/${file} DESTINATION ${libdir}/pkgconfig)
endforeach()
