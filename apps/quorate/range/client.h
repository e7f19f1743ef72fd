#pragma once
// Makes the calls of `quorate range` at one member, and at the next one if that fails.
//
// Blocking. Owned by the command, on one thread.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client.h"
#include "net/client/rpc_client.h"
#include "ranges/admin/messages.h"

namespace quorate::range_cli {

enum class Access : std::uint8_t { any_user, root };

class RangeClient {
 public:
  /// `timeout`: how long repeat() goes on.
  RangeClient(std::string_view endpoints, client::Security security, std::chrono::seconds timeout);

  /// Call it first. Asks each endpoint once, until one serves ranges. It learns the nodes and the other endpoints.
  [[nodiscard]] Status connect();
  /// One attempt. ErrorCode::busy: another one may succeed.
  [[nodiscard]] Result<std::string> call(Access access, std::string_view name, std::string_view request);
  /// Repeats `attempt` while it fails with ErrorCode::busy.
  [[nodiscard]] Status repeat(const std::function<Status()>& attempt) const;

  // ---- these repeat their calls
  [[nodiscard]] Status order(const ranges::Order& order);
  [[nodiscard]] Result<ranges::RangeList> list(const ranges::ListQuery& query);
  /// At most `query.limit` ranges, from as many pages as that takes.
  [[nodiscard]] Status for_each_range(ranges::ListQuery query,
                                      const std::function<void(const ranges::RangeReport&)>& visit);
  [[nodiscard]] Status refresh_nodes();

  [[nodiscard]] const ranges::NodeList& nodes() const { return nodes_; }
  /// By its name or its id. Valid until refresh_nodes().
  [[nodiscard]] Result<const ranges::NodeTotals*> find_node(std::string_view name) const;
  /// `names`: separated by commas. The result ascends.
  [[nodiscard]] Result<std::vector<NodeId>> find_nodes(std::string_view names) const;
  [[nodiscard]] std::string name_of(NodeId node) const;
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& nodes) const;
  /// For the calls about the cluster's members.
  [[nodiscard]] ClusterClient cluster() const;
  [[nodiscard]] std::chrono::seconds timeout() const { return timeout_; }

 private:
  [[nodiscard]] Result<std::string> send(std::string_view path, std::string_view message);
  [[nodiscard]] Status ask_for_nodes();
  void learn_endpoints();
  void choose_next_endpoint();

  std::vector<std::string> endpoints_;
  client::Security security_;
  const std::chrono::seconds timeout_;
  std::size_t current_ = 0;
  std::unique_ptr<client::RpcClient> connection_;  ///< to endpoints_[current_], or null
  ranges::NodeList nodes_;
};

/// Tells on stderr how far a long command is: a changed line at most once a second.
class Progress {
 public:
  void tell(const std::string& line);

 private:
  std::chrono::steady_clock::time_point next_ = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  std::string told_;
};

}  // namespace quorate::range_cli
