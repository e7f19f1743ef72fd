quorate_executable(quorate)

# The sanitizers use their own allocator.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(quorate PRIVATE ${MIMALLOC_LIBRARY})
  target_compile_definitions(quorate PRIVATE QUORATE_MIMALLOC)
endif()
