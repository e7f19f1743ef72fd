#pragma once
// Compacts the store automatically, like etcd's --auto-compaction-mode and --auto-compaction-retention.
//
//   periodic  Keeps the history of the last `period`. The revision is sampled ten times per period, and at least every
//             six minutes. The first compaction runs after one period, later ones every period but at least hourly.
//   revision  Keeps the last `revisions` revisions. Checks every five minutes.
//
// Every member samples revisions, so a new leader immediately knows which revisions are old enough. Only the leader
// compacts, through the log like a client. The samples are not persisted, so after a restart a whole period passes
// before the first compaction. The rules are those of etcd 3.7, server/etcdserver/api/v3compactor.
// Owned by `server`, one for each group, on the loop.

#include <cstdint>
#include <deque>
#include <optional>

#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "etcd/service/kv_service.h"

namespace quorate::etcd {

struct AutoCompactionConfig {
  Duration period{};           ///< nonzero in periodic mode
  std::int64_t revisions = 0;  ///< nonzero in revision mode

  [[nodiscard]] bool is_on() const { return period > Duration() || revisions > 0; }
  friend bool operator==(const AutoCompactionConfig&, const AutoCompactionConfig&) = default;
};

class AutoCompaction {
 public:
  /// The result of one compaction.
  struct Report {
    std::int64_t revision = 0;  ///< the compaction's revision: older history is removed
    bool done = false;          ///< if false, the compaction will be retried
  };

  /// `reports` is called with the result of each compaction attempt. `config.is_on()` must be true.
  AutoCompaction(const AutoCompactionConfig& config, KvService& service, env::Loop& loop, const env::Clock& clock,
                 Callback<const Report&> reports);
  ~AutoCompaction();
  AutoCompaction(const AutoCompaction&) = delete;
  AutoCompaction& operator=(const AutoCompaction&) = delete;

 private:
  [[nodiscard]] bool is_periodic() const { return config_.period > Duration(); }
  void wait();
  void check(std::uint64_t);
  [[nodiscard]] std::optional<std::int64_t> choose() const;
  void on_response(std::uint64_t, const service::Response& response);

  const AutoCompactionConfig config_;
  KvService& service_;
  const env::Clock& clock_;
  const Callback<const Report&> reports_;
  Duration interval_;  ///< time between two checks
  Duration pause_;     ///< time between two compactions in periodic mode
  std::size_t max_samples_;

  std::deque<std::int64_t> samples_;  ///< the store's revisions, one for each check, oldest first
  Instant last_success_;              ///< when the last compaction succeeded; initially the construction time
  std::int64_t compacted_ = 0;        ///< the last revision that this object compacted
  std::int64_t requested_ = 0;        ///< the revision of the compaction in progress
  Ticket ticket_ = 0;                 ///< the compaction in progress; 0 if none
  env::Timer timer_;
};

}  // namespace quorate::etcd
