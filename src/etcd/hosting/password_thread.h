#pragma once
// Hashes and verifies passwords with bcrypt on a dedicated thread. The thread runs at the node's normal priority. At a
// lower priority it would starve on a busy host, and no client could log in.
//
// Invariants:
//   1. The loop never waits for a hash. The admission decides which logins reach the thread, and how many.
//   2. Checking against an empty hash takes as long as against a real one.
// Owned by the node's etcd service, on the loop.

#include <cstdint>
#include <memory>
#include <string>

#include "env/posix/task_runner.h"
#include "env/posix/worker_thread.h"
#include "etcd/api/auth_interfaces.h"

namespace quorate::etcd {

class PasswordThread final : public PasswordHasher {
 public:
  /// `cost`: the logarithm of bcrypt's work, 4 to 31.
  PasswordThread(std::uint32_t cost, std::shared_ptr<posix::TaskRunner> loop);

  void hash(std::string password, Callback<std::string> done) override;
  void check(std::string password, std::string hash, Callback<bool> done) override;

 private:
  /// Runs `work` on the thread, and passes its result to `done` on the loop, unless this object is gone by then.
  template <class Outcome, class Work>
  void run(Work work, Callback<Outcome> done);

  const std::uint32_t cost_;
  const std::string dummy_hash_;  ///< matches no password, and has the cost of a real hash
  const std::shared_ptr<posix::TaskRunner> loop_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  posix::WorkerThread worker_;
};

}  // namespace quorate::etcd
