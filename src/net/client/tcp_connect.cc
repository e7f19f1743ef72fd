#include "net/client/tcp_connect.h"

#include <cerrno>
#include <charconv>
#include <cstring>
#include <memory>

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

namespace quorate::client {

namespace {

Endpoint unix_endpoint(std::string_view text, const Security& security) {
  const std::string_view scheme = text.substr(0, text.find(':'));
  std::string_view path = text.substr(scheme.size() + 1);
  path.remove_prefix(path.starts_with("//") ? 2 : 0);
  Endpoint endpoint{.host = "localhost", .socket_path = std::string(path)};
  endpoint.security = scheme == "unixs" ? std::make_shared<Security>(security) : nullptr;
  endpoint.login = security.login;
  return endpoint;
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
    return fail(ErrorCode::io,
                "cannot connect to unix:" + path + ": " +
                    (errno == ECONNREFUSED ? "connection refused; start the node, or specify others with "
                                             "--endpoints"
                                           : std::strerror(errno)));
  }
  return socket;
}

Result<Socket> with_tls(Socket socket, const Endpoint& endpoint, std::string_view protocol) {
  if (endpoint.security == nullptr) {
    return socket;
  }
  Result<std::shared_ptr<SSL>> tls = secure_socket(socket.get(), *endpoint.security, endpoint.host, protocol);
  if (!tls) {
    return fail(tls.error().code, "no TLS connection to " + endpoint.text() + ": " + tls.error().text);
  }
  socket.use_tls(std::move(*tls));
  return socket;
}

}  // namespace

Result<Endpoint> Endpoint::parse(std::string_view text, const Security& security) {
  if (text.starts_with("unix:") || text.starts_with("unixs:")) {
    Endpoint endpoint = unix_endpoint(text, security);
    return endpoint.socket_path.empty()
               ? fail(ErrorCode::invalid, "endpoint `" + std::string(text) + "`: a unix socket needs a path")
               : Result<Endpoint>(std::move(endpoint));
  }
  const bool has_scheme = text.starts_with("http://") || text.starts_with("https://");
  std::string_view rest = has_scheme ? text.substr(text.find("//") + 2) : text;
  rest = rest.ends_with('/') ? rest.substr(0, rest.size() - 1) : rest;
  const std::size_t colon = rest.rfind(':');
  Endpoint endpoint;
  if (colon != std::string_view::npos && colon > 0 && rest.find('/') == std::string_view::npos) {
    endpoint.host = rest.substr(0, colon);
    const char* end = rest.data() + rest.size();
    const auto [rest_of_number, error] = std::from_chars(rest.data() + colon + 1, end, endpoint.port);
    if (error == std::errc() && rest_of_number == end && endpoint.port != 0) {
      if (security.applies_to(text)) {
        auto own = std::make_shared<Security>(security);
        own->skip_verify = own->skip_verify || rest == security.own_endpoint;
        endpoint.security = std::move(own);
      }
      endpoint.login = security.login;
      return endpoint;
    }
  }
  return fail(ErrorCode::invalid, "endpoint `" + std::string(text) +
                                      "`: must be host:port, as in 127.0.0.1:2379, or "
                                      "unix:PATH");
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

Result<Socket> connect_to(const Endpoint& endpoint, int timeout_ms, std::string_view protocol) {
  if (!endpoint.socket_path.empty()) {
    Result<Socket> socket = connect_to_path(endpoint.socket_path);
    if (!socket) {
      return socket;
    }
    socket->set_timeout(timeout_ms);
    return with_tls(std::move(*socket), endpoint, protocol);
  }
  addrinfo wanted{};
  wanted.ai_family = AF_UNSPEC;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &wanted, &found);
      error != 0) {
    return fail(ErrorCode::io,
                "cannot connect to " + endpoint.text() + ": the name does not resolve (" + ::gai_strerror(error) + ")");
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, &::freeaddrinfo);
  std::string reason = "no address";
  // A host name such as localhost may have several addresses, and the server may listen on only one of them.
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    Socket socket(::socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    socket.set_timeout(timeout_ms);
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (::connect(socket.get(), address->ai_addr, address->ai_addrlen) == 0) {
      return with_tls(std::move(socket), endpoint, protocol);
    }
    // After a timeout, connect() reports EINPROGRESS.
    reason = errno == EINPROGRESS    ? "timed out after " + std::to_string(timeout_ms) + " ms"
             : errno == ECONNREFUSED ? "connection refused; start the node, or specify others with --endpoints"
                                     : std::strerror(errno);
  }
  return fail(ErrorCode::io, "cannot connect to " + endpoint.text() + ": " + reason);
}

}  // namespace quorate::client
