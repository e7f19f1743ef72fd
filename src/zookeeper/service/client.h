#pragma once
// The interface for the front end of ZooKeeper's clients: one ZnodeConnection for each TCP connection.
//
// The front end checks frames, reads headers and authenticates. A request is its operation and the bytes after its
// RequestHeader, unchanged. An answer has the fields of the ReplyHeader and the bytes after it.
//
// Invariants, for one connection:
//   1. Answers come in the order of the requests, but a ping may be answered earlier. Each request is executed in that
//      order: a read sees the writes before it, and not those after it.
//   2. An event is reported before the answer to any read that can show its change, and before the answer to the write
//      that caused it. Events come in the order of their zxids.
//   3. After on_closed(), and after close(), nothing is reported.
// Calls of ZnodeClient may come inside calls of ZnodeConnection, except for connect() and close().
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
  std::int64_t session = 0;       ///< 0: a new one
  std::string password;           ///< 16 bytes; ignored for a new session
  bool may_be_read_only = false;  ///< the client also accepts a read-only server
};

/// The fields of a ConnectResponse.
struct ZnodeSession {
  std::int64_t id = 0;
  std::int32_t timeout_ms = 0;  ///< as negotiated
  std::string password;         ///< 16 bytes
  bool is_read_only = false;    ///< there is no leader: writes are refused
};

struct ZnodeResponse {
  std::int32_t xid = 0;   ///< as submitted
  std::int64_t zxid = 0;  ///< the zxid of the write, or of the state that was read
  tree::ErrorCode error = tree::ErrorCode::ok;
  Buffer body;  ///< empty if there is an error
  /// Replaces `body` if the body is long. It carries its own error code. It shows the state at `zxid`, however late it
  /// is read.
  std::shared_ptr<tree::LongResponse> long_body{};
};

struct ZnodeEvent {
  std::int64_t zxid = 0;  ///< the zxid of the change; -1: the event was caused by setWatches
  tree::EventType type{};
  std::string_view path;  ///< valid only during the call
};

/// Why a connection must be closed, after everything that was reported before.
enum class DisconnectReason : std::uint8_t {
  /// The session does not exist, or the password is wrong. If on_connected() was not called: send the ConnectResponse
  /// with zeros, and let the client read it. Otherwise just close.
  session_expired,
  session_closed,  ///< the client asked for it; the answer was reported
  session_moved,   ///< the client has connected again, here or to another server
  /// The client has seen later changes than this server. Close without a response: the client tries another one.
  behind,
  /// No leader, too slow or shutting down. Requests without an answer may have been executed. Close without a response.
  unavailable,
  refused,  ///< the last answer was an error after which ZooKeeper closes the connection
};

/// Implemented by the front end.
class ZnodeClient {
 public:
  virtual ~ZnodeClient() = default;
  /// The session is open. Comes once, before everything else but on_closed().
  virtual void on_connected(const ZnodeSession& session) = 0;
  virtual void on_response(const ZnodeResponse& response) = 0;
  /// False if the client reads so slowly that its read requests should wait. Call ZnodeConnection::resume() when it is
  /// true again. Events and the answers to writes are reported anyway.
  [[nodiscard]] virtual bool accepts_responses() const = 0;
  virtual void on_event(const ZnodeEvent& event) = 0;
  /// The last call. The service has released the connection: do not use it again, not even for close().
  virtual void on_closed(DisconnectReason reason) = 0;
};

class ZnodeConnection {
 public:
  virtual ~ZnodeConnection() = default;

  /// The identities that the client has proved, with its address ("ip", ...) as the first element. They count for all
  /// later requests, and for events from now on.
  virtual void set_identities(std::vector<tree::Identity> identities) = 0;

  /// Call it only after on_connected(). Every operation but `auth` and `sasl` is allowed, known or not; `ping` too.
  /// `body` is what follows the RequestHeader.
  virtual void submit(std::int32_t xid, std::int32_t operation, Buffer body) = 0;

  /// In place of submit(): the request is not executed. It gets this error, after the answers to earlier requests.
  virtual void refuse(std::int32_t xid, tree::ErrorCode error) = 0;

  /// Reports that the client is alive, for a message that is not submitted, such as an auth packet. submit() does this
  /// itself.
  virtual void touch() = 0;

  /// See ZnodeClient::accepts_responses().
  virtual void resume() = 0;

  /// If true, stop reading from the client until the next on_response(), then ask again. Only a connection with
  /// unanswered requests is full.
  [[nodiscard]] virtual bool is_full() const = 0;
  /// Requests without an answer.
  [[nodiscard]] virtual std::size_t pending() const = 0;

  /// The TCP connection is gone. The session continues until its timeout. Submitted requests may still be executed.
  /// Releases this object; allowed inside any call of ZnodeClient but on_closed().
  virtual void close() = 0;
};

}  // namespace quorate::zookeeper
