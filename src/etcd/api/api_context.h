#pragma once
// The settings of the API, and the components that all its handlers share.
//
// Owned by the Api, on the loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "admission/admission.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "env/record_store.h"
#include "etcd/api/call_latencies.h"
#include "etcd/api/local_tokens.h"
#include "etcd/api/response_header.h"
#include "etcd/service/authorizer.h"
#include "etcd/store/standby.h"
#include "service/audit/audit.h"
#include "service/operator_call.h"

namespace quorate::history {
class NodeHistory;
class SentMessages;
}  // namespace quorate::history

namespace quorate::rpc {
class ClientMemory;
}  // namespace quorate::rpc

namespace quorate::etcd {

class PasswordHasher;  // etcd/api/auth_interfaces.h
class TokenSigner;     // etcd/api/auth_interfaces.h
class Auditor;
class Methods;
class Requests;
class Responder;
struct Services;

/// Information about the whole node, rather than one group, for the response to quorate.v1.Membership/Describe.
struct NodeReport {
  std::string version;
  std::string not_ready;  ///< the reason why the node does not serve clients yet
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t disk_bytes = 0;  ///< 0 if unknown
  std::vector<std::string> warnings;
  consensus::Membership tree;  ///< the members of the ZooKeeper group; empty if there is none
  std::string health;          ///< the node's health report, encoded by health::encode_report()
  bool is_brief = false;       ///< `health` lacks the part that the client knows; see health::omit_common_part()
};

inline constexpr std::string_view kUsageName = "etcd";  ///< see admission::UsageSource

struct ApiConfig {
  ClusterId cluster;
  NodeId self;
  bool is_initial_member = true;  ///< false if this node joined an existing cluster
  std::size_t max_request_bytes = 1'572'864;
  std::int64_t quota_bytes = 2LL << 30;  ///< the storage quota that the Status call reports
  Duration election_timeout = std::chrono::milliseconds(1000);
  std::uint32_t max_learners = 1;     ///< enforced by MemberAdd
  bool learner_serves_reads = false;  ///< as a learner, serve linearizable reads and watches, which etcd does not
  std::size_t max_waiting_keep_alives = 4096;  ///< maximum number of pending lease renewals per stream
  std::function<NodeReport(std::uint64_t known_digest)> report_node;  ///< may be empty
  service::OperatorCalls operator_calls;  ///< handlers for operator calls to this member's other services
  /// Fails if the cluster has private data and the caller is no operator; see operator_check.h. May be empty.
  std::function<Status(const service::OperatorCaller&)> check_operator;
  std::function<void(std::function<void(const Status&)> done)> defragment;  ///< may be empty
  const history::NodeHistory* history = nullptr;
  history::SentMessages* sent_messages = nullptr;  ///< records sent peer messages for inspection; may be null
  PasswordHasher* passwords = nullptr;             ///< needed, with `entropy`, to support password logins
  env::Entropy* entropy = nullptr;
  rpc::ClientMemory* client_memory = nullptr;  ///< accounts for large responses and watchers; null means no limit
  admission::Admission* admission = nullptr;   ///< null: no request waits
  TokenSigner* token_signer = nullptr;         ///< --auth-token=jwt; null for simple tokens
  bool has_certificate_users = false;          ///< --client-cert-auth: a certificate's common name is the user name
  Duration slow_call = Duration::max();        ///< unary calls that take longer are reported to `on_slow_call`
  std::function<void(const SlowCall&)> on_slow_call;
  std::function<void(const rpc::Call&, rpc::Code)> on_call_end;  ///< optional; called whenever a call ends
  service::AuditSink on_audit;
};

/// The key-value group that the API serves.
struct Group {
  KvService* service = nullptr;
  std::unique_ptr<Authorizer> authorizer;
  Headers headers;
  LocalTokens local_tokens{};

  /// The term that clients see.
  [[nodiscard]] Term term() const { return Term(service->term().value() + service->store().standby().term_offset); }
  /// Send the result at once. Patroni takes a member for stale if a header has a lower term than an earlier one.
  [[nodiscard]] const Buffer& header(std::int64_t revision) { return headers.header(revision, term()); }
};

struct ApiContext {
  const ApiConfig& config;
  const env::Clock& clock;
  env::Loop& loop;
  const Methods& methods;
  Responder& responder;
  Requests& requests;
  Auditor* auditor = nullptr;    ///< null if the audit log is disabled
  Services* services = nullptr;  ///< used only by the method table in server/
};

}  // namespace quorate::etcd
