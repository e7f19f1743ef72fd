#include "ranges/transactions/wait_for_graph.h"

#include <algorithm>

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxGraphBytes = 32U << 20;
constexpr std::size_t kEdgeBytes = 320;  // estimated memory of an edge, excluding its key
constexpr std::size_t kMaxSearchedEdges = 4096;
constexpr std::size_t kMaxReportedWaits = 64;

}  // namespace

std::vector<mvcc::Wait> WaitForGraph::add(const Id& id, mvcc::Wait wait, Instant now, Instant until) {
  remove(id);
  while (!by_end_.empty() && by_end_.begin()->first <= now) {
    remove(Id(by_end_.begin()->second));
  }
  std::vector<mvcc::Wait> cycle = cycle_with(wait);
  if (cycle.empty() && bytes_ < kMaxGraphBytes) {
    bytes_ += kEdgeBytes + wait.key.size();
    by_waiter_.emplace(wait.start_ts, id);
    by_end_.emplace(until, id);
    edges_.emplace(id, Edge{std::move(wait), until});
  }
  return cycle;
}

void WaitForGraph::remove(const Id& id) {
  if (const auto edge = edges_.extract(id)) {
    bytes_ -= kEdgeBytes + edge.mapped().wait.key.size();
    by_waiter_.erase({edge.mapped().wait.start_ts, id});
    by_end_.erase({edge.mapped().until, id});
  }
}

/// Returns the cycle that `wait` would close, if any. Searches breadth-first from the lock holder.
std::vector<mvcc::Wait> WaitForGraph::cycle_with(const mvcc::Wait& wait) const {
  std::map<mvcc::Timestamp, const mvcc::Wait*> reached_by{{wait.holder_ts, nullptr}};
  std::vector<mvcc::Timestamp> queue{wait.holder_ts};
  std::size_t searched = 0;
  for (std::size_t next = 0; next < queue.size() && !reached_by.contains(wait.start_ts); ++next) {
    const mvcc::Timestamp waiter = queue[next];
    for (auto one = by_waiter_.lower_bound({waiter, Id()});
         one != by_waiter_.end() && one->first == waiter && ++searched <= kMaxSearchedEdges; ++one) {
      const mvcc::Wait& edge = edges_.at(one->second).wait;
      if (reached_by.emplace(edge.holder_ts, &edge).second) {
        queue.push_back(edge.holder_ts);
      }
    }
  }
  const auto found = reached_by.find(wait.start_ts);
  if (found == reached_by.end() || found->second == nullptr) {
    return {};
  }
  std::vector<mvcc::Wait> cycle{wait};
  for (const mvcc::Wait* edge = found->second; edge != nullptr && cycle.size() < kMaxReportedWaits;
       edge = reached_by.at(edge->start_ts)) {
    cycle.push_back(*edge);
  }
  std::ranges::reverse(cycle);
  return cycle;
}

}  // namespace quorate::ranges
