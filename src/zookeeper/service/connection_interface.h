#pragma once
// The interface that the client-facing frontend uses: one ZnodeConnection for each TCP connection.
//
// The frontend checks frames, reads headers and authenticates. A request is its operation and the bytes after its
// RequestHeader, unchanged. A response has the fields of the ReplyHeader and the bytes after it.
//
// Invariants, for one connection:
//   1. Responses are delivered in request order, also those to pings. Requests take effect in that order
//      too: a read sees the writes before it, and not those after it.
//   2. An event is reported before the response to any read that can observe its change, and before the response to the
//      write that caused it. Events are delivered in zxid order.
//   3. After on_closed(), and after close(), nothing is reported.
// ZnodeClient may be called from inside any ZnodeConnection method, but not from inside connect() or close().
// Owned by the service, on the node's loop.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::tree {
class LongResponse;
}

namespace quorate::zookeeper {

/// The fields of a ConnectRequest.
struct ZnodeConnect {
  std::int64_t last_zxid_seen = 0;
  std::int32_t timeout_ms = 0;
  std::int64_t session = 0;       ///< 0: create a new session
  std::string password;           ///< 16 bytes; ignored for a new session
  bool may_be_read_only = false;  ///< the client also accepts a read-only server
};

/// The fields of a ConnectResponse.
struct ZnodeSession {
  std::int64_t id = 0;
  std::int32_t timeout_ms = 0;  ///< the negotiated session timeout
  std::string password;         ///< 16 bytes
  bool is_read_only = false;    ///< there is no leader: writes are refused
};

struct ZnodeResponse {
  std::int32_t xid = 0;   ///< the xid that was passed to submit()
  std::int64_t zxid = 0;  ///< the zxid of the write, or of the state that was read
  tree::ErrorCode error = tree::ErrorCode::ok;
  Buffer body;  ///< empty if there is an error
  /// If set, it is used instead of `body` for a long response, and carries its own error code. It reflects the state at
  /// `zxid`, no matter when it is read.
  std::shared_ptr<tree::LongResponse> long_body{};
  std::uint64_t work = 0;  ///< what the tree has done for this request, as Cost::work
};

struct ZnodeEvent {
  std::int64_t zxid = 0;  ///< the zxid of the change; -1: the event was caused by setWatches
  tree::EventType type{};
  std::string_view path;  ///< valid only during the call
};

/// The reason to close a connection. Everything that was reported earlier must be sent first.
enum class DisconnectReason : std::uint8_t {
  /// The session does not exist, or the password is wrong. If on_connected() has not been called, the frontend must
  /// send an all-zero ConnectResponse and let the client read it. Otherwise it just closes the connection.
  session_expired,
  session_closed,  ///< the client closed the session; the response has been reported
  session_moved,   ///< the client has reconnected, here or to another server
  /// The client has seen a later zxid than this server has applied. Close without a response, so that the client tries
  /// another server.
  behind,
  /// The server has no leader, is too slow or is shutting down. Pending requests may have been applied. Close without a
  /// response.
  unavailable,
  refused,  ///< the last response was an error after which ZooKeeper closes the connection
};

/// Receives the responses and events for one client connection. Implemented by the frontend.
class ZnodeClient {
 public:
  virtual ~ZnodeClient() = default;
  /// The session is open. Called once, before any other callback except on_closed().
  virtual void on_connected(const ZnodeSession& session) = 0;
  virtual void on_response(const ZnodeResponse& response) = 0;
  /// False if the client reads so slowly that its read requests should wait. Call ZnodeConnection::resume() when it is
  /// true again. Events and the responses to writes are reported anyway.
  [[nodiscard]] virtual bool accepts_responses() const = 0;
  /// True while the responses of all clients have used up their memory.
  [[nodiscard]] virtual bool is_short_of_memory() const { return false; }
  /// False if a response of about this size must wait for memory. ZnodeConnection::resume() follows.
  [[nodiscard]] virtual bool admit_response(std::size_t /*bytes*/) { return true; }
  /// False if there is no memory for further watches. Watches that a reconnected client restores may take more.
  [[nodiscard]] virtual bool admit_watches(bool /*are_restored*/) { return true; }
  virtual void on_event(const ZnodeEvent& event) = 0;
  /// The final callback. The service has released the ZnodeConnection: do not use it again, not even for close().
  virtual void on_closed(DisconnectReason reason) = 0;
};

class ZnodeConnection {
 public:
  virtual ~ZnodeConnection() = default;

  /// Sets the client's authenticated identities, with its address ("ip", ...) as the first element. They apply to all
  /// later requests and events.
  virtual void set_identities(std::vector<tree::Identity> identities) = 0;

  /// Submits a request. Call it only after on_connected(). Accepts every operation except `auth` and `sasl`, including
  /// `ping` and unknown operations. `body` is the data after the RequestHeader.
  virtual void submit(std::int32_t xid, std::int32_t operation, Buffer body) = 0;

  /// Rejects a request instead of submitting it. The client gets `error` after the responses to earlier requests.
  virtual void refuse(std::int32_t xid, tree::ErrorCode error) = 0;

  /// Reports that the client is alive (client_liveness.h). Nothing else renews the session: a request may be submitted
  /// long after it arrived.
  virtual void touch() = 0;

  /// Resumes serving reads. Call it when ZnodeClient::accepts_responses() becomes true again.
  virtual void resume() = 0;

  /// True if the connection can take no more requests now. Stop reading from the client until the next on_response(),
  /// then check again. Only a connection with pending requests can be full.
  [[nodiscard]] virtual bool is_full() const = 0;
  /// The number of pending requests.
  [[nodiscard]] virtual std::size_t pending() const = 0;
  /// The memory for its watches, and for the responses and events that are held back.
  [[nodiscard]] virtual std::size_t held_bytes() const { return 0; }
  /// At most `max` watched paths, each with the number of watches that it stands for.
  [[nodiscard]] virtual std::vector<std::pair<ByteView, std::size_t>> sample_watches(std::size_t /*max*/) const {
    return {};
  }

  /// Call it when the TCP connection has closed. The session lasts until its timeout, and submitted requests may still
  /// be applied. Releases this object. May be called from any ZnodeClient callback except on_closed().
  virtual void close() = 0;
};

}  // namespace quorate::zookeeper
