#pragma once
// One task of a client: a transaction, a backup, or a GC run. This base class does what client-go's sender does: it
// groups keys by range, and retries a request until a range responds.
//
// A session may crash or stall at each stage. Once it has ended, it sends no requests and ignores responses, but its
// earlier requests may still take effect. Owned by the clients until the run ends, so callbacks may capture `this`.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ranges/sim/transactions/channel.h"

namespace quorate::ranges::simulated {

/// The objects that all sessions share.
struct ClientContext {
  ClientContext(RangeObserver& observer, sim::Random stream) : ranges(observer), random(stream) {}

  RangeObserver& ranges;
  Cluster& cluster = ranges.cluster();
  sim::Random random;
  TransactionChecker checker;
  HistoryRecorder recorder{cluster, checker};
  Channel channel{cluster, random, checker, recorder};
  Routes routes{cluster, KeySpaceKind::transactional, random};
  std::uint64_t numbers = 0;  ///< makes each value and each name unique
};

[[nodiscard]] std::vector<Buffer> buffers_of(const Keys& keys);

class Session {
 public:
  enum class Stage : std::uint8_t { lock, prewrite, commit, secondaries, rollback, resolve, backup };
  enum class ClientFaults : std::uint8_t { none, stalls, stalls_and_crashes };

  /// An operation on many keys, sent in batches: one request per range that contains some of the keys.
  struct Batches {
    /// The two ways to continue after a reply: complete the batch, or resend it. If `on_reply` calls neither, `then` is
    /// never called.
    struct Next {
      Action done;
      Action again;
    };
    std::function<mvcc::Operation(const Keys& batch)> make{};
    /// Handles the reply to a batch. If null, any reply completes the batch.
    std::function<void(const Keys& batch, const mvcc::Reply& reply, const Next& next)> on_reply{};
    Action then{};               ///< called when all batches are done
    bool is_only_first = false;  ///< only the batch with the first key is sent
  };

  /// The session ends at `end` at the latest.
  Session(ClientContext& side, Instant end, ClientFaults faults);
  virtual ~Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  [[nodiscard]] bool has_ended() const { return side_.cluster.now() >= end_; }
  [[nodiscard]] bool is_stalled() const { return is_stalled_; }
  /// True if one of this session's prewrites had an unknown outcome, so it may still take effect.
  [[nodiscard]] bool is_in_doubt() const { return is_in_doubt_; }
  [[nodiscard]] ClientContext& side() const { return side_; }
  [[nodiscard]] bool chance(std::uint64_t parts, std::uint64_t of) const { return side_.random.chance(parts, of); }
  /// A random duration between `min` and `max` tenths of an election timeout.
  [[nodiscard]] Duration tenths(std::uint64_t min, std::uint64_t max) const;
  /// A timestamp up to `max_tenths` tenths of an election timeout before `ts`.
  [[nodiscard]] Timestamp before(Timestamp ts, std::uint64_t max_tenths) const;

  void end() { end_ = side_.cluster.now(); }
  void after(Duration delay, Action action);
  /// Calls `again` after a random pause, which grows with each retry within a stage.
  void back_off(Action again);
  /// Enters `stage` by calling `proceed`, perhaps after a stall. If the client crashes here, at most the first two
  /// requests of the stage are sent.
  void enter(Stage stage, Action proceed);

  /// Chooses where the following gets and scans go. After a refusal they go to the leader again, as with client-go.
  void read_from(ReadFrom from, NodeId replica = {}) { read_via_ = {.from = from, .replica = replica}; }
  void timestamp(const std::function<void(Timestamp)>& then, Timestamp floor = 0);
  void send(Keys keys, Batches batches);
  /// Sends one request to the range that contains the encoded key `bound`. With `is_routed`, the request goes to a
  /// random server, which forwards it to the leader.
  void send_to(const std::string& bound, const mvcc::Operation& operation, bool is_routed,
               const std::function<void(const Descriptor&, const mvcc::Reply&)>& then);
  /// Like send_to(), for an operation that depends on the range.
  void send_to_range(const std::string& bound, const std::function<mvcc::Operation(const Descriptor&)>& make,
                     bool is_routed, const std::function<void(const Descriptor&, const mvcc::Reply&)>& then);

 private:
  struct Sending;

  void send_batches(Keys keys, const std::shared_ptr<Sending>& sending);
  void attempt(const Route& route, mvcc::Operation operation, bool is_routed,
               std::function<void(const mvcc::Reply&)> then, Action again);

  ClientContext& side_;
  const std::size_t client_;
  const ClientFaults faults_;
  Instant end_;
  Via read_via_;
  std::uint32_t back_offs_ = 0;
  /// Set when the simulated client is about to crash: how many more requests it sends before that.
  std::optional<std::uint64_t> last_requests_;
  bool is_stalled_ = false;
  bool is_in_doubt_ = false;
};

}  // namespace quorate::ranges::simulated
