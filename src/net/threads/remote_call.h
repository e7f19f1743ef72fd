#pragma once
// The loop's proxies for a gRPC call and an HTTP request whose connection is on a client thread.
//
// Invariant: a response's bytes count as unsent until the thread acknowledges them.
// A RemoteCall is owned by its LoopSide, which reuses it; its RemoteSession opens and ends it. On the node's loop.

#include <cstddef>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "net/rpc/server.h"
#include "net/threads/id_table.h"

namespace quorate::threads {

class RemoteCall;
class RemoteSession;

class RemoteResponder final : public rpc::HttpResponder {
 public:
  explicit RemoteResponder(RemoteCall& call) : call_(&call) {}

  void respond(rpc::HttpResponse response) override;
  void set_producer(rpc::HttpProducer* producer) override { producer_ = producer; }
  void begin(rpc::HttpResponse head) override;
  void add(std::string chunk) override;
  void end() override { finish(rpc::Code::ok); }
  void abort() override { finish(rpc::Code::internal); }
  void set_long_lived() override;
  [[nodiscard]] std::size_t unsent_bytes() const override;

 private:
  friend class RemoteSession;
  void finish(rpc::Code code);

  RemoteCall* call_;  ///< null once the response has ended or the client is gone
  rpc::HttpProducer* producer_ = nullptr;
};

class RemoteCall final : public rpc::Call {
 public:
  [[nodiscard]] const rpc::Method& method() const override { return *method_; }
  [[nodiscard]] Instant began() const override { return began_; }
  [[nodiscard]] std::string_view remote() const override;
  [[nodiscard]] std::string_view metadata(std::string_view key) const override;
  [[nodiscard]] Instant deadline() const override { return deadline_; }
  [[nodiscard]] std::string_view peer_common_name() const override;
  [[nodiscard]] ByteView peer_certificates() const override;
  [[nodiscard]] std::string_view certificate_name() const override;
  void send(std::span<const Buffer> parts) override;
  void begin_message(std::size_t size) override;
  void add_part(Buffer bytes) override;
  [[nodiscard]] std::size_t unsent_bytes() const override;
  void pause_messages() override { state_.is_paused = true; }
  void resume_messages() override;
  void finish(rpc::Code code, std::string_view text) override;
  void refuse(std::string_view text) override;
  void send_client_away() override;

  /// The call must not have ended.
  [[nodiscard]] RemoteSession& session() const;

 private:
  friend class RemoteSession;
  friend class RemoteResponder;

  RemoteSession* session_ = nullptr;
  Id id_;
  std::size_t index_ = 0;                ///< in the session's list of calls
  const rpc::Method* method_ = nullptr;  ///< not set for an HTTP request
  Instant began_;
  Instant deadline_;
  std::string metadata_;
  std::shared_ptr<RemoteResponder> responder_;  ///< set for an HTTP request
  /// Messages that were on their way when delivery had to stop. The thread is paused while there are any.
  std::list<Buffer> held_;

  struct State {
    std::size_t unacknowledged_bytes = 0;
    bool is_long_stream = false;  ///< it may send responses for as long as its client wants
    bool is_paused = false;
    bool holds_half_close = false;  ///< the half-close follows the held messages
    bool is_congested = false;      ///< somebody waits for unsent_bytes() to fall to rpc::kResumeBelowBytes
    bool awaits_room = false;       ///< it is in RemoteSession::await_room_
    bool awaits_flush = false;      ///< it is in RemoteSession::to_continue_
  };
  mutable State state_;
};

}  // namespace quorate::threads
