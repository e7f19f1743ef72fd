#pragma once
// A byte stream with TLS, on top of another stream.
//
//   accepted:    [first_byte] -> handshaking -> open
//                             -> plain                   (only where plaintext is accepted too)
//   connecting:  connecting -> handshaking -> open
//
// Invariants:
// 1. The bytes of one send() are encrypted immediately, in as few records as possible.
// 2. Event handlers may destroy the stream. on_closed is the last one.
// 3. An open stream without traffic holds no buffer.
// 4. As with TCP, the peer's graceful close is not reported while reading is paused.
// 5. A stream opens only with the names that are allowed at that moment, even if its handshake saw others.
// Owned by its user, on the loop. An accepted stream is owned by its listener until it is open.

#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/posix/receive_blocks.h"
#include "env/posix/watchdog.h"
#include "env/timer.h"
#include "env/transport.h"
#include "net/tls/handshake_worker.h"

namespace quorate::tls {

class TlsStream;

/// The dependencies that all streams of a transport share.
struct StreamContext {
  env::Loop& loop;
  const env::Clock& clock;
  HandshakeWorker& handshakes;
  posix::ReceiveBlocks& blocks;
  posix::Watchdog& watchdog;
  std::size_t& early_bytes;  ///< total bytes buffered until handshakes complete
  std::size_t shares = 1;    ///< the number of transports that divide the limits of one port among themselves
  std::set<TlsStream*>* open_streams = nullptr;  ///< those with TLS; null if the allowed names never change
};

/// Owns accepted streams until their handshakes end.
class AcceptingOwner {
 public:
  /// Called when the stream is open. Passes it on to its user, and returns the user's event handler, or null if the
  /// stream was destroyed.
  virtual env::StreamEvents* on_ready(TlsStream& stream) = 0;
  /// Called when the handshake has failed; the owner must destroy the stream. `description` is empty if the client only
  /// probed the port and sent nothing.
  virtual void on_failed(TlsStream& stream, std::string_view description) = 0;

 protected:
  ~AcceptingOwner() = default;
};

class TlsStream final : public env::Stream, public env::StreamEvents, private HandshakeOwner {
 public:
  /// The time that the peer has to respond to each handshake message. Local processing time does not count.
  static constexpr Duration kResponseTimeout = std::chrono::seconds(10);

  /// Wraps a connection accepted from the address `remote`. If `accepts_plaintext`, the client's first byte decides
  /// whether TLS is used.
  TlsStream(const StreamContext& context, AcceptingOwner& owner, std::unique_ptr<env::Stream> below, std::string remote,
            bool accepts_plaintext);
  /// Connects to "host:port" through `transport`.
  TlsStream(const StreamContext& context, env::StreamEvents& events, env::Transport& transport,
            std::string_view address);
  ~TlsStream() override;

  void send(std::span<const Buffer> chunks) override;
  [[nodiscard]] std::size_t unsent_bytes() const override;
  void set_keepalive(const env::Keepalive& keepalive) override;
  void send_now(const Buffer& chunk) override;
  void set_reading(bool reads) override;
  void limit_kernel_queue(std::size_t bytes) override;
  [[nodiscard]] env::SocketActivity activity() const override;
  [[nodiscard]] std::string_view peer_common_name() const override;
  [[nodiscard]] const env::MemberCertificate* member_certificate() const override {
    return session_ == nullptr ? nullptr : session_->member_certificate();
  }
  [[nodiscard]] bool limits_opening() const override { return inner_ != nullptr && inner_->limits_opening(); }
  [[nodiscard]] NodeId relay() const override { return inner_ == nullptr ? NodeId() : inner_->relay(); }
  [[nodiscard]] std::string local_ip() const override { return inner_ == nullptr ? "" : inner_->local_ip(); }
  [[nodiscard]] bool is_encrypted() const override { return session_ != nullptr; }

  /// Ends an open stream whose peer is no longer allowed, and reports that. The event handler may destroy any stream.
  void end_unless_allowed();

  [[nodiscard]] const std::string& remote() const { return remote_; }
  /// True while the handshake is waiting for the peer rather than for the handshake worker.
  [[nodiscard]] bool waits_for_client() const { return handshake_ == nullptr || !handshake_->is_running(); }

 private:
  enum class State : std::uint8_t { first_byte, connecting, handshaking, open, plain, closed };

  void on_opened() override;
  void on_bytes(Buffer bytes) override;
  void on_drained() override;
  void on_closed(env::CloseReason reason, std::string_view detail) override;
  void on_step(Session::Progress progress, std::string output) override;

  void begin_handshake(bool is_server);
  void take_step();
  [[nodiscard]] std::string take_received();
  /// Restarts the kResponseTimeout timer.
  void await_response();
  /// Enters `state` and notifies the stream's user. Returns false if the user destroyed the stream in that callback.
  [[nodiscard]] bool become_open(State state);
  void receive(ByteView bytes);
  void send_to_inner(std::string bytes);
  void on_timer(std::uint64_t token);
  void end_unless_paused();
  void leave_open_streams();
  /// Closes the inner stream, and notifies the owner.
  void end(env::CloseReason reason, std::string description);

  const StreamContext context_;
  AcceptingOwner* accepting_ = nullptr;  ///< set until an accepted stream is open
  env::StreamEvents* events_ = nullptr;
  std::string remote_;
  State state_;
  bool is_paused_ = false;        ///< see set_reading()
  bool has_peer_closed_ = false;  ///< close_notify has arrived
  std::shared_ptr<Handshake> handshake_;
  std::string received_;  ///< bytes received during the handshake
  posix::Watchdog::Registration keepalive_;
  /// Serializes the use of an open session with send_now(), which runs on the watchdog thread. Held until the encrypted
  /// records are queued on the inner stream, but never while an event handler runs.
  std::mutex session_mutex_;
  std::unique_ptr<Session> session_;
  std::vector<Buffer> waiting_;  ///< chunks passed to send() before the stream was open
  env::Timer timer_{context_.loop, Callback<>::to<&TlsStream::on_timer>(this)};
  /// Points to a flag that the destructor sets, so that a method can tell whether an event handler has destroyed the
  /// stream.
  bool* destroyed_ = nullptr;
  std::unique_ptr<env::Stream> inner_;
};

}  // namespace quorate::tls
