#pragma once
// Byte streams between nodes; TCP in production. In a simulation, chunks may be lost, duplicated or reordered, so a
// sender passes whole frames to each send(), and a receiver checks every frame.

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "env/socket_activity.h"

namespace quorate::env {

/// Why a stream ended.
enum class CloseReason : std::uint8_t {
  local,        ///< this side closed it
  remote,       ///< the peer closed it gracefully
  reset,        ///< the connection was reset (RST): a hint that the other process died
  refused,      ///< connection refused
  unreachable,  ///< no route, a timeout, or a name that does not resolve
};

/// Receives the events of a stream, on the loop. on_closed is the last call.
class StreamEvents {
 public:
  virtual ~StreamEvents() = default;
  virtual void on_opened() = 0;
  virtual void on_bytes(Buffer bytes) = 0;
  /// The network has accepted everything that was passed to send().
  virtual void on_drained() = 0;
  /// `detail` is human-readable: the system's error text and the address.
  virtual void on_closed(CloseReason reason, std::string_view detail) = 0;
};

class MemberCertificate;

/// A frame that a stream sends while its loop is busy, so that the peer does not consider the node dead.
struct Keepalive {
  Buffer frame;
  Duration interval{};  ///< time between frames; the same for all streams of a loop
  Duration limit{};     ///< if a loop iteration takes longer than this, it counts as stuck and keepalives stop
};

class Stream {
 public:
  /// Destroying a stream closes it; no event follows.
  virtual ~Stream() = default;
  /// Queues the chunks and never blocks. The caller uses unsent_bytes() to limit the queue.
  virtual void send(std::span<const Buffer> chunks) = 0;
  /// Bytes passed to send() that the network has not accepted yet.
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
  /// Enables keepalives on an open stream. A keepalive frame is never inserted in the middle of the data of one send().
  virtual void set_keepalive(const Keepalive& /*keepalive*/) {}
  /// Like send(), but called from another thread, and sends at once, not at the end of the iteration. For keepalives.
  virtual void send_now(const Buffer& /*chunk*/) {}
  /// Pauses (false) or resumes (true) reading from the network, to apply backpressure to the sender. Bytes that were
  /// already read may still be delivered. For protocols that have no flow control.
  virtual void set_reading(bool /*reads*/) {}
  /// A hint: the kernel should accept only about this many bytes that it cannot transmit yet. The rest counts in
  /// unsent_bytes(). Bytes in flight are not limited.
  virtual void limit_kernel_queue(std::size_t /*bytes*/) {}
  /// The common name in the peer's verified certificate. Empty if the peer presented none, or none was requested.
  [[nodiscard]] virtual std::string_view peer_common_name() const { return {}; }
  /// Null unless the stream was accepted on a port that checks which member a certificate is for.
  [[nodiscard]] virtual const MemberCertificate* member_certificate() const { return nullptr; }
  [[nodiscard]] virtual bool is_encrypted() const { return false; }
  /// True if the stream enforces a timeout on each step of opening (DNS lookup, connect, TLS handshake). The caller
  /// then needs no timeout.
  [[nodiscard]] virtual bool limits_opening() const { return false; }
  /// The member that relays this stream (net/peer/detours.h); none for a direct connection.
  [[nodiscard]] virtual NodeId relay() const { return {}; }
  /// The IP address of this end of an open stream; empty if it has none.
  [[nodiscard]] virtual std::string local_ip() const { return {}; }
  /// Costs system calls. On a client thread's stream, it is up to a second old. All zero if there is no socket.
  [[nodiscard]] virtual SocketActivity activity() const { return {}; }
};

/// Receives accepted streams, on the loop.
class AcceptEvents {
 public:
  virtual ~AcceptEvents() = default;
  /// Returns the event handler for the new stream. It must stay valid until on_closed or the stream's destruction.
  virtual StreamEvents& on_accepted(std::unique_ptr<Stream> stream, std::string_view remote) = 0;
};

/// An address with this prefix requests an encrypted stream. Only a transport with TLS understands it.
inline constexpr std::string_view kTlsPrefix = "tls:";

class Transport {
 public:
  virtual ~Transport() = default;
  /// Starts to connect to "host:port"; on_opened or on_closed follows, never inside the call.
  [[nodiscard]] virtual std::unique_ptr<Stream> connect(std::string_view address, StreamEvents& events) = 0;
  /// Accepts streams on "host:port" until the transport is destroyed.
  [[nodiscard]] virtual Status listen(std::string_view address, AcceptEvents& events) = 0;

  /// Like connect() and listen(), but `carrier` takes the place of the network. A transport that adds TLS adds it here
  /// too, so a transport that wraps another must pass these calls on. `carrier` is used only during the call.
  [[nodiscard]] virtual std::unique_ptr<Stream> connect_through(Transport& carrier, std::string_view address,
                                                                StreamEvents& events) {
    return carrier.connect(address, events);
  }
  [[nodiscard]] virtual Status listen_through(Transport& carrier, std::string_view address, AcceptEvents& events) {
    return carrier.listen(address, events);
  }

  /// Like connect(), but if the host is a name, `ip` takes the place of its DNS lookup. TLS still verifies the name.
  /// A transport that wraps another must pass this call on.
  [[nodiscard]] virtual std::unique_ptr<Stream> connect_at(std::string_view /*ip*/, std::string_view address,
                                                           StreamEvents& events) {
    return connect(address, events);
  }
};

}  // namespace quorate::env
