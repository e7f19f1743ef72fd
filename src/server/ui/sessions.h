#pragma once
// The logins of the web UI. The browser gets a session id, and the cluster's token stays here. So a logout ends the
// browser's access immediately: without a quorum too, and with tokens that cannot be revoked, such as JWT.
//
// Invariants:
//   1. A session id is valid only for this web UI. It grants no more than its token, which expires by its own rules.
//   2. There are at most kMaxSessions. A login to a full table ends the least recently used session.
// Shared by a WebUi and the handlers in front of it, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "env/posix/entropy.h"
#include "net/rpc/server.h"
#include "server/ui/api.h"

namespace quorate::ui {

class Sessions {
 public:
  static constexpr std::size_t kMaxSessions = 1024;

  /// Returns the id of a new session.
  [[nodiscard]] std::string begin(Credentials credentials);
  /// Ends the session that the request's Authorization header names, if there is one.
  void end(const rpc::HttpRequest& request);
  /// The credentials of the request's session. Any other bearer token is passed on, for the members to check.
  [[nodiscard]] Credentials credentials_of(const rpc::HttpRequest& request);

 private:
  struct Session {
    Credentials credentials;
    std::uint64_t last_use = 0;
  };

  posix::SystemEntropy entropy_;
  std::map<std::string, Session> sessions_;  ///< by the SHA-256 of the id, so that lookup timing reveals no id
  std::uint64_t uses_ = 0;
};

}  // namespace quorate::ui
