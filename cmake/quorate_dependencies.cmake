# Third-party libraries, from Debian 12. tools/layers.toml says which folders include and link each of them.
if(NOT QUORATE_PURE_ONLY)
  set(THREADS_PREFER_PTHREAD_FLAG ON)
  find_package(Threads REQUIRED)
  find_package(OpenSSL 3 REQUIRED)
  find_package(ZLIB REQUIRED)
  find_package(Snappy CONFIG REQUIRED)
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
