#pragma once
// The properties of a gRPC method, the lookup of methods by path, and their statistics. server/method_table.cc lists
// the methods.
//
// Owned by the Api, on the loop.

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "etcd/api/audit_subject.h"
#include "etcd/api/call_latencies.h"
#include "etcd/service/cost/request_estimate.h"
#include "net/rpc/server.h"

namespace quorate::etcd {

struct Request;

/// Selects which component checks a call's permissions, and against which state. authentication.cc implements it.
enum class AuthPolicy : std::uint8_t {
  /// The service checks permissions when it applies or serves the request, and rejects an outdated auth revision.
  service,
  /// The service or the Authorizer checks permissions against linearizable state. The token must be valid in that state
  /// too.
  linearizable,
  /// The service checks each watcher, and checks it again whenever permissions change.
  watch,
  /// Calls with the next three policies are served from this member's local state. Before the handler runs, the
  /// Authorizer checks access to the Authorizer::Subject of the same name.
  status,
  members,
  maintenance,
  /// As `members`, or as Authorizer::Subject::recovery if the operator call is part of a recovery.
  inspection,
  /// For calls that report why a member is not serving, and so must not wait for it to catch up. A handler that
  /// returns data must consult the Authorizer itself.
  diagnosis,
  /// For logging in: the token and certificate are ignored, and the handler checks the password after a ReadIndex.
  login,
};

enum class CallKind : std::uint8_t { unary, server_stream, bidi_stream };
enum class OnLearner : std::uint8_t {
  refused,
  served,
  if_serializable,   ///< or if_serving_reads
  if_serving_reads,  ///< with ApiConfig::learner_serves_reads
};
/// How a member treats a call while it sends its clients away (service/serving/serving_state.h).
enum class WhileBehind : std::uint8_t {
  /// The call is refused in a way that makes clients repeat it on another member, even if it is a write.
  refused,
  explained,  ///< refused with the reason; for the calls that clients repeat after any UNAVAILABLE
  /// The call is served. It diagnoses or repairs this member, or only passes through it, like a lease renewal.
  served,
};
/// Selects the histogram in CallLatencies that records the method's latency.
enum class Timing : std::uint8_t { none, range, txn, hash, hash_kv, backup };

struct MethodTraits {
  CallKind kind = CallKind::unary;
  bool is_long_lived = false;  ///< a call may last as long as its client wants, such as a wait for a lock
  OnLearner on_learner = OnLearner::refused;
  Timing timing = Timing::none;
  /// Null for operators' commands.
  RequestEstimate (*estimate)(ByteView request, const store::Store& store) = nullptr;
  WhileBehind while_behind = WhileBehind::refused;
  bool takes_local_token = false;  ///< see LocalTokens; only for methods that change no replicated state
};

struct Method {
  std::string_view path;
  AuthPolicy auth_policy;
  Audit audit;
  void (*handler)(Request&);  ///< ends the call, or passes it to an owner (rpc::Call::owner)
  MethodTraits traits = {};
};

/// Number of calls and results of a method, for metrics. `handled` is indexed by gRPC code.
struct MethodStats {
  std::string_view service;  ///< for example "etcdserverpb.KV"
  std::string_view method;   ///< for example "Put"
  std::string_view type;     ///< "unary", "server_stream", "bidi_stream"
  std::uint64_t started = 0;
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  std::array<std::uint64_t, 17> handled{};
  Histogram times{kHandlingBounds};           ///< durations of all calls, from the headers to the end
  LatencyBySuccess requests{kLatencyBounds};  ///< latencies of requests that the service completed
};

class Methods {
 public:
  /// `table` must outlive this object.
  explicit Methods(std::span<const Method> table);
  Methods(const Methods&) = delete;
  Methods& operator=(const Methods&) = delete;

  [[nodiscard]] const rpc::Method* find(std::string_view path) const;
  [[nodiscard]] bool serves(std::string_view service) const;

  [[nodiscard]] const Method& of(const rpc::Call& call) const { return table_[call.method().id]; }
  /// True if the method must pass operator_check.h.
  [[nodiscard]] bool needs_operator(const rpc::Call& call) const { return needs_operator_[call.method().id]; }
  [[nodiscard]] MethodStats& stats_of(const rpc::Call& call) { return stats_[call.method().id]; }
  [[nodiscard]] std::span<const MethodStats> stats() const { return stats_; }

 private:
  const std::span<const Method> table_;
  std::vector<rpc::Method> methods_;  ///< one per row of `table_`; each one's id is the index of its row
  std::vector<MethodStats> stats_;    ///< indexed like methods_
  std::vector<bool> needs_operator_;  ///< indexed like methods_
  std::unordered_map<std::string_view, const rpc::Method*> by_path_;
};

}  // namespace quorate::etcd
