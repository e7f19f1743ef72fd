#pragma once
// Runs Kerberos logins of ZooKeeper clients on a dedicated thread.
//
// Invariants:
//   1. The loop never waits for a login. The admission decides which steps reach the thread, and how many. The token of
//      a client that has disconnected is freed at once.
//   2. Login steps run one at a time, in order of arrival.
// Owned by the ZooKeeper frontend, on the loop; outlives its connections.

#include <memory>

#include "env/posix/task_runner.h"
#include "env/posix/worker_thread.h"
#include "net/kerberos/login.h"
#include "zookeeper/api/auth/kerberos.h"
#include "zookeeper/api/auth/kerberos_names.h"

namespace quorate::zookeeper {

class KerberosThread final : public Kerberos {
 public:
  KerberosThread(std::shared_ptr<const kerberos::ServiceKey> key, KerberosNames names,
                 std::shared_ptr<posix::TaskRunner> loop);

  [[nodiscard]] std::unique_ptr<KerberosLogin> begin(Callback<SaslStep> done) override;

 private:
  class Client;

  const std::shared_ptr<const kerberos::ServiceKey> key_;
  const std::shared_ptr<const KerberosNames> names_;
  const std::shared_ptr<posix::TaskRunner> loop_;
  posix::WorkerThread worker_;
};

}  // namespace quorate::zookeeper
