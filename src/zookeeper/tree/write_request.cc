#include "zookeeper/tree/write_request.h"

#include <cstddef>

namespace quorate::zookeeper::tree {
namespace {

constexpr std::size_t kMinAclBytes = 12;  ///< the smallest ACL record

ByteView read_acl(JuteReader& in) {
  const ByteView from_here = in.rest();
  for (std::size_t left = in.count(kMinAclBytes); left > 0; --left) {
    static_cast<void>(in.int32());
    static_cast<void>(in.string());
    static_cast<void>(in.string());
  }
  return in.ok() ? from_here.substr(0, from_here.size() - in.remaining()) : ByteView();
}

}  // namespace

bool WriteRequest::is_create() const {
  return operation == Operation::create || operation == Operation::create2 ||
         operation == Operation::create_container || operation == Operation::create_ttl ||
         operation == Operation::create_if_not_exists;
}

WriteRequest read_write_request(Operation operation, JuteReader& in) {
  WriteRequest request{.operation = operation, .path = in.string()};
  if (request.is_create()) {
    request.data = in.buffer();
    request.acl = read_acl(in);
    request.flags = in.int32();
    if (operation == Operation::create_ttl) {
      request.ttl_ms = in.int64();
    }
    return request;
  }
  if (operation == Operation::set_data) {
    request.data = in.buffer();
  } else if (operation == Operation::set_acl) {
    request.acl = read_acl(in);
  }
  if (operation == Operation::erase_recursive) {
    request.limit = static_cast<std::uint32_t>(in.int32());
  } else if (operation != Operation::delete_container) {
    request.version = in.int32();
  }
  if (operation == Operation::check_stat) {
    request.stat = Stat::read(in);
  }
  return request;
}

bool is_allowed_in_multi(std::int32_t operation) {
  switch (static_cast<Operation>(operation)) {
    case Operation::create:
    case Operation::create2:
    case Operation::create_container:
    case Operation::create_ttl:
    case Operation::erase:
    case Operation::set_data:
    case Operation::check:
    case Operation::check_not_exists:
    case Operation::create_if_not_exists:
    case Operation::erase_recursive:
    case Operation::check_stat:
    case Operation::try_erase: return true;
    default: return false;
  }
}

bool is_write(std::int32_t operation) {
  switch (static_cast<Operation>(operation)) {
    case Operation::check:
    case Operation::check_not_exists:
    case Operation::check_stat: return false;
    case Operation::set_acl:
    case Operation::multi: return true;
    default: return is_allowed_in_multi(operation);
  }
}

MultiHeader MultiHeader::read(JuteReader& in) {
  const std::int32_t type = in.int32();
  const bool is_last = in.boolean();
  return {type, is_last, in.int32()};
}

void MultiHeader::write(JuteWriter& out) const {
  out.int32(type);
  out.boolean(is_last);
  out.int32(error);
}

}  // namespace quorate::zookeeper::tree
