#pragma once
// Hashes and verifies passwords with bcrypt on a dedicated thread. The thread runs at the node's normal priority. At a
// lower priority it would starve on a busy host, and no client could log in.
//
// Invariants:
//   1. The loop never waits for a hash, and at most kMaxWaiting passwords are queued. So a flood of logins does not
//      slow down other clients.
//   2. Concurrent logins with the same password share one hash. If a thousand clients of one user reconnect after a
//      failure, only one hash is computed.
//   3. Checking against an empty hash takes as long as against a real one.
// Owned by the node's etcd service, on the loop.

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "env/posix/task_runner.h"
#include "env/posix/worker_thread.h"
#include "etcd/api/auth_interfaces.h"

namespace quorate::etcd {

class PasswordThread final : public PasswordHasher {
 public:
  static constexpr std::size_t kMaxWaiting = 64;
  static constexpr std::size_t kMaxWaitersPerCheck = 4096;  ///< maximum logins that share one password check

  /// `cost`: the logarithm of bcrypt's work, 4 to 31.
  PasswordThread(std::uint32_t cost, std::shared_ptr<posix::TaskRunner> loop);

  [[nodiscard]] bool hash(std::string password, Callback<std::string> done) override;
  [[nodiscard]] bool check(std::string password, std::string hash, Callback<bool> done) override;

 private:
  struct State {
    /// Callbacks of the checks in progress, keyed by the hash followed by the password.
    std::map<std::string, std::vector<Callback<bool>>> checks;
    std::size_t waiting = 0;
  };
  [[nodiscard]] const std::string& dummy_hash();

  const std::uint32_t cost_;
  std::shared_ptr<posix::TaskRunner> loop_;
  std::shared_ptr<State> state_ = std::make_shared<State>();  ///< used only on the loop
  std::string dummy_hash_;                                    ///< a hash that matches no password
  posix::WorkerThread worker_;
};

}  // namespace quorate::etcd
