#pragma once
// The commands and reads of one group that wait for a result on this member.
//
//  open batch --end of the iteration--> the request engine --committed, or confirmed--> the machine's queue --> result
//
// Invariants:
//   1. A batch fails with `not_done` or `stopped` only if none of its attempts can be in a log.
//   2. A batch that may be in a log is sent again only if all its operations are safe to repeat. So commands with and
//      without a session never share a batch.
//   3. The memory of the calls is bounded.
// One timer runs while calls wait. Owned by the group's service, on the loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/fifo.h"
#include "library/service/batch.h"
#include "library/service/entry.h"
#include "library/service/group_config.h"
#include "service/request_engine.h"

namespace quorate::library {

class Calls {
 public:
  /// `run_queries` puts reads into the machine's queue, after all entries that are there.
  Calls(const GroupConfig& config, service::Parts& parts, service::RequestEngine& engine,
        std::function<void(std::shared_ptr<Queries>)> run_queries);
  ~Calls() { parts_.loop.cancel(timer_); }
  Calls(const Calls&) = delete;
  Calls& operator=(const Calls&) = delete;

  void submit(const Operation& operation, Done<std::string> done);
  void query(std::unique_ptr<v1::detail::Query> query, bool is_linearizable);
  /// While `is_so` holds, new commands wait for at most two election time-outs.
  void hold_commands_while(std::function<bool()> is_so) { must_hold_ = std::move(is_so); }
  /// This entry goes into the machine's queue. Returns the calls that wait for it; null: none.
  [[nodiscard]] std::shared_ptr<Replies> on_committed(const state::RequestOrigin& origin);
  /// Ends all calls, because the group or the node has stopped.
  void fail_all(const std::string& why);
  [[nodiscard]] bool is_empty() const;

 private:
  enum class Kind : std::uint8_t { plain, repeatable, linearizable, local };
  static constexpr std::size_t kKinds = 4;

  struct Waiting {
    Kind kind = Kind::plain;
    std::shared_ptr<Replies> replies{};  ///< either this or `queries`
    std::shared_ptr<Queries> queries{};
    Instant deadline{};
    std::size_t bytes = 0;
    Buffer request{};            ///< the operations, once the batch is closed
    service::Ticket ticket = 0;  ///< of the present attempt; 0: there is none
    Instant sent{};
    bool is_closed = false;
    bool is_queued = false;      ///< it is in the machine's queue
    bool may_be_logged = false;  ///< by an attempt that has no ticket any more

    [[nodiscard]] bool is_finished() const {
      return replies != nullptr ? replies->is_finished() : queries->is_finished();
    }
  };
  struct Open {
    std::uint64_t id = 0;  ///< 0: none
    codec::Writer operations;
  };

  [[nodiscard]] bool has_room(std::size_t bytes);
  [[nodiscard]] v1::Error no_room() const;
  [[nodiscard]] Waiting& open_batch(Kind kind, std::size_t bytes);
  void close_batch(Open& open);
  void close_batches(std::uint64_t);
  [[nodiscard]] bool is_held(const Waiting& batch, Instant now) const;
  void send(std::uint64_t id, Waiting& batch);
  void on_answer(std::uint64_t id, const service::Answer& answer);
  void note_queued(std::uint64_t id, Waiting& batch);
  /// Ends the present attempt.
  void abandon(Waiting& batch);
  [[nodiscard]] bool must_repeat(const Waiting& batch, Instant now) const;
  void fail(std::uint64_t id, v1::ErrorCode code_without_effect, const std::string& why);
  void forget_finished();
  void keep_timer();
  void on_timer(std::uint64_t);

  const GroupConfig& config_;
  service::Parts& parts_;
  service::RequestEngine& engine_;
  const std::function<void(std::shared_ptr<Queries>)> run_queries_;
  std::function<bool()> must_hold_;
  std::map<std::uint64_t, Waiting> waiting_;  ///< by id, which rises with the deadline
  Open open_[kKinds];
  Fifo<std::uint64_t> queued_;  ///< in the machine's order
  std::uint64_t last_id_ = 0;
  std::size_t bytes_ = 0;
  bool is_closing_scheduled_ = false;
  env::TimerId timer_ = 0;
};

}  // namespace quorate::library
