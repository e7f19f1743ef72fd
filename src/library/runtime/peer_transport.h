#pragma once
// The transport to the other members: TCP, with TLS if it is configured.
//
// This is the only part of the library that needs OpenSSL. Owned by the node, on its loop.

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "quorate/options.h"

namespace quorate::library {

class PeerTransport {
 public:
  using Warn = std::function<void(std::string line)>;

  /// Reads the certificates. It does not listen yet.
  [[nodiscard]] static Result<std::unique_ptr<PeerTransport>> make(const v1::Options& options, posix::EventLoop& loop,
                                                                   const Warn& warn);

  [[nodiscard]] env::Transport& transport() { return tls_ != nullptr ? *tls_ : tcp_; }

 private:
  PeerTransport(posix::EventLoop& loop, Duration connect_limit) : tcp_(loop, connect_limit) {}

  posix::TcpTransport tcp_;
  std::unique_ptr<env::Transport> tls_;
};

}  // namespace quorate::library
