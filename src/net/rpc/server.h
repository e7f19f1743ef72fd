#pragma once
// A gRPC server over nghttp2 without sockets. It receives a connection's bytes, passes calls to a handler, and writes
// the responses.
//
// There is one Connection for each client connection. It owns the HTTP/2 session and its calls. The Handler receives
// the calls and responds later, in any order, through the methods of Call. Everything runs on the loop, without locks
// or coroutines.
//
// Invariants:
//   1. The limits of docs/reference/limits.md are checked before anything is allocated for a request.
//   2. A Call stays valid until finish() or on_call_gone(). Responses to a disconnected client are ignored.
//   3. All responses of a loop iteration are sent in one write per connection: flush() runs at the end of the
//      iteration.
// HTTP/1.1 requests on the same port are recognised by their first bytes. The HttpHandler receives complete requests.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "env/socket_activity.h"

namespace quorate::rpc {

/// gRPC status codes, as on the wire.
enum class Code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

class Call;
class ClientMemory;

/// A method that the server offers. Looked up by path once per call.
struct Method {
  std::string path;  ///< "/etcdserverpb.KV/Put"
  bool client_streams = false;
  bool server_streams = false;
  std::uint32_t id = 0;  ///< a number by which the Handler identifies the method
  /// True if a call may last as long as its client wants, such as a wait for a lock. Streaming calls are always
  /// long-lived.
  bool is_long_lived = false;
  /// The text of the RESOURCE_EXHAUSTED for a call that would miss its deadline behind the other calls of its
  /// connection (env/overload.h). The handler never sees such a call. If it is empty, the call waits.
  std::string_view overload_text{};
};

/// Receives the calls. Implemented by the layer above, called on the loop.
class Handler {
 public:
  virtual ~Handler() = default;
  /// The method with this path. If null, the client gets UNIMPLEMENTED with "unknown method ...".
  [[nodiscard]] virtual const Method* find(std::string_view path) const = 0;
  /// True if some method of this service ("etcdserverpb.KV") is served. This selects between two UNIMPLEMENTED
  /// messages.
  [[nodiscard]] virtual bool serves(std::string_view service) const = 0;
  /// A call began, and its metadata is complete. For unary calls, on_message follows once.
  virtual void on_call(Call& call) = 0;
  /// One request message. `message` may be kept; it does not pin a larger block.
  virtual void on_message(Call& call, Buffer message) = 0;
  /// The client will send no more messages (streams only).
  virtual void on_half_close(Call& call) = 0;
  /// Called when the client cancels the call, the connection closes, or the deadline passes. The handler must not use
  /// the call any more. Not called after finish().
  virtual void on_call_gone(Call& call) = 0;
  /// The call's unsent_bytes() have dropped to kResumeBelowBytes after exceeding it, so its producer may continue.
  virtual void on_writable(Call& /*call*/) {}
};

/// The object that currently serves a call. A Handler may store it in Call::owner and forward the call's events to it.
class CallOwner {
 public:
  virtual ~CallOwner() = default;
  virtual void on_message(Call& /*call*/, Buffer /*message*/) {}
  virtual void on_half_close(Call& /*call*/) {}
  virtual void on_call_gone(Call& call) = 0;
  virtual void on_writable(Call& /*call*/) {}
};

/// Handler::on_writable is called when a call's unsent bytes have fallen to this.
inline constexpr std::size_t kResumeBelowBytes = 64U << 10;
/// While a streaming call has more unread response bytes than this, its request messages are not delivered to the
/// handler.
inline constexpr std::size_t kMaxUnreadBytes = 1U << 20;

/// One gRPC call. Owned by its connection.
class Call {
 public:
  virtual ~Call() = default;
  [[nodiscard]] virtual const Method& method() const = 0;
  /// When the call's headers arrived. Zero if unknown.
  [[nodiscard]] virtual Instant began() const { return {}; }
  /// The client's address and port. It identifies the connection.
  [[nodiscard]] virtual std::string_view remote() const { return {}; }
  /// The value of a request metadata key (lower case); empty if it is absent.
  [[nodiscard]] virtual std::string_view metadata(std::string_view key) const = 0;
  /// The client's grpc-timeout as an instant, or Instant::max().
  [[nodiscard]] virtual Instant deadline() const = 0;
  /// The common name in the client's verified certificate. Empty if it presented none, or none was requested.
  [[nodiscard]] virtual std::string_view peer_common_name() const { return {}; }
  /// The certificates with which the client has proved its identity; see env::MemberCertificate::chain. Empty on ports
  /// that do not keep them.
  [[nodiscard]] virtual ByteView peer_certificates() const { return {}; }
  /// For the audit log: like peer_common_name(), but also set where a certificate logs nobody in.
  [[nodiscard]] virtual std::string_view certificate_name() const { return peer_common_name(); }

  /// Sends one response message that consists of the parts in order.
  virtual void send(std::span<const Buffer> parts) = 0;
  /// Begins a response message of `size` bytes. add_part() adds them in order, and each part is sent immediately.
  /// Nothing else may be sent before the message is complete. If the call is finished earlier, its stream is reset.
  virtual void begin_message(std::size_t size) = 0;
  virtual void add_part(Buffer bytes) = 0;
  /// The message bytes that flow control or the socket has not accepted yet. A stream's producer must pause when this
  /// exceeds its own limit. If the connection is full, this returns the unsent bytes of all its calls together.
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
  /// Stops on_message() until resume_messages(). Flow control then stops the client from sending more. Streams only.
  virtual void pause_messages() = 0;
  virtual void resume_messages() = 0;
  /// Ends the call, which must not be used afterwards. For unary success: send(), then finish(ok).
  virtual void finish(Code code, std::string_view text = {}) = 0;
  /// Like finish(), for a call that has had no effect. On HTTP/2 it resets the stream with REFUSED_STREAM, after which
  /// gRPC libraries retry the call once by themselves (gRFC A6). Otherwise the status is UNAVAILABLE with `text`.
  virtual void refuse(std::string_view text) { finish(Code::unavailable, text); }
  /// Calls Output::send_client_away() for a gRPC connection. Does not end this call.
  virtual void send_client_away() {}

  CallOwner* owner = nullptr;  ///< set and used only by the Handler
};

struct HttpRequest {
  std::string method;
  std::string target;                                        ///< path and query as sent
  std::vector<std::pair<std::string, std::string>> headers;  ///< names in lower case
  std::string body;
  bool is_encrypted = false;       ///< the request came over TLS
  std::string remote{};            ///< see Call::remote()
  std::string certificate_name{};  ///< see Call::certificate_name()

  /// The value of the first header named `name`, which must be in lower case. Empty if there is none.
  [[nodiscard]] std::string_view header(std::string_view name) const {
    for (const auto& [one, value] : headers) {
      if (one == name) {
        return value;
      }
    }
    return {};
  }
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers;
};

/// Produces the body of an HTTP response in chunks. Called on the loop.
class HttpProducer {
 public:
  virtual ~HttpProducer() = default;
  /// The client disconnected before the response was complete. Further calls to the responder have no effect.
  virtual void on_client_gone() = 0;
  /// The response's unsent_bytes() have dropped to kResumeBelowBytes after exceeding it, so the producer may continue.
  virtual void on_writable() {}
};

/// Responds to one HTTP request, now or later, on the loop: with respond(), or in chunks with begin(), add() and end().
class HttpResponder {
 public:
  virtual ~HttpResponder() = default;
  virtual void respond(HttpResponse response) = 0;

  /// Sets the producer that receives this response's events. It must stay alive until the response is complete, or be
  /// replaced with null first.
  virtual void set_producer(HttpProducer* producer) = 0;
  /// Sends the status and headers of a response of unknown length. `head.body` is the first chunk.
  virtual void begin(HttpResponse head) = 0;
  virtual void add(std::string chunk) = 0;
  virtual void end() = 0;
  /// Aborts a response that cannot be completed, so that the client can detect the truncation.
  virtual void abort() = 0;
  /// Marks the response as long-lived: it may last indefinitely, and does not count toward
  /// ServerLimits::max_served_calls.
  virtual void set_long_lived() {}
  /// The response bytes that the client has not accepted yet. The producer must pause when this exceeds its own limit.
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
};

class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  /// Handles one request. The handler may keep `responder` and respond later. If the connection closes first, the
  /// responder's methods do nothing.
  virtual void on_request(HttpRequest request, std::shared_ptr<HttpResponder> responder) = 0;
};

struct ServerLimits {
  /// The maximum number of streams per connection. It is high because some clients never end their watches, and others
  /// wait for hundreds of locks. The byte limits and max_served_calls bound the memory of a connection instead.
  std::uint32_t max_concurrent_streams = 65'536;
  /// The maximum number of calls served concurrently per connection. Further calls wait. Long-lived calls do not count.
  std::uint32_t max_served_calls = 256;
  /// Limits the memory of a connection's calls and requests, in a program that has no ClientMemory.
  std::size_t max_buffered_bytes = 128U << 20;
  std::size_t max_message_bytes = 1'572'864 + 524'288;  ///< etcd: max-request-bytes + 512 KiB
  std::size_t max_http_body_bytes = 3U << 20;           ///< enough for a message as JSON with base64-encoded bytes
  std::size_t max_header_bytes = 16U << 10;
  std::size_t max_unsent_bytes = 64U << 20;  ///< per connection; above it, calls and producers wait
  /// Rate limit for HTTP/2 stream resets that a client sends or provokes (frame_rate_limits.h). The burst is at least
  /// max_concurrent_streams, so a client can cancel all its calls at once. The rate allows 256 resets per 100 ms.
  std::uint32_t reset_burst = 65'536;
  std::uint32_t resets_per_second = 2560;
  std::uint32_t control_frames_per_second = 1000;  ///< PING, SETTINGS, empty DATA, PRIORITY
  Duration keepalive_min_time = std::chrono::seconds(5);
  Duration idle_keepalive_min_time = std::chrono::hours(2);  ///< minimum ping interval for a connection without calls
  Duration first_byte_timeout = std::chrono::seconds(5);
  /// The time limit for receiving the HTTP/2 preface, a header block, or an HTTP/1.1 request.
  Duration header_timeout = std::chrono::seconds(10);
  Duration message_timeout = std::chrono::seconds(30);  ///< from the start of a call to its first complete message
  /// How long a client may go without reading while data is pending.
  Duration stall_timeout = std::chrono::seconds(60);
  Duration keepalive_interval = std::chrono::hours(2);  ///< the server sends a PING after this time without data
  Duration keepalive_timeout = std::chrono::seconds(20);
  std::uint32_t stream_window_bytes = 1U << 20;  ///< smaller if ClientMemory is small
  std::uint32_t connection_window_bytes = 16U << 20;
};

/// Receives the bytes that a connection writes. Implemented over env::Stream.
class Output {
 public:
  virtual ~Output() = default;
  /// See Call::remote().
  [[nodiscard]] virtual std::string_view remote() const { return {}; }
  virtual void write(std::span<const Buffer> chunks) = 0;
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
  /// See env::Stream::set_reading().
  virtual void set_reading(bool /*reads*/) {}
  /// See env::Stream::limit_kernel_queue().
  virtual void limit_kernel_queue(std::size_t /*bytes*/) {}
  /// See Call::peer_common_name(). Does not change while the connection exists.
  [[nodiscard]] virtual std::string_view peer_common_name() const { return {}; }
  /// See Call::peer_certificates().
  [[nodiscard]] virtual ByteView peer_certificates() const { return {}; }
  /// See Call::certificate_name().
  [[nodiscard]] virtual std::string_view certificate_name() const { return {}; }
  /// See HttpRequest::is_encrypted.
  [[nodiscard]] virtual bool is_encrypted() const { return false; }
  /// The connection needs a flush(): call it at the end of this loop iteration. The connection calls this whenever a
  /// response is queued outside receive(), possibly several times in one iteration.
  virtual void request_flush() = 0;
  /// Like request_flush(), but for the next loop iteration, so that other connections are not starved.
  virtual void request_later_flush() { request_flush(); }
  /// Reports that the server is closing the connection, or has reset one of its streams. `reason` is a constant, for
  /// metrics. The end of a connection may be reported again with another reason: the first one counts.
  virtual void on_connection_ended(std::string_view /*reason*/) {}
  virtual void on_stream_reset(std::string_view /*reason*/) {}
  /// Ends the connection gracefully, and in such a way that the client uses its other endpoints.
  virtual void send_client_away() {}

  /// The memory of all clients of the node. Null in a program that is not a node.
  [[nodiscard]] virtual ClientMemory* memory() const { return nullptr; }
  /// Asks to read a large request of `bytes`. If it returns true, the connection counts them in MemoryUse::reserved at
  /// once. Otherwise it stops reading that request, and asks for no other until it gets Connection::on_reserved().
  [[nodiscard]] virtual bool reserve(std::size_t /*bytes*/) { return true; }
  /// Charges Connection::memory_use() now, and not only after the next read or flush.
  virtual void count_memory() {}
  /// See env::Stream::activity().
  [[nodiscard]] virtual env::SocketActivity activity() const { return {}; }
};

/// The memory of a connection in bytes, without what it has passed to its Output. See ClientMemory::Account.
struct MemoryUse {
  std::size_t kept = 0;
  std::size_t reserved = 0;
  std::size_t responses = 0;
  /// The part of the responses, or of Output::unsent_bytes(), that ClientMemory::shared() counts.
  std::size_t shared = 0;
  /// The part of `kept` and `reserved` that is incomplete requests which wait for the client, and not for us.
  std::size_t incomplete = 0;

  friend bool operator==(const MemoryUse&, const MemoryUse&) = default;
};

class Connection {
 public:
  virtual ~Connection() = default;

  /// Processes bytes from the client. If it returns false, the caller must flush() and then close the connection.
  [[nodiscard]] virtual bool receive(Buffer bytes, Instant now) = 0;
  /// Writes the responses of this loop iteration with one Output::write. If it returns false, the caller must close the
  /// connection now.
  [[nodiscard]] virtual bool flush() = 0;
  /// Call this when the socket has accepted all pending bytes. If it returns true, call flush().
  virtual bool on_drained() = 0;
  /// Checks the timeouts. Call it about once a second.
  [[nodiscard]] virtual bool check_timeouts(Instant now) = 0;
  /// While `holds` is true, HTTP/2 does not send its first SETTINGS frame. gRPC clients wait for that frame, and use
  /// their other endpoints meanwhile. No effect once the frame is sent, or the client has sent a request.
  virtual void hold_handshake(bool /*holds*/) {}
  /// Sends GOAWAY. Calls in progress are completed, and the client closes the connection after the last response.
  virtual void shut_down() = 0;
  /// True if there is something to flush.
  [[nodiscard]] virtual bool wants_flush() const = 0;
  /// Takes constant time.
  [[nodiscard]] virtual MemoryUse memory_use() const = 0;
  /// Grants the request for which Output::reserve() returned false. A flush() follows.
  virtual void on_reserved() {}
};

}  // namespace quorate::rpc
