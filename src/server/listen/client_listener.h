#pragma once
// Binds accepted client byte streams to rpc::Connection objects.
//
// Invariants:
//   1. All of a connection's output in one loop iteration is written with one Stream::send.
//   2. At most `max_connections` are open, and only those that the node's ConnectionLimit admits. Further ones are
//      closed immediately.
//   3. A connection is destroyed only at the end of a loop iteration, never inside its own calls.
//   4. A connection's memory is accounted after each read, after each flush, and once per second.
// Owned by the node; runs on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "admission/port/connection_limit.h"
#include "admission/port/reconnect_gate.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "env/transport.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/server.h"
#include "net/threads/listener.h"
#include "node/health/report.h"

namespace quorate::admission {
class PortAdmission;
}

namespace quorate::server {

class ClientConnection;

/// Creates the server side of the client protocol for one connection.
using ConnectionMaker = std::function<std::unique_ptr<rpc::Connection>(rpc::Output& output)>;

class ClientListener : public threads::Listener {
 public:
  /// `memory` is null only in programs that are not a node.
  ClientListener(ConnectionMaker make, env::Loop& loop, const env::Clock& clock, std::size_t max_connections,
                 rpc::ClientMemory* memory);
  /// A listener for gRPC and HTTP. `port` must outlive it.
  ClientListener(admission::PortAdmission& port, env::Loop& loop, const env::Clock& clock, std::size_t max_connections);
  ~ClientListener() override;
  ClientListener(const ClientListener&) = delete;
  ClientListener& operator=(const ClientListener&) = delete;

  /// Counts the connections against `limit`, which must outlive this object. Call it before the first connection.
  void share_limit(admission::ConnectionLimit& limit) { shared_limit_ = &limit; }

  threads::Client& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;

  /// Applies rpc::Connection::hold_handshake() to the current connections, and to later ones.
  void hold_handshakes(bool holds);
  /// Lets the clients that were sent away reconnect at their first attempt.
  void admit_reconnections() { reconnections_ = {}; }
  /// Sends GOAWAY to every client. Clients disconnect once their calls have completed.
  void shut_down();
  /// Writes all queued output immediately, for example before the process exits.
  void flush();

  /// Counts a failed TLS handshake as a connection closed by the server, although it never reached this listener.
  void count_rejected_handshake() { ++ended_connections_["tls_handshake"]; }

  [[nodiscard]] std::size_t connection_count() const { return connections_.size(); }
  /// Reports `max_connections` if it has been reached. `setting` names the setting that raises it.
  [[nodiscard]] std::vector<health::ReachedLimit> reached_limits(const std::string& setting) const;
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  [[nodiscard]] std::uint64_t sent_bytes() const { return sent_bytes_; }
  /// Counts of connections closed and streams reset by the server, by reason. Clients reconnect silently, so they do
  /// not report these.
  using Reasons = std::map<std::string_view, std::uint64_t>;
  [[nodiscard]] const Reasons& ended_connections() const { return ended_connections_; }
  [[nodiscard]] const Reasons& reset_streams() const { return reset_streams_; }

 private:
  friend class ClientConnection;
  void needs_flush(ClientConnection& connection);
  void flush_connections(std::uint64_t);
  void check_timeouts(std::uint64_t);

  const ConnectionMaker make_;
  env::Loop& loop_;
  const env::Clock& clock_;
  std::size_t max_connections_;
  admission::ConnectionLimit* shared_limit_ = nullptr;
  rpc::ClientMemory* const memory_;
  std::vector<std::unique_ptr<ClientConnection>> connections_;
  std::vector<ClientConnection*> flush_;  ///< connections that have output in this loop iteration
  bool flush_deferred_ = false;
  bool holds_handshakes_ = false;
  admission::ReconnectGate reconnections_;
  env::Timer timer_{loop_, Callback<>::to<&ClientListener::check_timeouts>(this)};
  std::uint64_t unix_clients_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::uint64_t sent_bytes_ = 0;
  Reasons ended_connections_ = {{"NO_ERROR", 0}};  // graceful stops; preset so that the metric always exists
  Reasons reset_streams_ = {{"NO_ERROR", 0}};
};

}  // namespace quorate::server
