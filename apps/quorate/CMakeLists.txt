quorate_executable(quorate)
set_target_properties(quorate PROPERTIES BUILD_RPATH $ORIGIN/../lib/quorate) # where the Debian package has libstdc++

# The commit has a file of its own, so that a new commit compiles nothing else. The file is written only if it changes.
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/source_commit.cc)
add_custom_target(quorate_commit BYPRODUCTS ${commit_source}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUTPUT=${commit_source} -P ${PROJECT_SOURCE_DIR}/cmake/quorate_commit.cmake)
set_source_files_properties(${commit_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(quorate_parts PRIVATE ${commit_source})

# The sanitizers use their own allocator.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(quorate PRIVATE ${MIMALLOC_LIBRARY})
  target_compile_definitions(quorate PRIVATE QUORATE_MIMALLOC)
endif()
