#include "server/config/inherited_flags.h"

#include <algorithm>

namespace quorate::server {
namespace {

/// Only the supported flags. The others exist because etcd has them.
constexpr std::string_view kInheritedNames =
    "advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls "
    "bcrypt-cost cert-file cipher-suites client-cert-allowed-hostname client-cert-auth client-crl-file "
    "compact-hash-check-time corrupt-check-time cors data-dir discovery-endpoints discovery-request-timeout "
    "discovery-srv discovery-srv-name discovery-token distributed-tracing-address distributed-tracing-instance-id "
    "distributed-tracing-sampling-rate distributed-tracing-service-name election-timeout enable-distributed-tracing "
    "enable-grpc-gateway enable-log-rotation enable-pprof experimental-compact-hash-check-enabled "
    "experimental-initial-corrupt-check feature-gates force-new-cluster grpc-keepalive-interval "
    "grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls "
    "initial-cluster initial-cluster-state initial-cluster-token key-file listen-client-http-urls "
    "listen-client-urls listen-metrics-urls listen-peer-urls log-format log-level log-outputs "
    "log-rotation-config-json max-concurrent-streams max-learners max-request-bytes max-txn-ops metrics name "
    "peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth "
    "peer-client-cert-file peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification "
    "peer-trusted-ca-file pre-vote quota-backend-bytes self-signed-cert-validity snapshot-catchup-entries "
    "strict-reconfig-check tls-max-version tls-min-version trusted-ca-file wal-dir warning-apply-duration "
    "warning-unary-request-duration watch-progress-notify-interval ";

}  // namespace

bool is_inherited(const Flag& flag) {
  return flag.effect != FlagEffect::supported || std::ranges::count(split(kInheritedNames, ' '), flag.name) > 0;
}

}  // namespace quorate::server
