#pragma once
// ZooKeeper's client port: creates the protocol handler of each connection, and holds the state that they share. It has
// no sockets.
//
// The service implements the requests. This folder handles only frames, headers, credentials and four-letter words.
// Owned by `server`, on the node's loop; outlives its connections.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "admission/admission.h"
#include "env/clock.h"
#include "net/rpc/server.h"
#include "zookeeper/api/auth/digest_md5.h"
#include "zookeeper/api/auth/kerberos.h"
#include "zookeeper/api/connection_throttle.h"
#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/api/queue_slot.h"
#include "zookeeper/api/request_throttle.h"
#include "zookeeper/api/server_info.h"
#include "zookeeper/api/server_report.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

/// A connection that ended because its client sent invalid or excessive data.
struct BrokenConnection {
  std::string_view client;  ///< the client's address and port
  std::string_view reason;  ///< a string constant, for operators
  std::int64_t bytes = 0;
  std::size_t limit = 0;
};

struct FrontEndConfig {
  std::string version = "3.9.5";  ///< shown by four-letter words; clients read its first three numbers
  std::vector<std::string> allowed_words = default_allowed_words();  ///< four-letter words; "*": all
  std::size_t max_frame_bytes = 0xfffff;                             ///< ZooKeeper's jute.maxbuffer
  admission::Admission* admission = nullptr;                         ///< null: nothing waits for its turn
  std::size_t max_connections_per_address = 60;                      ///< 0: no limit
  Duration time_to_connect = std::chrono::seconds(10);  ///< a new connection must send its ConnectRequest in this time
  ConnectionThrottleConfig connection_throttle;
  RequestThrottleConfig request_throttle;
  /// While more requests than this are outstanding, a client with a pending request may not send another. 0: no
  /// limit.
  std::size_t max_outstanding_requests = 0;
  /// A client that authenticates as one of these identities bypasses all ACLs.
  std::vector<tree::Identity> super_users;
  /// The users for DIGEST-MD5. If this is not set, clients that try SASL continue unauthenticated.
  std::optional<SaslUsers> sasl_users;
  std::unique_ptr<Kerberos> kerberos;      ///< used instead of `sasl_users`; null: Kerberos is disabled
  bool keeps_failed_sasl_clients = false;  ///< clients whose SASL login fails continue without an identity
  /// Clients must authenticate with one of these schemes before their first request. Empty: not required.
  std::vector<std::string> required_schemes;
  /// The accepted names for the auth scheme `ensemble`. A client that asks for another name is disconnected. Empty: any
  /// name is accepted. Not set: the scheme is not supported.
  std::optional<std::vector<std::string>> ensemble_names;
  bool knows_key_scheme = false;  ///< enables ZooKeeper's sample auth scheme `key`; see is_multiple_of_key()
  /// Called when a connection is closed for misbehavior. Malicious clients can trigger this often.
  std::function<void(const BrokenConnection&)> on_broken_connection;
  std::function<void(std::string_view client, std::string_view reason)> on_failed_login;
  std::function<void(std::string_view client)> on_refused_watch;
  /// Called when a client is refused because it has seen a later zxid than the cluster has.
  std::function<void(std::string_view client)> on_client_ahead;
  /// Called when a client address first exceeds its connection limit. Not called again for that address until its
  /// connection count has dropped below the limit.
  std::function<void(std::string_view address, std::size_t limit)> on_too_many_connections;
};

class Connection;

class FrontEnd {
 public:
  FrontEnd(ZnodeService& service, const ServerInfo& info, const env::Clock& clock, FrontEndConfig config);
  ~FrontEnd();
  FrontEnd(const FrontEnd&) = delete;
  FrontEnd& operator=(const FrontEnd&) = delete;

  [[nodiscard]] std::unique_ptr<rpc::Connection> accept(rpc::Output& output);

  [[nodiscard]] ServerReport report() const;
  void add_watches(admission::UsageTables& watches) const;
  /// Up to `max` addresses, sorted, that had a connection refused and are still at their limit.
  [[nodiscard]] std::vector<std::string> refused_addresses(std::size_t max) const;
  /// Call it when a client's TLS handshake fails.
  void count_failed_handshake() { ++traffic_.failed_handshakes; }
  void set_trace_mask(std::int64_t mask) { trace_mask_ = mask; }
  void reset_traffic() { traffic_ = {}; }
  /// Resets the counters of each connection.
  void reset_connections();
  /// Closes `percentage` percent of the connections, as soon as their requests have completed. The sessions continue,
  /// and the clients choose another server. Returns the number of connections affected.
  std::size_t shed_connections(std::size_t percentage);
  /// The identities that a client gets by authenticating as `identity`. A super user also gets ("super", "").
  [[nodiscard]] std::vector<tree::Identity> identities_of(tree::Identity identity) const;

 private:
  friend class Connection;
  friend class InboundFlow;
  struct Address {
    std::size_t connections = 0;
    /// True once a refused connection from this address was reported; reset when it is below its limit again.
    bool is_reported = false;
  };

  /// Counts a new connection from `address`. Returns false if the address already has too many connections.
  [[nodiscard]] bool add_connection(const std::string& address);
  void remove_connection(const std::string& address);
  /// The rejection message for a four-letter word that may not be executed now. Empty if it may be executed.
  [[nodiscard]] std::string rejection_for(std::string_view word) const;
  /// Executes a four-letter word. `argument`: the eight bytes that follow `stmk`.
  [[nodiscard]] std::string execute_word(std::string_view word, std::string_view argument, Listing listing);

  ZnodeService& service_;
  const ServerInfo& info_;
  const env::Clock& clock_;
  const FrontEndConfig config_;
  const Instant began_;
  ServerTraffic traffic_;
  std::int64_t trace_mask_ = 306;  ///< ZooKeeper's default; it has no effect here
  std::size_t outstanding_requests_ = 0;
  QueueSlot::Queue slices_;    ///< connections waiting to build the next slice of a long response
  QueueSlot::Queue listings_;  ///< connections waiting to collect a Listing; one at a time, as each can be large
  ConnectionThrottle connection_throttle_;
  RequestThrottle request_throttle_;
  std::uint64_t connections_made_ = 0;
  std::set<Connection*> connections_;
  std::unordered_map<std::string, Address> addresses_;
};

}  // namespace quorate::zookeeper
