#pragma once
// Decides when connections may read the tree: not in the middle of a transaction, and not for too long at once.
//
// Invariant: every connection that is paused here is later resumed with ClientConnection::resume().
// Owned by the service, on the loop.

#include <cstdint>
#include <vector>

#include "env/timer.h"
#include "zookeeper/service/connection_table.h"
#include "zookeeper/service/replicated_tree.h"

namespace quorate::zookeeper {

class ReadScheduler {
 public:
  ReadScheduler(const ReplicatedTree& tree, const ConnectionTable& table) : tree_(tree), table_(table) {}

  /// False while the store is partway through a transaction. `connection` is then paused, and resumed afterwards.
  [[nodiscard]] bool may_read(std::uint64_t connection) {
    if (tree_.store().is_readable()) {
      return true;
    }
    paused_.push_back(connection);
    return false;
  }
  /// False if reads have used up their work budget for this loop iteration. `connection` is then resumed in the next
  /// loop iteration.
  [[nodiscard]] bool has_time(std::uint64_t connection) {
    if (work_ < kWorkAtOnce) {
      return true;
    }
    if (!timer_.is_armed()) {
      timer_.arm(tree_.now());
    }
    paused_.push_back(connection);
    return false;
  }
  /// Counts the work of a read, in units of group::Work.
  void count(std::uint64_t work) { work_ += work; }
  /// Call it when the store has finished applying a transaction.
  void resume() { table_.wake(paused_, &ClientConnection::resume); }

 private:
  static constexpr std::uint64_t kWorkAtOnce = 20'000;  // read budget per loop iteration; about 10 ms

  void on_next_iteration(std::uint64_t) {
    work_ = 0;
    if (tree_.store().is_readable()) {
      resume();
    }
  }

  const ReplicatedTree& tree_;
  const ConnectionTable& table_;
  std::vector<std::uint64_t> paused_;
  std::uint64_t work_ = 0;
  env::Timer timer_{tree_.context().loop, Callback<>::to<&ReadScheduler::on_next_iteration>(this)};
};

}  // namespace quorate::zookeeper
