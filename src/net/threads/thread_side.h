#pragma once
// The client connections of one client thread. Turns what happens on them into events, and executes the loop's
// commands.
//
// Invariants:
//   1. A connection is destroyed only at the end of a loop iteration, never inside its own calls.
//   2. The loop may wait for an event only if is_urgent(). The others can travel with the next batch.
// Owned by a ClientThread, on that thread.

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "net/threads/listener.h"
#include "net/threads/messages.h"

namespace quorate::threads {

class ThreadConnection;
class ThreadSide;

/// A gRPC call or an HTTP request that the loop is serving.
struct ThreadCall final : rpc::CallOwner, rpc::HttpProducer {
  void on_message(rpc::Call& /*call*/, Buffer message) override;
  void on_half_close(rpc::Call& /*call*/) override;
  void on_call_gone(rpc::Call& /*call*/) override { on_client_gone(); }
  void on_writable(rpc::Call& /*call*/) override { on_writable(); }
  void on_client_gone() override;
  void on_writable() override;

  ThreadSide* side = nullptr;
  Id id;
  rpc::Call* call = nullptr;                      ///< null for an HTTP request
  std::shared_ptr<rpc::HttpResponder> responder;  ///< null for a gRPC call
  std::size_t unacknowledged_bytes = 0;
};

class ThreadSide final : public env::AcceptEvents {
 public:
  /// Without `grpc`, the bytes of all connections go to the loop. `on_full` is called in the middle of an iteration
  /// when the events hold much memory, and must call take_events().
  ThreadSide(std::optional<GrpcPort> grpc, env::Loop& loop, const env::Clock& clock, Callback<> on_full);
  ~ThreadSide() override;
  ThreadSide(const ThreadSide&) = delete;
  ThreadSide& operator=(const ThreadSide&) = delete;

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;
  void execute(const Commands& commands);
  /// Runs `task` on the loop, unless the loop's side is destroyed first.
  void post(std::function<void()> task) { emit(event::Task{std::move(task)}); }

  /// Adds the reports of the connections that have changed. Call it after each loop iteration.
  void add_reports();
  [[nodiscard]] bool has_events() const { return !events_.list.empty(); }
  [[nodiscard]] bool is_urgent() const;
  [[nodiscard]] Events take_events();

 private:
  friend class ThreadConnection;
  friend struct ThreadCall;

  /// `bytes`: the memory that the event holds, besides itself.
  template <class Event>
  void emit(Event&& one, std::size_t bytes = 0) {
    is_urgent_ = true;
    emit_lazily(std::forward<Event>(one), 0);
    events_.weight += bytes;
  }
  /// `bytes`: by how much the loop's view is wrong until the event arrives.
  template <class Event>
  void emit_lazily(Event&& one, std::size_t bytes) {
    events_.list.emplace_back(std::forward<Event>(one));
    events_.weight += sizeof(Events::Event);
    stale_bytes_ += bytes;
  }
  void post_if_full();

  [[nodiscard]] ThreadConnection* find(Id connection);
  [[nodiscard]] ThreadCall& open_call();
  void close_call(ThreadCall& call);

  void execute(const command::Write& write, const Commands& batch);
  void execute(const command::Send& send, const Commands& batch);
  template <class Command>
  void execute(const Command& one, const Commands& batch);
  void execute(const command::BeginMessage& begin, ThreadCall& call);
  void execute(const command::SetPaused& set, ThreadCall& call);
  void execute(const command::BeginHttpResponse& begin, ThreadCall& call);
  void execute(const command::SetLongLived& set, ThreadCall& call);
  void execute(const command::Finish& finish, ThreadCall& call);

  void request_flush(Id connection);
  void flush(std::uint64_t);
  void check_timeouts(std::uint64_t);

  const std::optional<GrpcPort> grpc_;
  env::Loop& loop_;
  const env::Clock& clock_;
  const Callback<> on_full_;
  Events events_;
  bool is_urgent_ = false;
  std::size_t stale_bytes_ = 0;
  std::vector<Id> to_flush_;
  std::vector<Id> to_report_;
  std::vector<Id> to_acknowledge_;  ///< the calls for which the current batch has bytes
  env::Timer timer_{loop_, Callback<>::to<&ThreadSide::check_timeouts>(this)};
  IdPool call_ids_;
  IdTable<ThreadCall> calls_;
  IdPool connection_ids_;
  IdTable<std::unique_ptr<ThreadConnection>> connections_;
};

}  // namespace quorate::threads
