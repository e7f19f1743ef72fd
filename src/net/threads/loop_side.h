#pragma once
// The loop's view of one client thread: a proxy for each of its connections and calls. Turns the thread's events into
// calls of the port and its handlers, and collects their commands.
//
// Invariant: bytes that are on their way to the thread count as unsent, so every limit includes them.
// Owned by a ClientThread, on the node's loop. It outlives the port's connections.

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/callback.h"
#include "net/threads/listener.h"
#include "net/threads/messages.h"
#include "net/threads/remote_call.h"

namespace quorate::threads {

class LoopSide;
class RemoteSession;

/// A stream whose socket is on a client thread. Owned by the port.
class RemoteStream final : public env::Stream {
 public:
  RemoteStream(LoopSide& side, event::Accepted accepted) : side_(side), accepted_(std::move(accepted)) {}
  ~RemoteStream() override;
  RemoteStream(const RemoteStream&) = delete;
  RemoteStream& operator=(const RemoteStream&) = delete;

  void send(std::span<const Buffer> chunks) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return queued_bytes_ + socket_bytes_; }
  void set_reading(bool reads) override;
  [[nodiscard]] env::SocketActivity activity() const override { return activity_; }
  [[nodiscard]] std::string_view peer_common_name() const override { return accepted_.common_name; }
  [[nodiscard]] const env::MemberCertificate* member_certificate() const override {
    return accepted_.certificate.get();
  }
  [[nodiscard]] bool is_encrypted() const override { return accepted_.is_encrypted; }

 private:
  friend class LoopSide;
  friend class RemoteSession;

  [[nodiscard]] Id id() const { return accepted_.connection; }
  /// Adds the chunks to the next batch of commands, and counts them as unsent.
  [[nodiscard]] Payload add_payload(std::span<const Buffer> chunks);

  void handle(event::Received& received);
  void handle(const event::Http2Began& began);
  void handle(const event::Checkpoint& checkpoint);
  void handle(const event::Report& report);
  void handle(const event::Activity& activity) { activity_ = activity.socket; }
  void handle(const event::Reserve& reserve);
  void handle(const event::Aborted& aborted);
  void handle(const event::Closed& closed);

  LoopSide& side_;
  const event::Accepted accepted_;
  Client* client_ = nullptr;
  RemoteSession* session_ = nullptr;  ///< null unless the thread runs HTTP/2; destroyed before this stream
  std::size_t queued_bytes_ = 0;      ///< in commands that the thread has not reported yet
  std::size_t socket_bytes_ = 0;      ///< unsent, as last reported
  env::SocketActivity activity_;      ///< as last reported
};

class LoopSide {
 public:
  /// `on_commands` is called for the first command of a batch. It must lead to take_commands() in this loop iteration.
  LoopSide(Listener& listener, std::optional<GrpcPort> grpc, Callback<> on_commands)
      : listener_(listener), grpc_(grpc), on_commands_(on_commands) {}

  void handle(Events& events);
  [[nodiscard]] Commands take_commands();
  /// Closes the connections that the thread accepts from now on, or has accepted and not announced yet.
  void stop_accepting() { accepts_ = false; }

 private:
  friend class RemoteStream;
  friend class RemoteSession;

  template <class Command>
  void emit(Command&& one) {
    if (commands_.list.empty()) {
      on_commands_();
    }
    commands_.list.emplace_back(std::forward<Command>(one));
  }

  void handle(event::Accepted& accepted, const Events& batch);
  void handle(event::Task& task, const Events& /*batch*/) { task.run(); }
  template <class Event>
  void handle(Event& one, const Events& batch);

  Listener& listener_;
  const std::optional<GrpcPort> grpc_;
  const Callback<> on_commands_;
  bool accepts_ = true;
  Commands commands_;
  IdTable<RemoteStream*> streams_;
  IdTable<RemoteCall> calls_;
};

}  // namespace quorate::threads
