#pragma once
// A framed stream between two nodes. The connection's owner tracks which peer is at the other end, and which side
// connected.
//
// Invariants:
// 1. No frame is delivered after close() or on_lost.
// 2. Each call of send() is sent as whole frames in one Stream::send.
// 3. A connection is never destroyed inside its own callbacks: the owner keeps it until the end of the loop iteration.
// Owned by a link, or by the mesh until the peer has identified itself. On the loop.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"
#include "env/transport.h"
#include "net/peer/framing/frame.h"
#include "net/peer/handshake.h"

namespace quorate::peer {

class Connection;

/// Why a connection ended, if its owner did not close it.
struct Loss {
  bool by_damage = false;  ///< the data was malformed; otherwise the stream closed
  env::CloseReason reason = env::CloseReason::local;
  std::string_view detail;  ///< text for log lines
  bool is_foreign = false;  ///< a different kind of server responded; `detail` says what to do
};

class ConnectionOwner {
 public:
  virtual ~ConnectionOwner() = default;
  virtual void on_connected(Connection& connection) = 0;
  /// Called when bytes arrive, even if they complete no frame. on_frame() follows for each complete frame.
  virtual void on_bytes_received(Connection& connection, std::size_t bytes) = 0;
  virtual void on_frame(Connection& connection, Frame& frame) = 0;
  /// Called when the connection has failed or the peer has closed it. No further events follow.
  virtual void on_lost(Connection& connection, const Loss& loss) = 0;
};

class Connection final : public env::StreamEvents {
 public:
  /// Frames are limited to kMaxHandshakeBytes until allow_messages() is called.
  explicit Connection(ConnectionOwner& owner) : owner_(&owner), reader_(kMaxHandshakeBytes) {}

  void connect(env::Transport& transport, std::string_view address) { stream_ = transport.connect(address, *this); }
  /// Takes a stream that is still opening, and whose events go to this object.
  void connect(std::unique_ptr<env::Stream> stream) { stream_ = std::move(stream); }
  void accept(std::unique_ptr<env::Stream> stream) {
    stream_ = std::move(stream);
    is_open_ = true;
  }

  void set_owner(ConnectionOwner& owner) { owner_ = &owner; }
  void allow_messages(std::size_t max_frame_bytes) { reader_.set_limit(max_frame_bytes); }

  /// Sends whole frames.
  void send(std::span<const Buffer> chunks);
  void send(FrameBatch& batch);
  /// Sends a single frame.
  void send(FrameType type, Incarnation sender, std::string body);
  void set_keepalive(const env::Keepalive& keepalive) { stream_->set_keepalive(keepalive); }
  [[nodiscard]] std::size_t unsent_bytes() const { return stream_ == nullptr ? 0 : stream_->unsent_bytes(); }

  /// See env::Stream::relay().
  [[nodiscard]] NodeId relay() const { return stream_->relay(); }
  [[nodiscard]] std::string local_ip() const { return stream_->local_ip(); }
  /// The peer's certificate, or null if this connection has no certificate to check.
  [[nodiscard]] const env::MemberCertificate* certificate() const { return stream_->member_certificate(); }

  /// True while the stream is still connecting and enforces its own connect timeouts. The owner must then wait until it
  /// opens or fails, instead of timing it out.
  [[nodiscard]] bool is_opening_within_limits() const { return !is_open_ && stream_->limits_opening(); }
  /// How long the peer may take to respond to the first frame. `usual`: the timeout without TLS.
  [[nodiscard]] Duration response_timeout(Duration usual) const;

  /// Stops all further events. The stream itself is closed when this object is destroyed.
  void close() { closed_ = true; }
  [[nodiscard]] bool is_closed() const { return closed_; }

 private:
  void on_opened() override;
  void on_bytes(Buffer bytes) override;
  void on_drained() override {}
  void on_closed(env::CloseReason reason, std::string_view detail) override;

  ConnectionOwner* owner_;
  std::unique_ptr<env::Stream> stream_;
  FrameReader reader_;
  bool is_open_ = false;
  bool has_heard_ = false;
  bool closed_ = false;
};

}  // namespace quorate::peer
