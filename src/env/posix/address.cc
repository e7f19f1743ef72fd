#include "env/posix/address.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <arpa/inet.h>
#include <netdb.h>

#include "env/posix/descriptor.h"

namespace quorate::posix {
namespace {

const sockaddr_in& as_v4(const SocketAddress& address) {
  return *static_cast<const sockaddr_in*>(static_cast<const void*>(&address.storage));
}
const sockaddr_in6& as_v6(const SocketAddress& address) {
  return *static_cast<const sockaddr_in6*>(static_cast<const void*>(&address.storage));
}

bool has_only_ipv6_loopback() {
  static const bool kResult = bind_error_of({"127.0.0.1", 0}) == EADDRNOTAVAIL && bind_error_of({"::1", 0}) == 0;
  return kResult;
}

}  // namespace

std::uint16_t SocketAddress::port() const {
  if (family() == AF_UNIX) {
    return 0;
  }
  return ntohs(family() == AF_INET ? as_v4(*this).sin_port : as_v6(*this).sin6_port);
}

bool SocketAddress::is_wildcard() const {
  return family() == AF_INET ? as_v4(*this).sin_addr.s_addr == htonl(INADDR_ANY)
                             : IN6_IS_ADDR_UNSPECIFIED(&as_v6(*this).sin6_addr);
}

std::string SocketAddress::text() const {
  if (family() == AF_UNIX) {
    return "unix";  // client sockets are unnamed
  }
  char host[INET6_ADDRSTRLEN] = {};
  const bool is_mapped = family() == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&as_v6(*this).sin6_addr);
  if (family() == AF_INET || is_mapped) {
    constexpr std::size_t kPrefix = sizeof(in6_addr) - sizeof(in_addr);
    const void* const bytes =
        is_mapped ? static_cast<const void*>(&as_v6(*this).sin6_addr.s6_addr[kPrefix]) : &as_v4(*this).sin_addr;
    ::inet_ntop(AF_INET, bytes, host, sizeof host);
  } else {
    ::inet_ntop(AF_INET6, &as_v6(*this).sin6_addr, host, sizeof host);
  }
  return env::Address{host, port()}.text();
}

Result<std::vector<SocketAddress>> look_up(const env::Address& to, Lookup how) {
  if (to.host == "localhost" && has_only_ipv6_loopback()) {
    return look_up(loopback(to.port), how);  // /etc/hosts often has only 127.0.0.1 for it
  }
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  if (how == Lookup::numeric_only) {
    hints.ai_flags |= AI_NUMERICHOST;
  }
  if (to.host.empty()) {
    hints.ai_flags |= AI_PASSIVE;
  }
  addrinfo* found = nullptr;
  const std::string port = std::to_string(to.port);
  const int failure = ::getaddrinfo(to.host.empty() ? nullptr : to.host.c_str(), port.c_str(), &hints, &found);
  if (failure != 0) {
    return fail(ErrorCode::not_found, "'" + to.host + "' does not resolve (" + ::gai_strerror(failure) + ")");
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    if (one->ai_family == AF_INET || one->ai_family == AF_INET6) {
      SocketAddress& address = addresses.emplace_back();
      std::memcpy(&address.storage, one->ai_addr, one->ai_addrlen);
      address.size = one->ai_addrlen;
    }
  }
  ::freeaddrinfo(found);
  if (addresses.empty()) {
    return fail(ErrorCode::not_found, "'" + to.host + "' has no IPv4 or IPv6 address");
  }
  if (how != Lookup::system_order) {
    std::ranges::stable_partition(addresses, [](const SocketAddress& one) { return one.family() == AF_INET; });
  }
  return addresses;
}

int bind_error_of(const env::Address& address) {
  int error = EADDRNOTAVAIL;
  for (const SocketAddress& one : look_up(address, Lookup::full).value_or(std::vector<SocketAddress>())) {
    // With SO_REUSEADDR and without listen(), the socket does not keep a server that is starting from binding.
    const Descriptor socket(::socket(one.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int result = ::bind(socket.get(), one.get(), one.size) == 0 ? 0 : errno;
    if (result == EADDRINUSE) {
      return result;
    }
    error = error == 0 ? 0 : result;  // one usable address of a name is enough
  }
  return error;
}

env::Address loopback(std::uint16_t port) { return {has_only_ipv6_loopback() ? "::1" : "127.0.0.1", port}; }

}  // namespace quorate::posix
