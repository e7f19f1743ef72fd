#pragma once
// A client of the old ensemble, used to read and write the znodes that coordinate the migration. All calls block.
//
// Not thread-safe.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/client/tcp_connect.h"

namespace quorate::zookeeper::migration {

/// The limit for a connect and for each response. It is short, because the relay's clients may be blocked meanwhile.
inline constexpr int kServerTimeoutMs = 2000;

class EnsembleClient {
 public:
  /// Opens a session with the first of `servers` ("HOST:PORT") that responds, and moves that server to the front of the
  /// list.
  [[nodiscard]] static Result<EnsembleClient> open(std::vector<std::string>& servers,
                                                   int timeout_ms = kServerTimeoutMs);
  /// Ends the session.
  ~EnsembleClient();
  EnsembleClient(EnsembleClient&&) = default;

  /// Returns the znode's data, or nullopt if it does not exist.
  [[nodiscard]] Result<std::optional<std::string>> get(std::string_view path);
  [[nodiscard]] Result<std::vector<std::string>> children(std::string_view path);
  /// Creates the node, or replaces its data.
  [[nodiscard]] Status put(std::string_view path, std::string_view data);
  /// Replaces the data if it still equals `before`; otherwise fails with `busy`.
  [[nodiscard]] Status replace(std::string_view path, std::string_view before, std::string_view data);
  [[nodiscard]] const std::string& server() const { return server_; }

  struct Response {
    std::int32_t error = 0;
    std::string body;
  };
  [[nodiscard]] Result<Response> send_request(std::int32_t operation, std::string_view body);

 private:
  EnsembleClient(client::Socket socket, std::string server) : socket_(std::move(socket)), server_(std::move(server)) {}
  [[nodiscard]] Result<std::string> receive();
  [[nodiscard]] Status send(std::string_view frame);

  client::Socket socket_;
  std::string server_;
  std::int32_t last_xid_ = 0;
};

/// The number of connections that a server reports (`srvr`), excluding the one used for this query; 0 if it is not
/// serving. Fails if the server cannot be reached.
[[nodiscard]] Result<std::size_t> connections_of(const std::string& server, int timeout_ms);

/// The quorum addresses ("HOST:PORT") of the ensemble's servers, from /zookeeper/config. Empty for a standalone server.
[[nodiscard]] std::vector<std::string> quorum_addresses(std::string_view config);

}  // namespace quorate::zookeeper::migration
