#include "etcd/api/method_info.h"

#include <algorithm>
#include <string>

#include "etcd/api/grpc_errors.h"

namespace quorate::etcd {
namespace {

constexpr std::string_view kKindNames[] = {"unary", "server_stream", "bidi_stream"};

std::string_view service_of(std::string_view path) { return path.substr(1, path.rfind('/') - 1); }

/// These change neither members nor users, and reach only etcd's store. The Operator service checks each of its calls.
constexpr std::string_view kServicesForAll[] = {
    "etcdserverpb.KV", "etcdserverpb.Watch",    "etcdserverpb.Lease",    "etcdserverpb.Maintenance",
    "v3lockpb.Lock",   "v3electionpb.Election", "grpc.health.v1.Health", "quorate.v1.Operator"};

/// In any other service, everybody may log in, and may call the methods that only read.
bool is_for_all(const Method& row) {
  return std::ranges::count(kServicesForAll, service_of(row.path)) != 0 || row.auth_policy == AuthPolicy::login ||
         row.audit == Audit::denials;
}

}  // namespace

Methods::Methods(std::span<const Method> table) : table_(table) {
  methods_.reserve(table.size());  // by_path_ points into methods_, so the vector must not reallocate
  for (const Method& row : table) {
    methods_.push_back({.path = std::string(row.path),
                        .client_streams = row.traits.kind == CallKind::bidi_stream,
                        .server_streams = row.traits.kind != CallKind::unary,
                        .id = static_cast<std::uint32_t>(methods_.size()),
                        .is_long_lived = row.traits.is_long_lived,
                        .overload_text = row.traits.estimate != nullptr ? kTooManyRequests.text : ""});
    by_path_.emplace(row.path, &methods_.back());
    needs_operator_.push_back(!is_for_all(row));
    MethodStats& stats = stats_.emplace_back();
    stats.service = service_of(row.path);
    stats.method = row.path.substr(row.path.rfind('/') + 1);
    stats.type = kKindNames[static_cast<std::size_t>(row.traits.kind)];
  }
}

const rpc::Method* Methods::find(std::string_view path) const {
  const auto found = by_path_.find(path);
  return found == by_path_.end() ? nullptr : found->second;
}

bool Methods::serves(std::string_view service) const {
  return std::any_of(stats_.begin(), stats_.end(), [&](const MethodStats& row) { return row.service == service; });
}

}  // namespace quorate::etcd
