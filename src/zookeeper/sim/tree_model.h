#pragma once
// A sequential model of a subtree that only one client changes. It shares no logic with zookeeper/tree.
//
// The client cannot know whether a lost request was applied, when the leader deletes a container or TTL node, or which
// flags the leader has. The model therefore keeps every possible state, and each response rules some of them out.
// Owned by the ZnodeModelClient.

#include <chrono>
#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::sim {

class TreeModel {
 public:
  static constexpr std::chrono::milliseconds kTtl{200};

  /// One operation. It ignores the fields that it does not need.
  struct Step {
    zookeeper::tree::Operation operation{};
    std::string path{};
    std::string data{};
    std::int32_t version = -1;
    zookeeper::tree::CreateMode mode{};
    std::uint32_t permissions = 0;  ///< granted to the client by the new ACL
  };
  struct Request {
    zookeeper::tree::Operation operation{};
    std::vector<Step> steps{};  ///< one, except in a multi or multiRead
    Instant sent{};
  };
  struct Node {
    std::string data{};
    zookeeper::tree::CreateMode mode{};
    std::uint32_t permissions = 0;
    Instant modified{};  ///< a lower bound
    std::int32_t version = 0;
    std::int32_t aversion = 0;
    std::int32_t cversion = 0;
    friend auto operator<=>(const Node&, const Node&) = default;
  };
  using Nodes = std::map<std::string, Node>;  ///< by path

  /// `has_mixed_flags`: a server may skip ACL checks or reject TTL nodes.
  explicit TreeModel(bool has_mixed_flags) : has_mixed_flags_(has_mixed_flags) {}

  /// Adds the states in which the leader has deleted some containers and TTL nodes. No clock is ahead of `latest`.
  void allow_expiry(Instant latest);
  /// Keeps the states that explain this response. Returns the violation if there is none, or else an empty string.
  [[nodiscard]] std::string on_response(const Request& request, zookeeper::tree::ErrorCode error, ByteView body);
  /// Call it when a request without a response can no longer be applied.
  void on_lost(const Request& request);
  void on_session_ended();

 private:
  /// The possible states after `request`, by the text of the response.
  [[nodiscard]] std::map<std::string, std::set<Nodes>> outcomes_of(const Request& request) const;

  const bool has_mixed_flags_;
  std::set<Nodes> states_{Nodes()};
  /// The paths that the leader may have selected for deletion. As in ZooKeeper, a deletion that is still in flight also
  /// applies to a new, empty container with that path.
  std::set<std::string> selected_;
};

}  // namespace quorate::sim
