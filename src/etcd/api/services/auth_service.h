#pragma once
// Handlers for etcd's Auth service. A call that carries a password waits for its turn, and then while another thread
// hashes it.
//
//   Authenticate: ReadIndex --> verify the password --> assign a token through the log --> respond
//                                  ^                       | users or roles have changed meanwhile
//                                  +-----------------------+
//   UserAdd, UserChangePassword: hash the password --> propose the command --> respond
//
// Invariants:
//   1. A password leaves this class only to be hashed. The log and the other members never see it (CVE-2021-28235).
//   2. Rejecting a wrong password takes as long as rejecting an unknown user.
//   3. Concurrent logins with the same name and password share one hash, so a thousand clients reconnect together.
//      A hash tests only a few other passwords, and one for each address. So waiting guesses gain little from it.
//   4. A hash holds its grant until it ends, even if its client has left. So the thread has no backlog.
// Owned by the Api, on the loop.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "etcd/api/pending_requests.h"
#include "etcd/auth/auth_state.h"

namespace quorate::etcd {

/// A request of the Auth service, decoded.
struct AuthRequest {
  auth::Operation operation = auth::Operation::status;
  auth::Request fields;
  std::string password;
};

class AuthService {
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
  void shut_down();
  [[nodiscard]] std::size_t count() const { return waiting_.size(); }

 private:
  struct Waiting final : rpc::CallOwner {
    void on_call_gone(rpc::Call& /*call*/) override { owner->abandon(*this); }

    AuthService* owner = nullptr;
    std::uint64_t number = 0;
    rpc::Call* call = nullptr;
    Group* group = nullptr;
    Client client = Instant::max();
    AuthRequest request;
    TokenScope scope = TokenScope::cluster;
    bool awaits_check = false;           ///< it is a login, and its password is not checked yet
    std::uint64_t checked_revision = 0;  ///< the auth revision at which the password was checked
    Ticket ticket = 0;
    admission::Admission::Waiter turn;
  };
  /// A password that the thread is working on.
  struct Job {
    admission::Admission::Grant grant;
    std::uint64_t call = 0;  ///< the number of the call whose turn it was
    std::string name{};      ///< this and the following fields are set only for a login
    std::string password{};
    std::uint64_t revision = 0;  ///< the auth revision of the user's hash
  };

  [[nodiscard]] Waiting* find(std::uint64_t number);
  void begin_with_password(Waiting& waiting);
  /// Gives the call's password to the thread, when it is the client's turn.
  void queue_password(Waiting& waiting);
  void begin_job(std::uint64_t number, admission::Admission::Grant grant);
  /// The numbers of the logins that get the result of the job.
  [[nodiscard]] std::vector<std::uint64_t> sharers_of(const Job& job) const;
  void on_checked(std::uint64_t job_number, bool fits);
  void conclude_login(Waiting& waiting, bool fits);
  void assign_token(Waiting& waiting);
  void on_hashed(std::uint64_t job_number, std::string hash);
  void call_service(Waiting& waiting);
  void on_response(std::uint64_t number, const service::Response& response);
  void respond(Waiting& waiting, std::int64_t revision, Buffer body);
  void finish(Waiting& waiting, RpcStatus status);
  void abandon(Waiting& waiting);
  void remove(Waiting& waiting);

  ApiContext& api_;
  std::map<std::uint64_t, Waiting> waiting_;
  std::map<std::uint64_t, Job> jobs_;
  std::uint64_t last_number_ = 0;  ///< of a call or a job
};

}  // namespace quorate::etcd
