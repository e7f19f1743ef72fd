#pragma once
// One client connection on its client thread. If its first read holds the HTTP/2 preface and the port serves gRPC, the
// thread runs HTTP/2, and the loop gets calls. Otherwise the loop gets the bytes.
//
// Invariants:
//   1. Reading pauses once kReadAheadBytes are not confirmed by the loop. So a fast client gets no larger share of a
//      loop iteration than without threads.
//   2. The first bytes of a connection whose protocol runs on the loop are confirmed after each read.
// Owned by its ThreadSide.

#include <cstddef>
#include <memory>
#include <span>

#include "env/member_certificate.h"
#include "net/threads/thread_side.h"

namespace quorate::threads {

class ThreadConnection final : public env::StreamEvents,
                               private rpc::Output,
                               private rpc::Handler,
                               private rpc::HttpHandler {
 public:
  static constexpr std::size_t kReadAheadBytes = 256U << 10;

  ThreadConnection(ThreadSide& side, Id id, std::unique_ptr<env::Stream> stream, std::string_view remote)
      : side_(side), id_(id), remote_(remote), stream_(std::move(stream)) {}
  ~ThreadConnection() override;
  ThreadConnection(const ThreadConnection&) = delete;
  ThreadConnection& operator=(const ThreadConnection&) = delete;

  // ---- env::StreamEvents
  void on_opened() override {}
  void on_bytes(Buffer bytes) override;
  void on_drained() override;
  void on_closed(env::CloseReason reason, std::string_view detail) override;

  void execute(const command::SetReading& set);
  void execute(const command::Confirm& confirm);
  void execute(const command::Grant& grant);
  void execute(const command::HoldHandshake& hold) { session_->hold_handshake(hold.holds); }
  void execute(const command::ShutDown& shut_down);
  void execute(const command::Close& close);
  void send(std::span<const Buffer> chunks);
  void count_taken(std::size_t bytes);

  /// Writes the output of the loop iteration. False if the connection has ended.
  [[nodiscard]] bool flush();
  void check_timeouts(Instant now);
  /// Emits an event::Report if something has changed since the last one.
  void report();

 private:
  // ---- rpc::Output
  [[nodiscard]] std::string_view remote() const override { return remote_; }
  void write(std::span<const Buffer> chunks) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return stream_->unsent_bytes(); }
  void limit_kernel_queue(std::size_t bytes) override { stream_->limit_kernel_queue(bytes); }
  [[nodiscard]] std::string_view certificate_name() const override {
    const env::MemberCertificate* const certificate = stream_->member_certificate();
    return certificate == nullptr ? std::string_view() : std::string_view(certificate->common_name);
  }
  [[nodiscard]] bool is_encrypted() const override { return stream_->is_encrypted(); }
  void request_flush() override;
  void request_later_flush() override;
  void on_connection_ended(std::string_view reason) override;
  void on_stream_reset(std::string_view reason) override;
  [[nodiscard]] rpc::ClientMemory* memory() const override;
  [[nodiscard]] bool reserve(std::size_t bytes) override;

  // ---- rpc::Handler and rpc::HttpHandler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override;
  [[nodiscard]] bool serves(std::string_view service) const override;
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override { call.owner->on_message(call, std::move(message)); }
  void on_half_close(rpc::Call& call) override { call.owner->on_half_close(call); }
  void on_call_gone(rpc::Call& call) override { call.owner->on_call_gone(call); }
  void on_writable(rpc::Call& call) override { call.owner->on_writable(call); }
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

  [[nodiscard]] bool is_in_lockstep() const;
  [[nodiscard]] std::size_t read_ahead_bytes() const;
  void update_reading();
  void report_activity();
  void request_report();
  void on_next_iteration(std::uint64_t) { request_flush(); }

  ThreadSide& side_;
  const Id id_;
  const std::string remote_;
  env::Timer next_iteration_{side_.loop_, Callback<>::to<&ThreadConnection::on_next_iteration>(this)};
  const std::unique_ptr<env::Stream> stream_;
  std::unique_ptr<rpc::Connection> session_;  ///< null unless this thread runs HTTP/2

  // Positions in the received bytes.
  std::uint64_t read_ = 0;
  std::uint64_t checkpoint_ = 0;
  std::uint64_t confirmed_ = 0;
  bool loop_reads_ = true;  ///< the last command::SetReading

  event::Report report_{id_};  ///< the counts since the last report, and the sizes in it
  std::optional<env::CloseReason> closed_;
  bool is_closing_ = false;  ///< the session has ended, but the rest of its output must still be sent
  bool awaits_flush_ = false;
  bool awaits_report_ = false;
  bool needs_sample_ = false;  ///< it has sent since the last event::Activity, or that one showed waiting bytes
};

}  // namespace quorate::threads
