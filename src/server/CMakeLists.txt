quorate_library(quorate_server COLD
  DEPS quorate_node quorate_client quorate_api_etcd quorate_api_gateway quorate_api_http quorate_api_register quorate_api_zookeeper quorate_service_znode quorate_znode quorate_zookeeper_data quorate_register quorate_service_kv quorate_service_register quorate_service quorate_rpc quorate_group quorate_history quorate_protocols quorate_kv quorate_auth quorate_backup quorate_storage
       quorate_peer quorate_tls quorate_kerberos quorate_env_posix quorate_engine_rocksdb quorate_codec quorate_env quorate_base
  LIBS Boost::headers OpenSSL::SSL OpenSSL::Crypto crypt CLI11::CLI11 spdlog::spdlog yaml-cpp prometheus-cpp::core ZLIB::ZLIB Snappy::snappy resolv Threads::Threads)
if(TARGET quorate_server) # not with QUORATE_PURE_ONLY
  target_compile_definitions(quorate_server PRIVATE "QUORATE_VERSION=\"${PROJECT_VERSION}\"")
endif()
