#pragma once
// The calls of `quorate range`, on top of the client with failover.
//
// The calls go to one key space at a time: see use().
// Blocking. Owned by the command, on one thread.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/client.h"
#include "ranges/admin/messages.h"
#include "terminal/interruption.h"
#include "terminal/progress.h"

namespace quorate::range_cli {

enum class Access : std::uint8_t { any_user, root };

class RangeClient {
 public:
  /// `timeout`: how long repeat() keeps retrying.
  RangeClient(std::string_view endpoints, const client::Security& security, std::chrono::seconds timeout);

  /// Call it first. Tries each endpoint once, until one serves the `wanted` key space (any key space if `wanted` is
  /// unset). Also discovers the nodes and the other endpoints.
  [[nodiscard]] Status connect(std::optional<ranges::KeySpaceKind> wanted);
  /// The key space that was passed to connect(), or if none was, all that the member serves. Never empty.
  [[nodiscard]] const std::vector<ranges::KeySpaceKind>& key_spaces() const { return key_spaces_; }
  /// Selects which of key_spaces() all later calls use. The default is the first.
  void use(ranges::KeySpaceKind kind) { kind_ = kind; }
  [[nodiscard]] ranges::KeySpaceKind kind() const { return kind_; }

  /// Sends the call once, without retrying. After ErrorCode::busy, a retry may succeed.
  [[nodiscard]] Result<std::string> call(Access access, std::string_view name, std::string_view request);
  /// Like call() with Access::root, for a call that only `node` serves. Tries each endpoint until it finds that node.
  [[nodiscard]] Result<std::string> call_node(NodeId node, std::string_view name, std::string_view request);
  /// Retries `attempt` while it fails with ErrorCode::busy.
  [[nodiscard]] Status repeat(const std::function<Status()>& attempt) const;
  /// Sends the call once to each endpoint, with an empty request, and returns the responses. A member may respond
  /// twice, or not at all.
  [[nodiscard]] std::vector<std::string> query_all_members(std::string_view name);

  // ---- these retry their calls
  [[nodiscard]] Status run_admin_command(const ranges::AdminCommand& command);
  [[nodiscard]] Result<ranges::RangeList> list(const ranges::ListQuery& query);
  /// Calls `visit` for at most `query.limit` ranges, fetching as many pages as needed.
  [[nodiscard]] Status for_each_range(ranges::ListQuery query,
                                      const std::function<void(const ranges::RangeReport&)>& visit);
  [[nodiscard]] Status refresh_nodes();

  [[nodiscard]] const ranges::NodeList& nodes() const { return nodes_[std::to_underlying(kind_)]; }
  /// Finds a node by name or id. Valid until refresh_nodes().
  [[nodiscard]] Result<const ranges::NodeTotals*> find_node(std::string_view name) const;
  /// Resolves a comma-separated list of node names to sorted ids.
  [[nodiscard]] Result<std::vector<NodeId>> find_nodes(std::string_view names) const;
  [[nodiscard]] std::string name_of(NodeId node) const;
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& nodes) const;
  /// A client with the same endpoints, for cluster membership calls.
  [[nodiscard]] ClusterClient cluster() const { return cluster_; }
  /// A copy with its own connections, for another thread. It reports no progress.
  [[nodiscard]] RangeClient quiet_copy() const {
    RangeClient copy(*this);
    copy.is_quiet_ = true;
    return copy;
  }
  [[nodiscard]] std::chrono::seconds timeout() const { return timeout_; }

 private:
  /// Like call(), but fails with ErrorCode::foreign if the current member does not serve the key space.
  [[nodiscard]] Result<std::string> call_this_member(Access access, std::string_view name, std::string_view request);
  [[nodiscard]] std::unexpected<Error> leave_member_without(std::optional<ranges::KeySpaceKind> kind);
  [[nodiscard]] Status fetch_key_spaces(std::optional<ranges::KeySpaceKind> wanted);
  [[nodiscard]] Status take_nodes(const Result<std::string>& response);
  void learn_endpoints();

  ClusterClient cluster_;
  const std::chrono::seconds timeout_;
  bool is_quiet_ = false;
  std::vector<ranges::KeySpaceKind> key_spaces_;
  ranges::KeySpaceKind kind_ = ranges::KeySpaceKind::raw;
  std::array<ranges::NodeList, ranges::kKeySpaceKinds.size()> nodes_;  ///< indexed by KeySpaceKind
};

}  // namespace quorate::range_cli
