#pragma once
// The paths of the JSON gateway, and the gRPC method of each, as in etcd. Every call is a POST.

#include <span>
#include <string_view>

namespace google::protobuf {
class Descriptor;
}

namespace quorate::etcd::gateway {

struct Route {
  std::string_view path;                                ///< for example "/v3/kv/range"
  std::string_view method;                              ///< for example "/etcdserverpb.KV/Range"
  const google::protobuf::Descriptor* input = nullptr;  ///< the request type; `output` is the response type
  const google::protobuf::Descriptor* output = nullptr;
};

[[nodiscard]] std::span<const Route> all_routes();
/// Null if there is no such path.
[[nodiscard]] const Route* find_route(std::string_view path);

}  // namespace quorate::etcd::gateway
