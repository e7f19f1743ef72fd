#pragma once
// Builds client requests for tests, and parses the responses.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/stat.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper::tree::test {

inline const Acl kOpen{{31, {"world", "anyone"}}};

struct Creation {
  std::string path;
  std::optional<std::string> data = "";
  CreateMode mode = CreateMode::persistent;
  Acl acl = kOpen;
  std::optional<std::int64_t> ttl_ms{};  ///< for create_ttl
};

inline std::string create_body(const Creation& creation) {
  JuteWriter out;
  out.string(creation.path);
  out.buffer(creation.data);
  out.encoded(encode_acl(creation.acl));
  out.int32(std::to_underlying(creation.mode));
  if (creation.ttl_ms) {
    out.int64(*creation.ttl_ms);
  }
  return out.take();
}
inline std::string erase_body(ByteView path, std::int32_t version = -1) {
  JuteWriter out;
  out.string(path);
  out.int32(version);
  return out.take();
}
inline std::string check_body(ByteView path, std::int32_t version) { return erase_body(path, version); }
inline std::string set_data_body(ByteView path, std::optional<ByteView> data, std::int32_t version = -1) {
  JuteWriter out;
  out.string(path);
  out.buffer(data);
  out.int32(version);
  return out.take();
}
inline std::string set_acl_body(ByteView path, const Acl& acl, std::int32_t version = -1) {
  JuteWriter out;
  out.string(path);
  out.encoded(encode_acl(acl));
  out.int32(version);
  return out.take();
}
inline std::string read_body(ByteView path, bool watch = false) {
  JuteWriter out;
  out.string(path);
  out.boolean(watch);
  return out.take();
}

struct MultiOperation {
  Operation operation = Operation::check;
  std::string body;
};
inline std::string multi_body(const std::vector<MultiOperation>& operations) {
  JuteWriter out;
  for (const MultiOperation& one : operations) {
    MultiHeader{std::to_underlying(one.operation), false, -1}.write(out);
    out.encoded(one.body);
  }
  MultiHeader{.is_last = true}.write(out);
  return out.take();
}

/// The errors of a multi's operations; 0 for those that succeeded.
inline std::vector<std::int32_t> multi_errors(ByteView body) {
  JuteReader in(body);
  std::vector<std::int32_t> errors;
  for (MultiHeader header = MultiHeader::read(in); in.ok() && !header.is_last; header = MultiHeader::read(in)) {
    errors.push_back(header.error);
    switch (static_cast<Operation>(header.type)) {
      case Operation::error: static_cast<void>(in.int32()); break;
      case Operation::create: static_cast<void>(in.string()); break;
      case Operation::create2: static_cast<void>(in.string()); [[fallthrough]];
      case Operation::set_data: static_cast<void>(Stat::read(in)); break;
      default: break;
    }
  }
  return errors;
}

inline std::vector<std::string> read_names(ByteView body) {
  JuteReader in(body);
  std::vector<std::string> names;
  for (std::size_t left = in.count(4); left > 0; --left) {
    names.emplace_back(in.string());
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace quorate::zookeeper::tree::test
