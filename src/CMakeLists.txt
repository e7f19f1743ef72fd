# Layer by layer, as tools/layers.toml has them.
set(folders
  base quorum codec env                                                             # 0, 1
  consensus/contract consensus/leadership consensus/prefix_log consensus/raft consensus/paxos consensus/multipaxos consensus/zab protocols # 2
  state state/auth state/kv state/register state/znode zookeeper_data bbolt backup                                                       # 2
  storage peer                                                                      # 3
  group history                                                                     # 4
  service service/kv service/register service/znode node rpc                                                                       # 6
  api/etcd api/gateway api/http api/register api/zookeeper                                                                 # 7
  env_posix tls kerberos engine_rocksdb client scenarios play sim explore ui zookeeper_move server command_line)
foreach(folder IN LISTS folders)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
