# A build without tests is usually a single full build. It compiles related folders as one file, a bundle. So the compiler
# reads their headers and instantiates their templates only once (docs/decisions/time-of-a-build.md).
#
# A name in an anonymous namespace must be unique among the folders of a bundle that have the same namespace. The step
# injected-bugs of `./dev verify` compiles the bundles. A folder that is in no bundle is compiled as one file of its own.

# quorate_bundle(<first> <other>...): the library <first> gets the sources of the others, and its flags apply to them. It must
# come before them in src/CMakeLists.txt. The names are without "quorate_".
macro(quorate_bundle first)
  foreach(other ${ARGN})
    set(bundle_of_quorate_${other} quorate_${first})
  endforeach()
endmacro()

# No bundle should take much longer than src/server, or a machine with many cores waits for it.
if(QUORATE_UNITY AND NOT QUORATE_TESTS)
  quorate_bundle(base quorum codec env contract leadership prefix_log raft paxos multipaxos zab protocols state)
  quorate_bundle(auth kv bbolt backup service_kv)
  quorate_bundle(znode zookeeper_data service_znode)
  quorate_bundle(register storage peer group history service service_register node)
  quorate_bundle(rpc api_etcd api_gateway api_http api_register api_zookeeper)
  quorate_bundle(env_posix tls kerberos engine_rocksdb client)
  quorate_bundle(ui zookeeper_move command_line)

  # A compiler needs up to 1.6 GB for a bundle. And more compilers than cores only push each other out of the processor's cache.
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  if(EXISTS /sys/fs/cgroup/memory.max)
    file(STRINGS /sys/fs/cgroup/memory.max container_bytes REGEX "^[0-9]+$")
  endif()
  if(container_bytes)
    math(EXPR memory_mib "${container_bytes} >> 20")
  endif()
  math(EXPR compilers "${memory_mib} / 1800")
  if(compilers GREATER cores)
    set(compilers ${cores})
  endif()
  if(compilers LESS 1)
    set(compilers 1)
  endif()
  set(CMAKE_JOB_POOLS compilers=${compilers} CACHE STRING "How many compilers run at once")
  set(CMAKE_JOB_POOL_COMPILE compilers)
endif()

# quorate_compile_edited_alone(<target>): takes the sources that somebody works on out of their bundle, so that the next change
# of them compiles in seconds. `./dev` sets QUORATE_EDITED to the sources that differ from the last commit.
function(quorate_compile_edited_alone target)
  string(REPLACE "," ";" edited "${QUORATE_EDITED}")
  foreach(source IN LISTS edited)
    set_source_files_properties(${CMAKE_SOURCE_DIR}/${source} TARGET_DIRECTORY ${target} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  endforeach()
endfunction()
