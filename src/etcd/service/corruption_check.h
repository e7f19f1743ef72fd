#pragma once
// Compares the members' data, as etcd's corruption checks do: each member hashes its whole state at the same revision.
//
//   periodic  (--corrupt-check-time)  The leader compares at its current revision.
//   compacted (--feature-gates=CompactHashCheck=true, --compact-hash-check-time)  At the last compacted revision.
//   at start  (--feature-gates=InitialCorruptCheck=true)  A member compares its own data before it is ready.
//
// Invariants:
//   1. Hashes are compared only if both members have compacted up to the same revision, and some key exists.
//   2. The CORRUPT alarm stops all writes in the cluster, so it is raised only after two consecutive comparisons find a
//      mismatch.
//   3. The alarm names the members that differ from a majority. If no majority agrees, it names member 0, which means
//      the whole cluster, as in etcd.
// A comparison reads all records, so it runs in slices between loop iterations.
// Owned by `server`, one for each group, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "etcd/service/kv_service.h"

namespace quorate::etcd {

struct CorruptionCheckConfig {
  Duration interval{};            ///< time between periodic comparisons; 0: none
  Duration compacted_interval{};  ///< time between comparisons at the compacted revision; 0: none
};

class CorruptionCheck {
 public:
  /// The result of one comparison.
  struct Report {
    std::int64_t revision = 0;
    std::size_t compared = 0;     ///< members with a comparable hash, including this one
    std::size_t members = 0;      ///< all members of the group
    std::vector<NodeId> differs;  ///< members that differ from a majority; `kWholeCluster` if no majority agrees
    bool is_alarmed = false;      ///< this comparison raised the alarm
    /// True if this member's data differs from the other members'.
    bool is_own_data_bad = false;
  };
  static constexpr NodeId kWholeCluster{};

  /// `reports` is called after each comparison.
  CorruptionCheck(const CorruptionCheckConfig& config, KvService& service, NodeId self, env::Loop& loop,
                  const env::Clock& clock, Callback<const Report&> reports);
  ~CorruptionCheck();
  CorruptionCheck(const CorruptionCheck&) = delete;
  CorruptionCheck& operator=(const CorruptionCheck&) = delete;

  /// Compares the members' hashes now, without raising an alarm. This node need not be the leader. Used for the initial
  /// corruption check.
  void compare_once();

 private:
  enum class Trigger : std::uint8_t { periodic, compacted, once };
  struct Hash {
    std::uint32_t hash = 0;
    std::int64_t compact_revision = 0;
    std::int64_t revision = 0;
    friend auto operator<=>(const Hash&, const Hash&) = default;
  };
  struct Run {
    Trigger trigger = Trigger::periodic;
    std::optional<Hash> own;
    std::map<NodeId, std::optional<Hash>> others;
    std::vector<Ticket> tickets;
    std::size_t waiting = 0;
    std::vector<NodeId> unreached;  ///< members that were unreachable and will be retried
    Instant requested_at;
  };

  void on_periodic(std::uint64_t);
  void on_compacted(std::uint64_t);
  void begin(Trigger trigger, std::int64_t revision);
  void on_own_hash(std::uint64_t, const service::Response& response);
  void request_hashes(const std::vector<NodeId>& members);
  void resend_request(std::uint64_t);
  void on_hash(std::uint64_t member, const service::Response& response);
  void on_key_count(std::uint64_t, const service::Response& response);
  void finish();
  [[nodiscard]] std::vector<NodeId> find_different(const Run& run, std::size_t& compared) const;
  void raise_alarm(NodeId member);
  [[nodiscard]] static std::optional<Hash> read(const service::Response& response);

  const CorruptionCheckConfig config_;
  KvService& service_;
  const NodeId self_;
  env::Loop& loop_;
  const env::Clock& clock_;
  const Callback<const Report&> reports_;
  env::Timer periodic_timer_{loop_, Callback<>::to<&CorruptionCheck::on_periodic>(this)};
  env::Timer compacted_timer_{loop_, Callback<>::to<&CorruptionCheck::on_compacted>(this)};
  env::Timer retry_timer_{loop_, Callback<>::to<&CorruptionCheck::resend_request>(this)};
  std::optional<Run> run_;           ///< the comparison in progress
  std::vector<NodeId> suspects_;     ///< members that differed in the last comparison
  std::int64_t compared_until_ = 0;  ///< the last compacted revision at which all members agreed
};

}  // namespace quorate::etcd
