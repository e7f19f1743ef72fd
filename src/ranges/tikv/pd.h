#pragma once
// The calls of PD, TiKV's placement driver: region and store lookups, and splits.
//
// A call waits briefly if the range table is not up to date yet, for example after a split.
// Owned by the Api, on the loop.

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>

#include "env/timer.h"
#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"
#include "ranges/tikv/pd_responses.h"
#include "ranges/tikv/task_grant.h"

namespace quorate::ranges::tikv {

class Pd {
 public:
  static constexpr std::size_t kMaxRequestBytes = 64U << 10;  ///< request size limit of a queued non-split call
  static constexpr std::size_t kMaxSplitBytes = 1U << 20;
  /// Clients cannot split beyond this many ranges: each range takes memory on every node, and a manual split is never
  /// merged automatically.
  static constexpr std::size_t kMaxSplitRanges = 10'000;

  Pd(Context& context, PdMember self);
  ~Pd();
  Pd(const Pd&) = delete;
  Pd& operator=(const Pd&) = delete;

  /// Serves the call, and completes it either immediately or asynchronously.
  void serve(PdCall kind, rpc::Call& call, Buffer message);
  [[nodiscard]] const PdResponses& responses() const { return responses_; }

 private:
  struct Waiting final : rpc::CallOwner {
    explicit Waiting(Pd& all) : pd(&all), timer(all.context_.loop, Callback<>::to<&Waiting::on_timer>(this)) {}
    void on_timer(std::uint64_t);
    void begin_split(std::uint64_t);
    void on_split(std::uint64_t, const Status& status);
    void on_call_gone(rpc::Call& call) override;
    /// Destroys this object.
    void end();

    Pd* const pd;
    std::list<Waiting>::iterator self;
    PdCall kind = PdCall::region;
    rpc::Call* call = nullptr;
    Buffer message;
    Instant until;
    env::Timer timer;
    TaskGrant grant;
    Ticket ticket = 0;
  };

  [[nodiscard]] std::optional<Refusal> check(PdCall kind, ByteView message) const;
  /// Responds to the call and returns true, or returns false if a later attempt may give a better response. On the last
  /// attempt (`is_last`) it always responds.
  bool try_respond(PdCall kind, rpc::Call& call, ByteView message, bool is_last);
  Waiting& keep(PdCall kind, rpc::Call& call, Buffer message);
  /// Keeps a lookup that the range table cannot answer yet. Without a grant it gets its response at once.
  void wait_for_table(PdCall kind, rpc::Call& call, Buffer message);
  void retry_later(Waiting& waiting);
  [[nodiscard]] std::optional<Refusal> check_split(const SplitCommand& command) const;

  Context& context_;
  const PdResponses responses_;
  std::list<Waiting> waiting_;
};

}  // namespace quorate::ranges::tikv
