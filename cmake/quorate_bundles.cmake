# Related folders are compiled as one file, a bundle. So the compiler reads their headers and instantiates their templates only once
# (docs/internals/design/code.md#build-time). The unit tests link the same objects as the programs.
#
# A name in an anonymous namespace must be unique among the folders of a bundle that have the same namespace. A folder that is in no
# bundle is compiled as one file of its own.

# quorate_bundle(<first> <other>...): the library of the folder <first> gets the sources of the others, and its flags apply to them.
# It must come before them in tools/layers.toml.
macro(quorate_bundle first)
  set(bundle_${first} ${first} ${ARGN})
  foreach(folder ${first} ${ARGN})
    set(bundle_of_${folder} ${first})
  endforeach()
endmacro()

# No bundle should take much longer than src/server, or a machine with many cores waits for it.
if(QUORATE_UNITY)
  quorate_bundle(base codec env consensus/quorum consensus/contract consensus/leadership consensus/replicated_log consensus/raft
    consensus/paxos consensus/multipaxos consensus/zab consensus/protocols group/state_machine)
  # The first edit of a source compiles the rest of its bundle again. So group and service, which change often, are in no bundle.
  quorate_bundle(env/memory net/peer admission/memory wal)
  quorate_bundle(node/history cluster/recovery node/health node/context cluster node)
  quorate_bundle(simulator/world simulator/sim)
  quorate_bundle(env/posix net/tls)
  quorate_bundle(library/state library/service)
  # No bundle has both a folder that the library needs and one that it does not need (quorate_public.cmake).
  quorate_bundle(env/rocksdb net/rpc net/threads net/kerberos net/client admission/port)
  quorate_bundle(doctor/diagnosis backup)
  quorate_bundle(server/ui server server/command_line)
  quorate_bundle(terminal net/client/http backup/storage doctor)
  # The products. No bundle has both platform and product, so a program links only the products that it lists.
  quorate_bundle(etcd/wire etcd/auth etcd/store etcd/files/bbolt etcd/files/backup etcd/service/cost etcd/service)
  quorate_bundle(zookeeper/tree zookeeper/files/format zookeeper/service/audit zookeeper/service register/store register/service)
  quorate_bundle(ranges/mvcc ranges/store ranges/range_table ranges/placement ranges/service ranges/transactions ranges/admin)
  quorate_bundle(etcd/api etcd/gateway etcd/http zookeeper/api register/api ranges/tikv)
  quorate_bundle(etcd/files etcd/hosting zookeeper/migration zookeeper/config zookeeper/files zookeeper/hosting
    register/client register/hosting ranges/hosting)
  quorate_bundle(etcd/backup zookeeper/backup ranges/backup)
endif()

# A compiler needs up to 1.6 GB for a bundle. And more compilers than cores only push each other out of the processor's cache.
if(QUORATE_UNITY AND PROJECT_IS_TOP_LEVEL)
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
    string(REPLACE ${PROJECT_SOURCE_DIR}/src/ ${QUORATE_SRC}/ source ${PROJECT_SOURCE_DIR}/${source})
    set_source_files_properties(${source} TARGET_DIRECTORY ${target} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  endforeach()
endfunction()
