#pragma once
// The client that makes a request, and the request's deadline.
//
// The frontend sets the user only while authentication is enabled. Other callers may pass just a deadline, which
// converts to an anonymous client. A value type.

#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/time.h"
#include "etcd/auth/caller.h"

namespace quorate::etcd {

struct Client {
  Client(Instant the_deadline) : deadline(the_deadline) {}  // NOLINT(google-explicit-constructor)
  /// A client that was authenticated as `the_user` at this auth revision.
  Client(Instant the_deadline, Buffer the_user, std::uint64_t revision)
      : deadline(the_deadline), kind(auth::Caller::Kind::user), user(std::move(the_user)), auth_revision(revision) {}
  /// The node itself, which bypasses permission checks.
  [[nodiscard]] static Client node(Instant deadline) {
    Client client(deadline);
    client.kind = auth::Caller::Kind::node;
    return client;
  }

  [[nodiscard]] auth::Caller caller() const { return {.kind = kind, .user = user.view(), .revision = auth_revision}; }

  Instant deadline;
  auth::Caller::Kind kind = auth::Caller::Kind::anonymous;
  Buffer user;
  std::uint64_t auth_revision = 0;
  std::uintptr_t audited_call = 0;  ///< the frontend's name for the call, for its WriteObserver; 0 if it has none
};

}  // namespace quorate::etcd
