#include "net/client/tcp_connect.h"

#include <cerrno>
#include <cstring>
#include <memory>

#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "env/posix/address.h"

namespace quorate::client {

namespace {

std::unexpected<Error> connect_error(const std::string& target, int failure, int timeout_ms) {
  const std::string prefix = "cannot connect to " + target + ": ";
  if (failure == ECONNREFUSED) {
    return fail(ErrorCode::connection_refused, prefix + "connection refused",
                "start the node, or specify others with --endpoints");
  }
  // After a timeout, connect() reports EINPROGRESS.
  return fail(ErrorCode::io, prefix + (failure == EINPROGRESS ? "timed out after " + std::to_string(timeout_ms) + " ms"
                                                              : std::strerror(failure)));
}

Result<Socket> connect_to_path(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    return fail(ErrorCode::invalid, "cannot connect to unix:" + path + ": a socket path may have at most " +
                                        std::to_string(sizeof address.sun_path - 1) + " bytes");
  }
  std::memcpy(address.sun_path, path.data(), path.size());
  Socket socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto* const any = static_cast<const sockaddr*>(static_cast<const void*>(&address));
  if (::connect(socket.get(), any, sizeof address) != 0) {
    const int failure = errno;
    return connect_error("unix:" + path, failure, /*timeout_ms=*/0);
  }
  return socket;
}

Result<Socket> with_tls(Socket socket, const Endpoint& endpoint) {
  if (endpoint.security == nullptr) {
    return socket;
  }
  Result<std::shared_ptr<SSL>> tls = secure_socket(socket.get(), *endpoint.security, endpoint.host);
  if (!tls) {
    return std::unexpected(tls.error().with_context("no TLS connection to " + endpoint.text()));
  }
  socket.use_tls(std::move(*tls));
  return socket;
}

/// Masks the password of "scheme://user:password@host". It may contain any character, so it ends at the last '@'.
std::string with_masked_password(std::string_view text) {
  const std::size_t colon = text.find(':', text.size() - env::without_scheme(text).size());
  const std::size_t at = text.rfind('@');
  if (at == std::string_view::npos || colon > at) {
    return std::string(text);
  }
  return std::string(text.substr(0, colon)) + ":***" + std::string(text.substr(at));
}

}  // namespace

Result<Endpoint> Endpoint::parse(std::string_view text, const Security& security) {
  const Result<env::Url> url = env::Url::parse((env::scheme_of(text).empty() ? "http://" : "") + std::string(text));
  if (!url || (!url->is_unix() && url->port == 0)) {
    const std::string rule =
        !url && text.contains(':') ? url.error().text : "must be host:port, as in 127.0.0.1:2379, or unix:PATH";
    return fail(ErrorCode::invalid, "endpoint `" + with_masked_password(text) + "`: " + rule);
  }
  Endpoint endpoint =
      url->is_unix() ? Endpoint{.socket_path = url->host} : Endpoint{.host = url->host, .port = url->port};
  endpoint.login = security.login;
  endpoint.operator_login = security.operator_login;
  if (url->is_unix() ? url->is_secure() : security.applies_to(text)) {
    auto own = std::make_shared<Security>(security);
    own->skip_verify = own->skip_verify || (!url->is_unix() && url->address() == security.own_endpoint);
    endpoint.security = std::move(own);
  }
  return endpoint;
}

Socket::~Socket() {
  if (tls_ != nullptr) {
    SSL_shutdown(tls_.get());
  }
  if (descriptor_ >= 0) {
    ::close(descriptor_);
  }
}

std::optional<std::chrono::seconds> Socket::certificate_validity() const {
  const X509* const certificate = tls_ == nullptr ? nullptr : SSL_get0_peer_certificate(tls_.get());
  int days = 0;
  int seconds = 0;
  if (certificate == nullptr || ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(certificate)) != 1) {
    return std::nullopt;
  }
  return std::chrono::days(days) + std::chrono::seconds(seconds);
}

void Socket::set_timeout(int timeout_ms) const {
  timeval timeout{};
  timeout.tv_sec = timeout_ms / 1000;
  timeout.tv_usec = static_cast<suseconds_t>(timeout_ms % 1000) * 1000;
  ::setsockopt(descriptor_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
  ::setsockopt(descriptor_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
}

bool Socket::send_all(std::string_view bytes) const {
  if (tls_ != nullptr) {
    std::size_t taken = 0;
    return bytes.empty() || SSL_write_ex(tls_.get(), bytes.data(), bytes.size(), &taken) == 1;
  }
  while (!bytes.empty()) {
    const ssize_t sent = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0 && errno != EINTR) {
      return false;
    }
    bytes.remove_prefix(sent > 0 ? static_cast<std::size_t>(sent) : 0);
  }
  return true;
}

std::size_t Socket::receive(std::span<char> to) const {
  if (tls_ != nullptr) {
    std::size_t size = 0;
    return SSL_read_ex(tls_.get(), to.data(), to.size(), &size) == 1 ? size : 0;
  }
  const ssize_t size = ::recv(descriptor_, to.data(), to.size(), 0);
  return size > 0 ? static_cast<std::size_t>(size) : 0;
}

Result<Socket> connect_to(const Endpoint& endpoint, int timeout_ms) {
  if (!endpoint.socket_path.empty()) {
    Result<Socket> socket = connect_to_path(endpoint.socket_path);
    if (!socket) {
      return socket;
    }
    socket->set_timeout(timeout_ms);
    return with_tls(std::move(*socket), endpoint);
  }
  const auto addresses = posix::look_up({endpoint.host, endpoint.port}, posix::Lookup::system_order);
  if (!addresses) {
    return fail(ErrorCode::io, "cannot connect to " + endpoint.text() + ": " + addresses.error().text);
  }
  int failure = ECONNREFUSED;
  // A host name such as localhost may have several addresses, and the server may listen on only one of them.
  for (const posix::SocketAddress& address : *addresses) {
    Socket socket(::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    socket.set_timeout(timeout_ms);
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (::connect(socket.get(), address.get(), address.size) == 0) {
      return with_tls(std::move(socket), endpoint);
    }
    failure = errno == ECONNREFUSED ? failure : errno;
  }
  return connect_error(endpoint.text(), failure, timeout_ms);
}

}  // namespace quorate::client
