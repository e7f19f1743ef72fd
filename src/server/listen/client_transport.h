#pragma once
// The listen addresses of one client port, its TLS, and its client threads (--client-threads).
//
// The loop accepts each connection. With client threads, it gives the sockets to them in turn.
// Owned by a port, on the loop. It outlives the port's connections; the port's handlers outlive it.

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "env/posix/tcp_transport.h"
#include "net/threads/client_thread.h"
#include "net/tls/transport.h"

namespace quorate::admission {
class PortAdmission;
}

namespace quorate::server {

class ClientTransport {
 public:
  using Security = threads::Security;

  /// `thread_count`: see ClientOptions::threads. `grpc`: null if the port speaks another protocol.
  ClientTransport(posix::EventLoop& loop, std::optional<std::uint32_t> thread_count, admission::PortAdmission* grpc);
  ~ClientTransport();
  ClientTransport(const ClientTransport&) = delete;
  ClientTransport& operator=(const ClientTransport&) = delete;

  /// Loads the certificates. An error names the file. Call it at most once, before the first listen().
  [[nodiscard]] Status load_tls(tls::Settings settings, tls::Reports reports);
  [[nodiscard]] bool has_tls() const { return tls_ != nullptr; }

  /// Listens on "host:port" or "unix:path". `clients` must be the same in each call. Only `plaintext` works without
  /// load_tls(). For the errors, see posix::TcpTransport::listen().
  [[nodiscard]] Status listen(std::string_view address, Security security, threads::Listener& clients);
  /// Like listen(), but the connections never leave the loop.
  [[nodiscard]] Status listen_on_loop(std::string_view address, Security security, env::AcceptEvents& clients);
  /// Closes the listen addresses, and the connections that are in their TLS handshake.
  void stop_accepting();

 private:
  class Distributor;

  posix::EventLoop& loop_;
  const std::uint32_t thread_count_;
  const std::optional<threads::GrpcPort> grpc_;
  std::shared_ptr<tls::Credentials> credentials_;
  tls::Reports reports_;
  std::vector<std::unique_ptr<threads::ClientThread>> threads_;
  std::size_t next_thread_ = 0;
  std::vector<std::unique_ptr<Distributor>> distributors_;
  std::unique_ptr<tls::TlsTransport> tls_;
  std::unique_ptr<posix::TcpTransport> sockets_;  ///< null after stop_accepting()
};

}  // namespace quorate::server
