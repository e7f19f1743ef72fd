#pragma once
// TCP as env::Transport: for the links between nodes and for the listeners of the frontends. Clients on the same
// machine may also use a unix socket.
//
// Invariants:
// 1. Accepted streams are already open: on_opened is only for connecting ones.
// 2. If descriptors run out, new connections are refused immediately, and existing ones are not affected.
// 3. Names are resolved off the loop, except by listen(), which is for start-up. Each connection resolves its name
//    again. If the lookup is slow, the connection uses the previous result; the late result serves the next one.
// Sockets have TCP_NODELAY. Accepted ones also have TCP keep-alive, which detects a lost client within 90 s.
// Owned by `server`, on the loop. The loop outlives the transport and its streams; streams may outlive the transport.

#include <climits>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "env/posix/receive_blocks.h"
#include "env/posix/resolver.h"
#include "env/transport.h"

namespace quorate::posix {

class TcpTransport final : public env::Transport {
 public:
  /// `connect_limit`: how long connect() tries each address of a host.
  explicit TcpTransport(EventLoop& loop, Duration connect_limit = std::chrono::seconds(2));
  ~TcpTransport() override;
  TcpTransport(const TcpTransport&) = delete;
  TcpTransport& operator=(const TcpTransport&) = delete;

  [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override;
  [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                                        env::StreamEvents& events) override;

  /// Listens on "host:port" or "unix:path". Port 0 picks a free port; see last_port(). Fails with `busy` if the port is
  /// in use (naming the process, if known), `not_found` if the host does not resolve, and `io` on other system errors.
  [[nodiscard]] Status listen(std::string_view address, env::AcceptEvents& events) override;

  /// Later listen() calls close each connection whose descriptor is `number` or above. The kernel assigns the lowest
  /// free number, so the higher ones are reserved for other uses.
  void accept_below(int number) { accept_below_ = number; }

  /// The port of the last successful listen() on a TCP address.
  [[nodiscard]] std::uint16_t last_port() const { return last_port_; }

 private:
  class Listener;

  [[nodiscard]] Status accept_from(Descriptor descriptor, std::string path, env::AcceptEvents& events);

  EventLoop& loop_;
  const Duration connect_limit_;
  std::shared_ptr<ReceiveBlocks> blocks_;
  Resolver resolver_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::uint16_t last_port_ = 0;
  int accept_below_ = INT_MAX;
};

}  // namespace quorate::posix
