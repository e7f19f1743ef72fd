# Third-party libraries, in the versions of Debian 12 or later. tools/layers.toml says which folders include and link each of them.
set(THREADS_PREFER_PTHREAD_FLAG ON)
if(QUORATE_LIBRARY_ONLY)
  find_package(Threads REQUIRED)
  if(NOT DEFINED QUORATE_TLS)
    find_package(OpenSSL 3)
  elseif(QUORATE_TLS)
    find_package(OpenSSL 3 REQUIRED)
  endif()
  option(QUORATE_TLS "TLS between the members, with OpenSSL" ${OpenSSL_FOUND})
elseif(NOT QUORATE_PURE_ONLY)
  set(QUORATE_TLS ON)
  find_package(Threads REQUIRED)
  find_package(OpenSSL 3 QUIET)
  find_package(ZLIB QUIET)
  find_package(CURL 7.87 QUIET)
  # Only protobuf's own package file names Abseil, which it needs since version 22. Debian has no such file.
  find_package(Protobuf CONFIG QUIET)
  if(NOT Protobuf_FOUND)
    find_package(Protobuf 3.21 QUIET)
  endif()
  foreach(package Snappy RocksDB CLI11 spdlog yaml-cpp prometheus-cpp)
    find_package(${package} CONFIG QUIET)
  endforeach()
  find_library(MIMALLOC_LIBRARY mimalloc)
  find_path(MIMALLOC_INCLUDE_DIR mimalloc.h PATH_SUFFIXES mimalloc)
  find_library(NGHTTP2_LIBRARY nghttp2)
  find_path(NGHTTP2_INCLUDE_DIR nghttp2/nghttp2.h)
  find_library(ZSTD_LIBRARY zstd)
  find_path(ZSTD_INCLUDE_DIR zstd.h)
  find_path(GSSAPI_INCLUDE_DIR gssapi/gssapi_ext.h)
  find_path(CRYPT_INCLUDE_DIR crypt.h)
  if(TARGET protobuf::protoc)
    set(has_protoc ON)
  endif()

  # The variable that is true if a library was found, its name, and its package in Debian.
  set(required
    "OpenSSL_FOUND|OpenSSL 3|libssl-dev" "ZLIB_FOUND|zlib|zlib1g-dev" "Protobuf_FOUND|protobuf 3.21|libprotobuf-dev"
    "has_protoc|protoc|protobuf-compiler" "Snappy_FOUND|Snappy|libsnappy-dev" "RocksDB_FOUND|RocksDB|librocksdb-dev"
    "CLI11_FOUND|CLI11|libcli11-dev" "spdlog_FOUND|spdlog|libspdlog-dev" "yaml-cpp_FOUND|yaml-cpp|libyaml-cpp-dev"
    "prometheus-cpp_FOUND|prometheus-cpp|prometheus-cpp-dev" "MIMALLOC_LIBRARY|mimalloc|libmimalloc-dev"
    "CURL_FOUND|libcurl 7.87|libcurl4-openssl-dev" "ZSTD_INCLUDE_DIR|zstd|libzstd-dev"
    "NGHTTP2_INCLUDE_DIR|nghttp2|libnghttp2-dev" "GSSAPI_INCLUDE_DIR|MIT Kerberos|libkrb5-dev" "CRYPT_INCLUDE_DIR|libxcrypt|libcrypt-dev")
  if(QUORATE_TESTS OR QUORATE_FUZZ)
    find_package(GTest QUIET)
    list(APPEND required "GTest_FOUND|GoogleTest, unless -DQUORATE_TESTS=OFF|libgtest-dev")
  endif()
  set(missing "")
  foreach(library IN LISTS required)
    string(REGEX MATCH "^(.*)\\|(.*)\\|(.*)$" library "${library}")
    if(NOT ${CMAKE_MATCH_1})
      string(APPEND missing "  ${CMAKE_MATCH_2} (Debian and Ubuntu: ${CMAKE_MATCH_3})\n")
    endif()
  endforeach()
  if(missing)
    message(FATAL_ERROR "These libraries and their headers are missing:\n${missing}Install them, or let `./dev build` do it.")
  endif()

  add_library(nghttp2::nghttp2 UNKNOWN IMPORTED)
  set_target_properties(nghttp2::nghttp2 PROPERTIES
    IMPORTED_LOCATION ${NGHTTP2_LIBRARY}
    INTERFACE_INCLUDE_DIRECTORIES ${NGHTTP2_INCLUDE_DIR})
  add_library(quorate_zstd UNKNOWN IMPORTED)
  set_target_properties(quorate_zstd PROPERTIES IMPORTED_LOCATION ${ZSTD_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES ${ZSTD_INCLUDE_DIR})
  if(NOT TARGET yaml-cpp::yaml-cpp) # before version 0.8
    add_library(yaml-cpp::yaml-cpp ALIAS yaml-cpp)
  endif()
endif()
