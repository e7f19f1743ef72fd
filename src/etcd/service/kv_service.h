#pragma once
// The frontends' interface to the replicated key-value store of one group. It works on any node.
//
// Each request is validated here, then served as described in request_engine.h. Buffers hold the client's protobuf
// messages, unchanged. Requests without a Client are internal and skip permission checks, so a frontend may make them
// for a client only through the Authorizer. Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "etcd/service/client.h"
#include "etcd/service/cost/memory_gate.h"
#include "etcd/service/kv_config.h"
#include "etcd/service/kv_stats.h"
#include "etcd/service/simple_tokens.h"
#include "etcd/store/store.h"
#include "group/host/host.h"
#include "service/change_request.h"
#include "service/operator_call.h"
#include "service/response.h"
#include "service/serving/serving_state.h"

namespace quorate::etcd {

class WatchHub;  // etcd/service/watch_interface.h

/// Follows the commands that this member submits, whether or not their clients still wait.
class WriteObserver : public store::EffectObserver {
 public:
  /// The command's RequestOrigin has `ticket` as its number.
  virtual void on_submitted(std::uintptr_t audited_call, Ticket ticket) = 0;
  /// The request was abandoned before it could reach a log. Also called for reads.
  virtual void on_withdrawn(Ticket ticket) = 0;
};

class KvService : public store::StoreObserver {
 public:
  [[nodiscard]] static std::unique_ptr<KvService> make(const KvConfig& config, GroupId group, NodeId self,
                                                       Incarnation incarnation, const env::Clock& clock,
                                                       env::Loop& loop, TraceSink& traces);

  /// Connects the service to its replica and state machine. Call before Host::start().
  virtual void attach(group::Replica& replica, store::Store& store) = 0;
  /// Returns the object that must receive the replica's events.
  [[nodiscard]] virtual group::GroupEvents& events() = 0;

  // ---- requests. `request` is the encoded etcdserverpb message. The callback never runs inside the call. While
  // authentication is enabled, permissions are checked when the request is applied or served.
  virtual Ticket range(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket put(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket delete_range(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket txn(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket compact(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket lease_grant(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket lease_revoke(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  /// Serves a LeaseKeepAliveRequest by forwarding it to the leader. The response's TTL is 0 if the lease is unknown or
  /// expired.
  virtual Ticket lease_keep_alive(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  /// Serves LeaseTimeToLive. Permissions for the keys in the response are not checked here; see Authorizer.
  virtual Ticket lease_time_to_live(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  /// Adds the lease's keys to `times`, an encoded LeaseTimeToLiveResponse without keys. This is a linearizable read
  /// that runs in slices.
  virtual Ticket lease_keys(Buffer times, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket lease_leases(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  /// AlarmRequest: GET is a local read; the other actions are replicated.
  virtual Ticket alarm(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  virtual Ticket hash_kv(Buffer request, const Client& client, service::ResponseCallback to) = 0;
  /// A request of the Auth service. Passwords must already be hashed.
  virtual Ticket auth(auth::Operation operation, const auth::Request& request, const Client& client,
                      service::ResponseCallback to) = 0;
  /// Serves the operator call of standby_calls.h. The caller must have checked the root role.
  virtual void serve_standby_call(const Buffer& request, service::OperatorCall::Done done) = 0;
  /// The table of valid tokens for --auth-token=simple.
  [[nodiscard]] virtual SimpleTokens& tokens() = 0;
  /// Performs a ReadIndex without reading any data. Used for MemberList and for the health and readiness checks.
  virtual Ticket barrier_read(Instant deadline, service::ResponseCallback to) = 0;
  /// Whether this member serves clients. The frontend sends them away, because only it knows their connections.
  [[nodiscard]] virtual const service::ServingState& serving() const = 0;
  /// Sets the frontend's callback for ServiceState::on_serving_tick(). It may be empty.
  virtual void set_serving_listener(Callback<> listener) = 0;
  /// `observer` may be null, and must stay valid until it is replaced.
  virtual void set_write_observer(WriteObserver* observer) = 0;
  /// The gates must stay valid until they are replaced.
  virtual void set_memory_gates(MemoryGates /*gates*/) {}
  /// Returns `ok` if this member may serve its local state (service/serving/serving_state.h). Once `ok`, it
  /// stays `ok`. Otherwise returns the reason: `waits_for_leader` or `catching_up`. Serializable reads and lists check
  /// this themselves.
  [[nodiscard]] virtual service::Outcome catch_up_state() const = 0;
  /// Completes once catch_up_state() is `ok`. If the wait times out, the outcome is the current catch_up_state().
  virtual Ticket await_catch_up(Instant deadline, service::ResponseCallback to) = 0;
  /// Replicates this node's etcdserverpb.Member (name and client URLs). Its success also proves that a majority can
  /// write. Used at every start ("ready to serve client requests"). Publishing the same member again changes nothing.
  /// It also publishes this node's running version. The cluster version is raised once all members run a newer version.
  virtual Ticket publish_member(Buffer member, Instant deadline, service::ResponseCallback to) = 0;

  /// Transfers leadership to `to`. Works only on the leader. Completes once `to` is the leader.
  virtual Ticket move_leader(NodeId to, Instant deadline, service::ResponseCallback to_whom) = 0;

  /// Calls `then` once the records that compactions have made obsolete are erased, or after two seconds. Never
  /// after shut_down().
  virtual void after_compaction(std::function<void()> then) { then(); }
  /// Pins a point-in-time view of the group's records for a backup (see group::Replica). The request cannot be
  /// cancelled, so `to` must ignore a view that it no longer needs.
  virtual void pin_records(Callback<group::PinnedRecords> to) = 0;
  /// Changes the membership. Works on any node. On success, the change is committed, the joint configuration has been
  /// left, and this node has applied the change.
  virtual Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) = 0;
  /// The cluster's version (base/version.h), the same for all groups of a node. Commands and formats of a later version
  /// must not be used yet.
  [[nodiscard]] virtual Version cluster_version() const = 0;
  /// The URLs of the members, as this node knows them.
  [[nodiscard]] virtual std::vector<consensus::MemberUrls> member_urls() const = 0;
  /// On the leader: the replication progress of every other member.
  [[nodiscard]] virtual std::vector<consensus::MemberProgress> progress() const = 0;
  /// True if this node's link to `node` is up. Always true for this node itself.
  [[nodiscard]] virtual bool is_linked(NodeId node) const = 0;
  [[nodiscard]] virtual quorum::PhaseSizes quorum_sizes() const = 0;
  /// How long this node has been without a known leader; 0 if it knows one.
  [[nodiscard]] virtual Duration time_without_leader() const = 0;
  /// True if this node is a learner that only an operator can promote. False for a node that was added as a voter, even
  /// while it is still catching up and cannot vote yet.
  [[nodiscard]] virtual bool is_learner() const = 0;

  /// Cancels the callback, because the client has disconnected. A proposed command may still be applied.
  virtual void abandon(Ticket ticket) = 0;

  [[nodiscard]] virtual WatchHub& watches() = 0;
  [[nodiscard]] virtual consensus::CoreStatus status() const = 0;
  /// This member's current term. It is cheaper than status().
  [[nodiscard]] virtual Term term() const = 0;
  [[nodiscard]] virtual const store::Store& store() const = 0;
  [[nodiscard]] virtual KvStats stats() const = 0;
  /// Fails all pending requests with `stopped`, and rejects new ones.
  virtual void shut_down() = 0;
};

}  // namespace quorate::etcd
