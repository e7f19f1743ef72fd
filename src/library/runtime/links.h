#pragma once
// The transport to the other members: TCP, with TLS on it if the options have that.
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

class Links {
 public:
  using Warn = std::function<void(std::string line)>;

  /// Reads the certificates. It does not listen yet.
  [[nodiscard]] static Result<std::unique_ptr<Links>> make(const v1::Options& options, env_posix::EventLoop& loop,
                                                           const Warn& warn);

  [[nodiscard]] env::Transport& transport() { return tls_ != nullptr ? *tls_ : tcp_; }

 private:
  Links(env_posix::EventLoop& loop, Duration connect_limit) : tcp_(loop, connect_limit) {}

  env_posix::TcpTransport tcp_;
  std::unique_ptr<env::Transport> tls_;
};

}  // namespace quorate::library
