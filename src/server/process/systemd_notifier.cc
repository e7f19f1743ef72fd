#include "server/process/systemd_notifier.h"

#include <charconv>
#include <cstring>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace quorate::server {
namespace {

std::string value_of(const char* text) { return text == nullptr ? std::string() : std::string(text); }

/// 0 if `text` is not a number.
std::uint64_t number_in(const std::string& text) {
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, number).ptr == end ? number : 0;
}

}  // namespace

SystemdNotifier::SystemdNotifier(const std::function<const char*(const char*)>& variable, env::Loop& loop,
                                 const env::Clock& clock)
    : clock_(clock),
      socket_name_(value_of(variable("NOTIFY_SOCKET"))),
      watchdog_(loop, Callback<>::to<&SystemdNotifier::feed_watchdog>(this)) {
  const bool is_unix_socket = socket_name_.starts_with('/') || socket_name_.starts_with('@');
  if (!is_unix_socket || socket_name_.size() >= sizeof(sockaddr_un::sun_path)) {
    return;
  }
  socket_ = posix::Descriptor(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const std::string process = value_of(variable("WATCHDOG_PID"));
  const bool has_watchdog = process.empty() || number_in(process) == static_cast<std::uint64_t>(::getpid());
  const std::uint64_t limit_us = number_in(value_of(variable("WATCHDOG_USEC")));
  if (has_watchdog && limit_us > 0) {
    watchdog_interval_ = std::chrono::microseconds(limit_us / 2);
    // systemd starts its watchdog at the first message. A start may wait for peers for long, so the loop sends that
    // one.
    watchdog_.arm(clock_.now());
  }
}

void SystemdNotifier::feed_watchdog(std::uint64_t) {
  send("WATCHDOG=1\n");
  watchdog_.arm(clock_.now() + watchdog_interval_);
}

void SystemdNotifier::send(std::string_view message) const {
  if (!socket_.is_open()) {
    return;
  }
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, socket_name_.data(), socket_name_.size());
  if (address.sun_path[0] == '@') {
    address.sun_path[0] = '\0';  // a name in Linux's abstract namespace, without a file
  }
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_name_.size());
  const auto* const to = static_cast<const sockaddr*>(static_cast<const void*>(&address));
  (void)::sendto(socket_.get(), message.data(), message.size(), MSG_NOSIGNAL, to, size);
}

}  // namespace quorate::server
