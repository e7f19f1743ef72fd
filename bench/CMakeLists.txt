# Micro benchmarks: the CPU time and allocations of one part alone. Run them by hand.
function(quorate_bench name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "DEPS;LIBS")
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE ${arg_DEPS} ${arg_LIBS})
  target_compile_options(${name} PRIVATE ${QUORATE_WARNINGS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
endfunction()

quorate_bench(kv_bench DEPS quorate_etcd_store)
quorate_bench(relay DEPS quorate_env_posix)
quorate_bench(znode_load LIBS OpenSSL::SSL)
quorate_bench(bare_server)
quorate_bench(library_node DEPS quorate::quorate)
quorate_bench(range_scale DEPS quorate_ranges_sim quorate_consensus_protocols)
if(NOT QUORATE_SANITIZE) # the server's allocator; the sanitizers use their own
  target_link_libraries(range_scale PRIVATE ${MIMALLOC_LIBRARY})
endif()
