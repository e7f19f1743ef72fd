#pragma once
// The commands in progress on a node, whether unary or from a stream.
//
// Invariants:
//   1. Clients retry after a region error, so one is sent only if the command had no effect or is safe to repeat. If
//      the outcome of a raw write is unknown, the error goes into the write's response message; after a gRPC error,
//      client-go would retry the write. If the outcome of a commit is unknown, it gets a gRPC error instead: see
//      handle_unknown().
//   2. A command that hits a merge or a full queue is retried here, for about two seconds.
//   3. The size of a result is unknown in advance, so a read first gets a part of the memory for responses. If the
//      result is larger, it is dropped, and the command runs again once it has been charged for that size.
//   4. Waiting allocates nothing, because the slots are reused.
// Owned by the Api, on the loop.

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/histogram.h"
#include "env/timer.h"
#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/regions.h"
#include "ranges/tikv/sliced_response.h"
#include "ranges/tikv/txn_responses.h"

namespace quorate::ranges::tikv {

struct CommandCounts {
  std::array<std::uint64_t, kCommandCount> commands{};
  std::map<std::string_view, std::uint64_t> region_errors{{"epoch_not_match", 0}, {"not_leader", 0}};
  std::uint64_t failures = 0;
  Histogram times{kFineLatencyBounds};  ///< command latencies; under load only a sample is measured
};

class CommandDispatcher {
  struct Slot;

 public:
  /// The limit on pending commands; further ones get a region error instead of waiting in the fair queue. A command
  /// with many keys counts once more for every kKeysLikeCommand keys.
  static constexpr std::size_t kMaxCommands = 65'536;
  static constexpr std::size_t kKeysLikeCommand = 32;
  /// A call with this many unread bytes gets no further large result.
  static constexpr std::size_t kMaxUnreadBytes = 32U << 20;
  /// The limits on sliced responses in progress. Further ones wait.
  static constexpr std::size_t kMaxSliced = 32;
  static constexpr int kMaxSlicedOfConnection = 4;

  /// Receives the responses to the commands of one stream.
  class Stream {
   public:
    virtual ~Stream() = default;
    /// Delivers the response to a command, possibly before start() returns.
    virtual void on_response(std::uint64_t id, const Command& command, std::string response) = 0;
    /// Begins a message with only this command's response, whose `size` bytes the dispatcher then adds to the call.
    /// Other responses wait until end_sliced(). Returns false if another such message has not ended.
    [[nodiscard]] virtual bool begin_sliced(std::uint64_t id, const Command& command, std::size_t size) = 0;
    virtual void end_sliced() = 0;
    /// True if many responses wait for end_sliced().
    [[nodiscard]] virtual bool is_blocked() const = 0;
    /// Called when a command's failure can only be reported as a gRPC error. The stream must end with this error in
    /// this loop iteration.
    virtual void on_broken(rpc::Code code, std::string_view text) = 0;
    [[nodiscard]] std::size_t pending() const { return slots_.size(); }

   private:
    friend class CommandDispatcher;
    std::list<Slot> slots_;
  };

  explicit CommandDispatcher(Context& context) : context_(context) {}
  ~CommandDispatcher() { abandon(unary_); }
  CommandDispatcher(const CommandDispatcher&) = delete;
  CommandDispatcher& operator=(const CommandDispatcher&) = delete;

  /// Starts executing a command. `stream` is null for a unary call; the command's response then ends the call.
  /// `charge` is held until the command ends.
  void start(const Command& command, Buffer message, rpc::Call& call, Stream* stream = nullptr, std::uint64_t id = 0,
             std::shared_ptr<const void> charge = {});
  /// Abandons all commands of the stream, which gets no more responses.
  void abandon(Stream& stream) { abandon(stream.slots_); }

  [[nodiscard]] std::size_t pending() const { return pending_; }
  [[nodiscard]] const CommandCounts& counts() const { return counts_; }

 private:
  struct Slot final : rpc::CallOwner {
    explicit Slot(CommandDispatcher& all)
        : commands(&all), timer(all.context_.loop, Callback<>::to<&Slot::on_pause_over>(this)) {}
    void on_reply(std::uint64_t, const Reply& reply) { commands->handle_reply(*this, reply); }
    void on_pause_over(std::uint64_t) { commands->resume(*this); }
    void on_admitted(std::uint64_t, admission::Admission::Grant granted) {
      grant = std::move(granted);
      commands->submit(*this);
    }
    void on_call_gone(rpc::Call& /*call*/) override { commands->abandon(*this); }

    CommandDispatcher* const commands;
    std::list<Slot>::iterator self;
    rpc::Call* call = nullptr;
    Stream* stream = nullptr;
    std::uint64_t id = 0;
    const Command* command = nullptr;
    Buffer message;  ///< the encoded request, kept for retries
    RangeId range;
    bool is_read = false;
    bool is_sliced = false;  ///< the result has turned out to be too large for one reply
    std::unique_ptr<SlicedResponse> sliced;
    ResponseOptions response;
    std::size_t weight = 0;
    int pauses = 0;
    Duration next_pause{};
    std::uint32_t timed_for = 0;  ///< how many commands this latency sample stands for; 0: not timed
    Instant began;
    Ticket ticket = 0;  ///< the pending request to the key space; 0 while the command waits
    env::Timer timer;
    admission::Admission::Grant grant;
    admission::Admission::Waiter waiter;
    std::shared_ptr<const void> message_charge;
    std::size_t needed_bytes = 0;  ///< not 0 after a result was dropped
  };

  [[nodiscard]] Result<DecodedCommand> decode(const Slot& slot) const;
  void submit(Slot& slot);
  /// Returns false if the command waits for admission, or has been refused.
  [[nodiscard]] bool admit(Slot& slot, const DecodedCommand& decoded);
  /// Reports what the command has cost.
  void settle(Slot& slot, const Reply& reply);
  [[nodiscard]] bool admit_sliced(Slot& slot);
  void handle_reply(Slot& slot, const Reply& reply);
  void handle_result(Slot& slot, const Reply& reply);
  [[nodiscard]] std::size_t max_reply_bytes(const Slot& slot) const;
  [[nodiscard]] static bool is_unread(const Slot& slot);
  /// Runs the command again, once its client reads and there is room for `needed_bytes`.
  void retry_with_memory(Slot& slot);
  void send_slices(Slot& slot, std::uint64_t view);
  void on_slices_ended(Slot& slot, SlicedResponse::End how, std::string_view reason);
  void handle_unknown(Slot& slot);
  /// Retries the command after a back-off. If no retries are left, the client gets the error `otherwise`.
  void pause(Slot& slot, const RegionError& otherwise);
  /// Like pause(), without a limit on retries.
  void back_off(Slot& slot);
  void resume(Slot& slot);
  /// Fails the command if this node cannot reach a majority of its range.
  [[nodiscard]] bool refuse_without_majority(Slot& slot);

  // Each of these ends the command.
  void respond(Slot& slot, std::string response);
  void redirect(Slot& slot, const RegionError& error);
  void fail(Slot& slot, rpc::Code code, std::string_view text);
  void end_call(Slot& slot, rpc::Code code, std::string_view text);
  void abandon(Slot& slot);
  void release(Slot& slot);

  void abandon(std::list<Slot>& slots);

  Context& context_;
  std::list<Slot> unary_;
  std::list<Slot> free_;
  std::set<const Slot*> sliced_;
  std::size_t pending_ = 0;
  std::size_t weight_ = 0;  ///< like pending_, but a command with many keys counts as several
  /// Ranges for which a command has timed out. While such a range lacks a majority, further commands for it are refused
  /// at once instead of waiting for their own timeout.
  std::set<RangeId> unavailable_;
  std::uint32_t since_sample_ = 0;
  CommandCounts counts_;
};

}  // namespace quorate::ranges::tikv
