#include "zookeeper/sim/requests.h"

#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/jute.h"

namespace quorate::sim {

std::string path_body(std::string_view path, std::optional<bool> watch) {
  zookeeper::tree::JuteWriter out;
  out.string(path);
  if (watch) {
    out.boolean(*watch);
  }
  return out.take();
}

std::string create_body(std::string_view path, std::int32_t mode, std::string_view data,
                        const zookeeper::tree::Identity& owner) {
  zookeeper::tree::JuteWriter out;
  out.string(path);
  out.buffer(data);
  out.encoded(zookeeper::tree::encode_acl({{31, owner}}));
  out.int32(mode);
  return out.take();
}

std::string create_ttl_body(std::string_view path, std::chrono::milliseconds ttl) {
  constexpr std::int32_t kPersistentWithTtl = 5;
  zookeeper::tree::JuteWriter out;
  out.encoded(create_body(path, kPersistentWithTtl));
  out.int64(ttl.count());
  return out.take();
}

std::string set_body(std::string_view path, std::string_view data, std::int32_t version) {
  zookeeper::tree::JuteWriter out;
  out.string(path);
  out.buffer(data);
  out.int32(version);
  return out.take();
}

std::string delete_body(std::string_view path) {
  zookeeper::tree::JuteWriter out;
  out.string(path);
  out.int32(-1);
  return out.take();
}

std::string multi_body(std::span<const std::pair<zookeeper::tree::Operation, std::string>> parts) {
  const auto header = [](zookeeper::tree::JuteWriter& out, std::int32_t type, bool is_last) {
    out.int32(type);
    out.boolean(is_last);
    out.int32(-1);
  };
  zookeeper::tree::JuteWriter out;
  for (const auto& [operation, body] : parts) {
    header(out, std::to_underlying(operation), false);
    out.encoded(body);
  }
  header(out, -1, true);
  return out.take();
}

}  // namespace quorate::sim
