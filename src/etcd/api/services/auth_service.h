#pragma once
// Handlers for etcd's Auth service. A call that carries a password waits while another thread hashes it.
//
//   Authenticate: ReadIndex --> verify the password --> assign a token through the log --> respond
//                                  ^                       | users or roles have changed meanwhile
//                                  +-----------------------+
//   UserAdd, UserChangePassword: hash the password --> propose the command --> respond
//
// Invariants:
//   1. A password leaves this class only to be hashed. The log and the other members never see it (CVE-2021-28235).
//   2. Rejecting a wrong password takes as long as rejecting an unknown user.
// Owned by the Api, on the loop.

#include <cstdint>
#include <string>

#include "etcd/api/call_list.h"
#include "etcd/api/pending_requests.h"
#include "etcd/auth/auth_state.h"

namespace quorate::etcd {

/// A request of the Auth service, decoded.
struct AuthRequest {
  auth::Operation operation = auth::Operation::status;
  auth::Request fields;
  std::string password;
};

class AuthService final : public rpc::CallOwner {
 public:
  enum class TokenScope : std::uint8_t {
    cluster,
    member,  ///< see LocalTokens
  };

  explicit AuthService(ApiContext& api) : api_(api) {}
  AuthService(const AuthService&) = delete;
  AuthService& operator=(const AuthService&) = delete;

  /// Serves one call of the Auth API. Before a login to the cluster, the caller must first complete a ReadIndex.
  void serve(auth::Operation operation, Request& request, TokenScope scope = TokenScope::cluster);
  void on_call_gone(rpc::Call& call) override;
  void shut_down();
  [[nodiscard]] std::size_t count() const { return waiting_.size(); }

 private:
  struct Waiting {
    std::uint64_t number = 0;
    rpc::Call* call = nullptr;
    Group* group = nullptr;
    Client client;
    AuthRequest request;
    TokenScope scope = TokenScope::cluster;
    std::uint64_t checked_revision = 0;  ///< the auth revision at which the password was checked
    Ticket ticket = 0;
    std::size_t list_index = 0;
  };

  [[nodiscard]] Waiting* find(std::uint64_t number) { return waiting_.find(&Waiting::number, number); }
  void begin_with_password(Waiting& waiting);
  void check_password(Waiting& waiting);
  void on_checked(std::uint64_t number, bool fits);
  void assign_token(Waiting& waiting);
  void on_hashed(std::uint64_t number, std::string hash);
  void call_service(Waiting& waiting);
  void on_response(std::uint64_t number, const service::Response& response);
  void respond(Waiting& waiting, std::int64_t revision, Buffer body);
  void finish(Waiting& waiting, RpcStatus status);

  ApiContext& api_;
  CallList<Waiting> waiting_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::etcd
