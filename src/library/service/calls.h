#pragma once
// The commands and reads of one group that wait for a result on this member.
//
// The calls of one loop iteration form batches, which go to the request engine. Once a batch is committed (or, for
// reads, confirmed), it goes to the job queue, which produces the results.
//
// Invariants:
//   1. A batch fails with `not_done` or `stopped` only if none of its attempts can be in a log.
//   2. A batch that may be in a log is sent again only if all its operations are idempotent. So commands with and
//      without a session never share a batch.
//   3. The memory of the calls is bounded.
//   4. A batch is not sent while an earlier batch with one of its sessions is uncommitted, and fails with that batch.
//      So a change of the leader does not reorder them, which would make the later one fail (session_order.h).
//   5. The calls of a batch have the same timeout. A large command has a batch of its own. In a session, that batch
//   goes
//      on after its timeout, for the retry (continued_commands.h).
// One timer runs while calls wait. Owned by the group's service, on the loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/fifo.h"
#include "library/service/call_batch.h"
#include "library/service/continued_commands.h"
#include "library/service/group_config.h"
#include "library/service/log_entry.h"
#include "service/engine/request_engine.h"
#include "service/pending_calls.h"

namespace quorate::library {

class Calls {
 public:
  /// `run_queries` must queue the reads for the state machine, after all log entries that are already queued.
  Calls(const GroupConfig& config, service::EngineContext& context, service::RequestEngine& engine,
        std::function<void(std::shared_ptr<Queries>)> run_queries);

  void submit(const Operation& operation, Done<std::string> done, Duration timeout);
  void query(std::unique_ptr<v1::detail::Query> query, ReadKind kind, Duration timeout);
  /// Delays new commands while `is_so` returns true, for at most two election timeouts.
  void hold_commands_while(std::function<bool()> is_so) { must_hold_ = std::move(is_so); }
  /// Called when the committed entry with this origin is queued for applying. Returns the calls that wait for the
  /// entry, or null if there are none.
  [[nodiscard]] std::shared_ptr<Replies> on_committed(const group::RequestOrigin& origin);
  /// Ends all calls, because the group or the node has stopped. Their callbacks must not reenter submit() or query().
  void fail_all(const std::string& reason);
  [[nodiscard]] bool is_empty() const;

 private:
  enum class Kind : std::uint8_t { plain, repeatable, linearizable, local };
  static constexpr std::size_t kKinds = 4;

  /// The calls of one batch. Invoking it with an error fails each call that the state machine has not yet completed.
  struct Callers {
    std::shared_ptr<Replies> replies{};  ///< exactly one of `replies` and `queries` is set
    std::shared_ptr<Queries> queries{};

    explicit operator bool() const { return replies != nullptr || queries != nullptr; }
    void operator()(const v1::Error& error) const;
    [[nodiscard]] bool is_finished() const {
      return replies != nullptr ? replies->is_finished() : queries->is_finished();
    }
  };
  struct State {
    Kind kind = Kind::plain;
    Duration timeout{};
    Buffer request{};    ///< the encoded operations; set once the batch accepts no more calls
    Ticket attempt = 0;  ///< the batch's pending request in the RequestEngine; 0: none
    Instant sent{};
    bool is_closed = false;
    bool is_queued = false;      ///< the batch is committed and queued for applying
    bool may_be_logged = false;  ///< an earlier attempt may have appended the batch to the log
    std::vector<std::uint64_t> sessions{};
    bool is_ordered = false;  ///< the batch shares a session with an earlier one, so it waits for all earlier ones
    std::optional<ContinuedCommands::Key> large{};  ///< set if it is one large command of a session
    bool is_continued = false;                      ///< its call has timed out
  };
  using Table = service::PendingCalls<State, v1::Error, Callers>;
  using Waiting = Table::Call;
  struct Open {
    Waiting* batch = nullptr;
    codec::Writer operations;
  };
  struct SessionUse {
    Ticket last_batch = 0;
    std::size_t batches = 0;
  };
  struct Write {
    Ticket attempt = 0;
    Ticket batch = 0;
  };

  [[nodiscard]] bool needs_read_index(ReadKind kind) const;
  [[nodiscard]] std::string timeout_reason(const Waiting& batch) const;
  [[nodiscard]] group::Admitted admit(const Operation& operation) const;
  [[nodiscard]] bool has_room(std::size_t bytes);
  [[nodiscard]] v1::Error no_room() const;
  [[nodiscard]] Callers& open_batch(Kind kind, std::size_t bytes, Duration timeout);
  void close_batch(Open& open);
  void close_batches(std::uint64_t);
  void note_session(Waiting& batch, std::uint64_t session);
  [[nodiscard]] bool waits_for_earlier(const Waiting& batch) const;
  /// Called when a batch is committed, or has failed. Returns false if no other batch can have waited for it.
  bool forget_sessions(Waiting& batch);
  void schedule_closing();
  [[nodiscard]] bool is_held(const Waiting& batch, Instant now) const;
  void send(Waiting& batch);
  void on_read_completed(std::uint64_t ticket, const service::Response& response);
  void on_write_completed(std::uint64_t ticket, const service::Response& response);
  void note_queued(Waiting& batch);
  static void end_attempt(Waiting& batch, bool may_be_appended);
  [[nodiscard]] bool must_send_again(const Waiting& batch, Instant now) const;
  [[nodiscard]] bool is_retry_of_continued(const Waiting& batch) const;
  /// Completes the retry if the continued command has its reply.
  void poll_continued(Waiting& retry);
  void continue_without_caller(Waiting& batch, const std::string& reason);
  /// The later batches that must fail if `batch` does not commit. Forgets the sessions of `batch`.
  [[nodiscard]] std::vector<Ticket> take_dependents(Waiting& batch);
  void end_with_error(Waiting& batch, v1::ErrorCode code_without_effect, const std::string& reason);
  void fail(Waiting& batch, v1::ErrorCode code_without_effect, const std::string& reason);
  void forget_finished();
  void on_sweep(std::uint64_t, Waiting& batch, service::CallStatus status);

  const GroupConfig& config_;
  service::EngineContext& context_;
  service::RequestEngine& engine_;
  const std::function<void(std::shared_ptr<Queries>)> run_queries_;
  std::function<bool()> must_hold_;
  Table waiting_;
  ContinuedCommands continued_;
  Open open_[kKinds];
  Fifo<Write> writes_;              ///< sorted by attempt; includes every write still pending in the RequestEngine
  Fifo<Ticket> queued_;             ///< the batches that were passed to the job queue, in that order
  std::set<Ticket> with_sessions_;  ///< the uncommitted batches that have sessions
  std::unordered_map<std::uint64_t, SessionUse> sessions_;  ///< the sessions of those batches
  bool is_closing_scheduled_ = false;
};

}  // namespace quorate::library
