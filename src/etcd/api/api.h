#pragma once
// etcd's v3 API over one or several key-value groups. This class only translates; all decisions are in the service.
//
// Invariants:
//   1. Every call is answered exactly once, unless its client is gone.
//   2. A response is a header with the answer's revision and term, then the answer's bytes unchanged. Nothing is
//      encoded twice.
//   3. The metadata key `quorate-group` chooses a group. Without it, the first group is used.
// Owned by `server`, on the node's loop; outlives its connections.

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "etcd/api/admission.h"
#include "etcd/api/call_times.h"
#include "etcd/api/headers.h"
#include "etcd/api/methods.h"
#include "etcd/api/status.h"
#include "etcd/service/authorizer.h"
#include "etcd/service/kv_service.h"
#include "net/rpc/server.h"

namespace quorate::history {
class NodeHistory;
class SentMessages;
}  // namespace quorate::history

namespace quorate::etcd {

class Passwords;     // etcd/api/credentials.h
class SignedTokens;  // etcd/api/credentials.h

/// The etcdserverpb.Member that a member publishes at its start (KvService::publish_member).
[[nodiscard]] Buffer encode_published_member(std::string_view name, std::span<const std::string> client_urls);

/// Facts about the node that no group knows, for quorate.v1.Membership/Describe.
struct NodeReport {
  std::string version;
  std::string not_ready;  ///< the reason why it does not serve clients yet
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t disk_bytes = 0;  ///< 0: not known
  std::vector<std::string> warnings;
  consensus::Membership tree;  ///< of ZooKeeper's tree; empty: there is none
  std::string health;          ///< encoded
};

struct ApiConfig {
  ClusterId cluster;
  NodeId self;
  bool is_founder = true;  ///< the first members are in its flags; false: it has joined the cluster
  std::size_t max_request_bytes = 1'572'864;
  std::int64_t quota_bytes = 2LL << 30;  ///< as shown by Status
  Duration election_timeout = std::chrono::milliseconds(1000);
  std::uint32_t max_learners = 1;  ///< the limit of MemberAdd
  std::size_t max_watchers_per_stream = 65'536;
  std::size_t max_waiting_keep_alives = 4096;  ///< per stream
  std::function<NodeReport()> report_node;     ///< may be empty
  const history::NodeHistory* history = nullptr;
  history::SentMessages* sent_messages = nullptr;  ///< null: nobody can watch them
  Passwords* passwords = nullptr;                  ///< needed for users with passwords, as `entropy` is
  env::Entropy* entropy = nullptr;
  SignedTokens* signed_tokens = nullptr;  ///< --auth-token=jwt; null: simple tokens
  bool has_certificate_users = false;     ///< --client-cert-auth: the common name of a certificate is a user
  Duration slow_call = Duration::max();   ///< unary calls that take longer are reported to `on_slow_call`
  std::function<void(const SlowCall&)> on_slow_call;
  std::function<void(const rpc::Call&, rpc::Code)> on_call_end;  ///< may be empty
};

class AuthService;
class HealthService;
class KeepAliveStream;
class LargeAnswers;
class RecipeService;
class SnapshotService;
class WatchStream;

/// True for the methods that change the membership.
[[nodiscard]] bool is_member_change(MethodId method);
/// MemberListRequest.linearizable; false if the bytes cannot be decoded.
[[nodiscard]] bool is_linearizable_member_list(ByteView request);
/// MoveLeaderRequest.targetID; none if the bytes cannot be decoded.
[[nodiscard]] NodeId transferee_of(ByteView request);
/// The reason why RangeStream refuses a request that Range accepts, or `ok`.
[[nodiscard]] RpcStatus check_range_stream(ByteView request);
/// Makes a HashResponse, without its header, from a HashKVResponse.
[[nodiscard]] Buffer hash_of(const Buffer& hash_kv_body);

/// One group behind the API.
struct Group {
  GroupId id;
  service::KvService* service = nullptr;
  std::unique_ptr<service::Authorizer> authorizer;
  Headers headers;
  std::int64_t events_revision = -1;  ///< the revision of events_header
  Buffer events_header;

  /// The header of watch responses at `revision`. The term is looked up only once for each revision.
  [[nodiscard]] const Buffer& watch_header(std::int64_t revision);
  [[nodiscard]] service::Ticket wait_for(Admission::Wait wait, Instant deadline, service::AnswerTo to);
};

class Api : public rpc::Handler {
 public:
  Api(ApiConfig config, const env::Clock& clock, env::Loop& loop);
  ~Api() override;
  Api(const Api&) = delete;
  Api& operator=(const Api&) = delete;

  /// Call it before the first request. The first group is the default. The service must outlive the Api.
  void add_group(GroupId id, service::KvService& service);

  /// The answer of the gRPC health service; true from the start.
  void set_serving(bool serving);
  /// Call it before the node stops. Streams end with UNAVAILABLE, so that clients open them on another member. Waiting
  /// lease renewals are answered first. Unary calls continue.
  void drain();
  /// Number of calls that still wait for an answer, without streams that only receive.
  [[nodiscard]] std::size_t waiting_calls() const;
  /// Ends all streams with UNAVAILABLE; unary calls are answered by their services' shut_down().
  void shut_down();

  [[nodiscard]] std::span<const MethodStats> method_stats() const { return methods_.stats(); }
  [[nodiscard]] const CallTimes& call_times() const { return call_times_; }
  [[nodiscard]] const ClientVersions& client_versions() const { return client_versions_; }
  [[nodiscard]] std::size_t watch_stream_count() const { return watch_streams_.size(); }

  // rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override { return methods_.find(path); }
  [[nodiscard]] bool serves(std::string_view service) const override { return methods_.serves(service); }
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override;

 private:
  friend class AuthService;
  friend class HealthService;
  friend class InnerCall;
  friend class KeepAliveStream;
  friend class LargeAnswers;
  friend class RecipeService;
  friend class SnapshotService;
  friend class StreamAdmission;
  friend class WatchStream;

  /// A unary call that waits for its service.
  struct Request {
    rpc::Call* call = nullptr;
    Group* group = nullptr;
    service::Ticket ticket = 0;
    MethodId method = MethodId::range;
    std::uint64_t slot = 0;
    service::Client client{Instant()};
    Buffer message;    ///< for the report of a slow call
    Buffer postponed;  ///< a message whose client is identified after `wait`; it may have a password
    Admission::Wait wait = Admission::Wait::none;
  };

  [[nodiscard]] Group* group_of(const rpc::Call& call, RpcStatus& refusal);
  /// The reason why this member does not serve the call now, or `ok`. `message` is empty for streams.
  [[nodiscard]] RpcStatus check_member(const rpc::Call& call, const Group& group, MethodId method,
                                       ByteView message) const;
  // admission.cc
  [[nodiscard]] Admission identify(const rpc::Call& call, Group& group, MethodId method);

  void on_unary(rpc::Call& call, MethodId method, Buffer message);
  /// Identifies the client, and serves the call. If that needs a newer state than after `waited`, it waits first.
  void admit(rpc::Call& call, Group& group, MethodId method, Buffer message, Admission::Wait waited);
  /// Answers from this member's own state, when the Authorizer allows it.
  void show(rpc::Call& call, Group& group, MethodId method, const service::Client& client, Buffer message);
  void answer_own_state(rpc::Call& call, Group& group, MethodId method, ByteView message);
  void serve(rpc::Call& call, Group& group, MethodId method, const service::Client& client, Buffer message);
  [[nodiscard]] service::Ticket ask(Group& group, MethodId method, Buffer message, const service::Client& client,
                                    service::AnswerTo to);
  [[nodiscard]] Request& begin_request(rpc::Call& call, Group& group, MethodId method, const service::Client& client);
  [[nodiscard]] Request& take_request();
  void release(Request& request);
  void on_answer(std::uint64_t slot, const service::Answer& answer);
  void answer_request(rpc::Call& call, Group& group, MethodId method, const service::Answer& answer);
  void count_time(const Request& request, const service::Answer& answer);
  void report_if_slow(const Request& request, SlowCall call) const;
  void count_end(const rpc::Call& call, rpc::Code code, Duration took);
  [[nodiscard]] Duration time_since_begin(const rpc::Call& call) const;
  void answer(rpc::Call& call, std::span<const Buffer> parts);
  void finish(rpc::Call& call, RpcStatus status);
  void finish_stream(WatchStream& stream, RpcStatus status);
  void finish_stream(KeepAliveStream& stream, RpcStatus status);
  [[nodiscard]] RpcStatus status_for(const rpc::Call& call, const service::Answer& answer) const;

  void answer_status(rpc::Call& call, Group& group);
  void answer_downgrade(rpc::Call& call, Group& group, ByteView message);
  void answer_members(rpc::Call& call, Group& group);
  void answer_membership(rpc::Call& call, Group& group, const service::Client& client, ByteView message);
  /// Requests a membership change, or refuses the call.
  void on_member_change(rpc::Call& call, Group& group, MethodId method, const service::Client& client, Buffer message);
  void answer_member_change(rpc::Call& call, Group& group, MethodId method, const service::Client& client,
                            const service::Answer& answer);

  void watch_leaders();
  void check_leaders(std::uint64_t);
  void end_streams_of(Group& group);
  [[nodiscard]] static bool requires_leader(const rpc::Call& call) { return call.metadata("hasleader") == "true"; }

  ApiConfig config_;
  const env::Clock& clock_;
  env::Loop& loop_;
  Methods methods_;
  CallTimes call_times_;
  ClientVersions client_versions_;
  Duration took_{};  ///< of the request that is being answered
  std::vector<std::unique_ptr<Group>> groups_;
  std::vector<std::unique_ptr<Request>> requests_;  ///< by slot
  std::vector<std::uint64_t> free_slots_;
  std::vector<std::unique_ptr<WatchStream>> watch_streams_;
  std::vector<std::unique_ptr<KeepAliveStream>> keep_alive_streams_;
  std::unique_ptr<AuthService> auth_;
  std::unique_ptr<HealthService> health_;
  std::unique_ptr<SnapshotService> snapshots_;
  std::unique_ptr<LargeAnswers> large_answers_;
  std::unique_ptr<RecipeService> recipes_;  ///< destroyed first, because its calls use all others
  env::TimerId leader_timer_ = 0;           ///< armed while a stream requires a leader
  bool is_draining_ = false;
  bool is_shut_down_ = false;
};

}  // namespace quorate::etcd
