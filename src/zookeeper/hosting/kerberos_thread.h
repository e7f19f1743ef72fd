#pragma once
// Runs Kerberos logins of ZooKeeper clients on a dedicated thread.
//
// Invariants:
//   1. The loop never waits for a login, and at most kMaxWaitingBytes of tokens wait for the thread. The thread skips
//      clients that have disconnected.
//   2. Login steps run one at a time, in order of arrival.
// Owned by the ZooKeeper frontend, on the loop; outlives its connections.

#include <cstddef>
#include <memory>

#include "env/posix/task_runner.h"
#include "env/posix/worker_thread.h"
#include "net/kerberos/login.h"
#include "zookeeper/api/auth/kerberos.h"
#include "zookeeper/api/auth/kerberos_names.h"

namespace quorate::zookeeper {

class KerberosThread final : public Kerberos {
 public:
  static constexpr std::size_t kMaxWaitingBytes = 64U << 20;

  KerberosThread(std::shared_ptr<const kerberos::ServiceKey> key, KerberosNames names,
                 std::shared_ptr<posix::TaskRunner> loop);

  [[nodiscard]] std::unique_ptr<KerberosLogin> begin(Callback<SaslStep> done) override;

 private:
  class Client;

  const std::shared_ptr<const kerberos::ServiceKey> key_;
  const std::shared_ptr<const KerberosNames> names_;
  const std::shared_ptr<posix::TaskRunner> loop_;
  const std::shared_ptr<std::size_t> waiting_bytes_ = std::make_shared<std::size_t>(0);  ///< used only on the loop
  posix::WorkerThread worker_;
};

}  // namespace quorate::zookeeper
