#pragma once
// Makes the first reconnection of a client fail, after the server has sent it away.
//
// A gRPC client reconnects to the same address at once after a GOAWAY. Only a failed attempt makes it try its next
// address (pick_first), or leave this one out for a while (round_robin). Other connections must succeed, because an
// operator needs them. So each connection that was sent away costs its host one attempt. Pure.

#include <chrono>
#include <cstddef>
#include <iterator>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"

namespace quorate::admission {

class ReconnectGate {
 public:
  /// Most clients reconnect within this time.
  static constexpr Duration kMemory = std::chrono::milliseconds(500);
  /// gRPC's C core (Python, C++) reconnects only for its next call. But a late connection may also be an operator's.
  /// So all late clients of a host together cost it one attempt.
  static constexpr Duration kLateMemory = std::chrono::minutes(10);

  /// `remote` is an address with a port.
  void on_sent_away(std::string_view remote, Instant now) { expiries_.emplace(host_of(remote), now + kMemory); }

  /// Call it once for each new connection. True if it must fail.
  [[nodiscard]] bool must_fail(std::string_view remote, Instant now) {
    const auto [first, end] = expiries_.equal_range(host_of(remote));
    if (first == end) {
      return false;
    }
    const auto newest = std::prev(end);
    const Instant expiry = newest->second;
    expiries_.erase(now < expiry ? newest : first, end);
    return now < expiry + kLateMemory;
  }

  /// Forgets the clients that did not come back.
  void expire(Instant now) {
    std::erase_if(expiries_, [now](const auto& one) { return one.second + kLateMemory <= now; });
  }

 private:
  [[nodiscard]] static std::string_view host_of(std::string_view remote) { return remote.substr(0, remote.rfind(':')); }

  std::multimap<std::string, Instant, std::less<>> expiries_;  ///< by host
};

}  // namespace quorate::admission
