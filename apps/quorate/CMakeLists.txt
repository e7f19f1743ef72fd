quorate_executable(quorate)

# The sanitizers bring an allocator of their own.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(quorate PRIVATE ${MIMALLOC_LIBRARY})
  target_compile_definitions(quorate PRIVATE QUORATE_MIMALLOC)
endif()
