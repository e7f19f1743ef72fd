# quorate_proto_library(<name> <root> [EXCEPT <folder>...]): C++ from every .proto under root, generated into the build tree.
# Imports and includes are relative to the root: proto/etcd/rpc.proto is imported as
# "etcd/rpc.proto" and included as "etcd/rpc.pb.h".
#
# The code is generated small and compiled as cold code: requests that reach the log have code of their own (src/etcd/wire).
function(quorate_proto_library name root)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" EXCEPT)
  file(GLOB_RECURSE protos CONFIGURE_DEPENDS ${root}/*.proto)
  foreach(folder IN LISTS arg_EXCEPT)
    file(GLOB excepted ${root}/${folder}/*.proto)
    list(REMOVE_ITEM protos ${excepted})
  endforeach()
  if(NOT protos)
    add_library(${name} INTERFACE)
    return()
  endif()
  set(out ${CMAKE_BINARY_DIR}/proto)
  file(MAKE_DIRECTORY ${out})
  set(generated)
  foreach(proto IN LISTS protos)
    file(RELATIVE_PATH relative ${root} ${proto})
    string(REGEX REPLACE "\\.proto$" "" stem ${relative})
    add_custom_command(
      OUTPUT ${out}/${stem}.pb.cc ${out}/${stem}.pb.h
      COMMAND protobuf::protoc --proto_path=${root} --cpp_out=code_size:${out} ${proto}
      DEPENDS ${protos}
      COMMENT "protoc ${relative}"
      VERBATIM)
    list(APPEND generated ${out}/${stem}.pb.cc ${out}/${stem}.pb.h)
  endforeach()
  add_library(${name} STATIC ${generated})
  target_include_directories(${name} SYSTEM PUBLIC ${out})
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf)
  target_compile_options(${name} PRIVATE -w)
  quorate_unity(${name} 0)
  # Each generated file has its own static `schemas` and so on.
  set(names "#define QUORATE_JOIN_(a, b) a##b\n#define QUORATE_JOIN(a, b) QUORATE_JOIN_(a, b)\n")
  set(no_names "")
  foreach(static schemas file_default_instances file_message_globals _static_init2_)
    string(APPEND names "#define ${static} QUORATE_JOIN(${static}_, QUORATE_PROTO_FILE)\n")
    string(APPEND no_names "#undef ${static}\n")
  endforeach()
  set_target_properties(${name} PROPERTIES UNITY_BUILD_UNIQUE_ID QUORATE_PROTO_FILE
    UNITY_BUILD_CODE_BEFORE_INCLUDE "${names}" UNITY_BUILD_CODE_AFTER_INCLUDE "${no_names}")
  target_compile_options(${name} PRIVATE ${QUORATE_COLD})
endfunction()
