#pragma once
// The ranges and leaders that each client of a key space knows. They are often stale.
//
// Owned by the clients.

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ranges/sim/range_observer.h"

namespace quorate::ranges::simulated {

struct Route {
  Descriptor range;
  NodeId leader;
};

class Routes {
 public:
  /// `random` must outlive this object.
  Routes(Cluster& cluster, KeySpaceKind kind, sim::Random& random);

  [[nodiscard]] std::size_t any_client() { return random_.between(0, caches_.size() - 1); }
  /// Looks up the route for `key` in the client's cache, or else asks a random server. Sometimes returns a stale route,
  /// which may not even contain the key.
  [[nodiscard]] std::optional<Route> find(std::size_t client, const std::string& key);
  /// Updates the client's cache after `server` has rejected its request to `range`.
  void on_refused(std::size_t client, RangeId range, NodeId server, const Reply& reply);

 private:
  Cluster& cluster_;
  const KeySpaceKind kind_;
  sim::Random& random_;
  std::vector<std::map<std::string, Route>> caches_;  ///< one cache per client, keyed by start key
  std::vector<Route> old_routes_;                     ///< every route that a client has had
};

}  // namespace quorate::ranges::simulated
