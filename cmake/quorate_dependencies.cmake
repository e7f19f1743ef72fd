# Third-party libraries, from Debian 12. A folder names those that it uses in LIBS; no other folder may
# link them. tools/layers.toml has the same rule for includes.
#
#   nghttp2         quorate_rpc, quorate_client   Boost::headers            quorate_server
#   OpenSSL         quorate_rpc, quorate_tls, quorate_client, quorate_server, quorate_api_zookeeper
#   RocksDB         quorate_engine_rocksdb    protobuf                  quorate_proto
#   MIT Kerberos    quorate_kerberos, only its headers: the library is loaded while the program runs
#   zlib            quorate_rpc, quorate_server
#   CLI11, spdlog, yaml-cpp, prometheus-cpp, Snappy   quorate_server
#   mimalloc        the program quorate, in place of the C library's malloc (docs/decisions/allocator.md)
if(NOT QUORATE_PURE_ONLY)
  set(THREADS_PREFER_PTHREAD_FLAG ON)
  find_package(Threads REQUIRED)
  find_package(OpenSSL 3 REQUIRED)
  find_package(ZLIB REQUIRED)
  find_package(Snappy CONFIG REQUIRED)
  find_package(Boost 1.81 REQUIRED)
  find_package(Protobuf 3.21 REQUIRED)
  find_package(RocksDB CONFIG REQUIRED)
  find_package(CLI11 CONFIG REQUIRED)
  find_package(spdlog CONFIG REQUIRED)
  find_package(yaml-cpp CONFIG REQUIRED)
  find_package(prometheus-cpp CONFIG REQUIRED COMPONENTS core)

  find_library(MIMALLOC_LIBRARY mimalloc REQUIRED)
  find_library(NGHTTP2_LIBRARY nghttp2 REQUIRED)
  find_path(NGHTTP2_INCLUDE_DIR nghttp2/nghttp2.h REQUIRED)
  add_library(nghttp2::nghttp2 UNKNOWN IMPORTED)
  set_target_properties(nghttp2::nghttp2 PROPERTIES
    IMPORTED_LOCATION ${NGHTTP2_LIBRARY}
    INTERFACE_INCLUDE_DIRECTORIES ${NGHTTP2_INCLUDE_DIR})

  find_path(GSSAPI_INCLUDE_DIR gssapi/gssapi_ext.h REQUIRED)

  if(QUORATE_TESTS)
    find_package(GTest REQUIRED)
  endif()
endif()
