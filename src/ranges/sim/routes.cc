#include "ranges/sim/routes.h"

#include <algorithm>

namespace quorate::ranges::simulated {
namespace {

constexpr std::size_t kRouteCaches = 3;

}  // namespace

Routes::Routes(Cluster& cluster, KeySpaceKind kind, sim::Random& random)
    : cluster_(cluster), kind_(kind), random_(random), caches_(kRouteCaches) {}

std::optional<Route> Routes::find(std::size_t client, const std::string& key) {
  if (!old_routes_.empty() && random_.chance(1, 12)) {
    // Use an old route, whose range may have been merged away and whose leader may be deposed.
    const Route& old = old_routes_[random_.between(0, old_routes_.size() - 1)];
    if (old.range.contains(key) || random_.chance(1, 4)) {
      return old;
    }
  }
  auto& cache = caches_[client];
  if (const auto after = cache.upper_bound(key);
      after != cache.begin() && std::prev(after)->second.range.contains(key)) {
    return std::prev(after)->second;
  }
  const Server* const requested = cluster_.any_server(random_);
  const std::optional<RangeView> view =
      requested == nullptr ? std::nullopt : key_space_of(*requested, kind_).locate(key);
  if (!view) {
    return std::nullopt;
  }
  return old_routes_.emplace_back(cache[view->descriptor->start] = {*view->descriptor, view->leader});
}

void Routes::on_refused(std::size_t client, RangeId range, NodeId server, const Reply& reply) {
  const ReplyCode code = reply.code;
  const bool is_route_stale = code == ReplyCode::version_mismatch || code == ReplyCode::not_leader ||
                              code == ReplyCode::no_replica || code == ReplyCode::sealed;
  if (is_route_stale) {
    cluster_.trace({"sim.stale_route"});
  }
  auto& cache = caches_[client];
  const auto used = std::ranges::find_if(cache, [&](const auto& route) { return route.second.range.id == range; });
  if (used == cache.end()) {
    return;
  }
  if (code == ReplyCode::not_leader && !reply.leader.is_none()) {
    used->second.leader = reply.leader;
    return;
  }
  cache.erase(used);
  for (const Descriptor& reported : reply.ranges) {
    old_routes_.push_back(cache[reported.start] = {reported, server});
  }
}

}  // namespace quorate::ranges::simulated
