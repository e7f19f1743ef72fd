#pragma once
// The interface with which a service describes its state machine to the request engine.
//
// Owned by the service, on the loop; outlives the engine.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"
#include "env/clock.h"
#include "service/growth_in_flight.h"
#include "service/lease_expiry_times.h"
#include "service/request_table.h"
#include "service/response.h"

namespace quorate::service {

class ServiceState {
 public:
  /// A command that the service issues itself, not a client.
  struct InternalCommand {
    std::uint8_t kind = 0;
    Buffer request;
  };

  virtual ~ServiceState() = default;

  /// The revision of the applied state, for response headers. 0 if the service has no revisions.
  [[nodiscard]] virtual std::int64_t revision() const { return 0; }

  /// Serves a read after its ReadIndex has succeeded, and calls EngineContext::finish() now or later. A service that
  /// never calls RequestEngine::read() need not override it.
  virtual void serve(Request& read) { QUORATE_UNREACHABLE("this service has no reads", read.number); }

  /// The first version that can apply this command (base/version.h); nothing if this binary does not know it. A
  /// client's write waits until the cluster has that version.
  [[nodiscard]] virtual std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const = 0;
  /// The error code for a write that times out while waiting for the cluster version that it needs.
  [[nodiscard]] virtual FailureCode members_too_old() const { return {}; }
  /// `ok`, or the reason why a client's write must not be appended now, such as a quota.
  [[nodiscard]] virtual Outcome check_write(std::uint8_t /*kind*/, ByteView /*request*/) { return Outcome::ok; }
  /// About how many bytes a client's write adds to the state; 0 if it adds none. While the disks are full, only writes
  /// with 0 are appended.
  [[nodiscard]] virtual std::size_t growth_of(std::uint8_t /*kind*/, ByteView /*request*/) const { return 0; }
  /// The estimated Cost::work of a client's write. May be 0 if the work is proportional to the request's size.
  [[nodiscard]] virtual std::uint64_t work_of(std::uint8_t /*kind*/, ByteView /*request*/) const { return 0; }
  /// Called on the leader before it proposes a client's write. Returns the most that the write can add to the state, or
  /// nothing if it must wait. A write that has waited passes check_write() again.
  [[nodiscard]] virtual std::optional<Growth> admit(std::uint8_t /*kind*/, ByteView /*request*/,
                                                    const GrowthInFlight& /*in_flight*/) {
    return Growth();
  }
  /// True if the service throttles its clients while the applied index is far behind the commit index.
  /// If false, RequestEngine refuses writes in that state (ServiceConfig::max_unapplied_entries).
  [[nodiscard]] virtual bool slows_clients() const { return false; }
  /// The time for the header of a new command. A service whose state expires by that time must choose `earliest`.
  [[nodiscard]] virtual WallTime command_time(const env::MajorityTime& now) const { return now.latest; }
  /// Called on the leader when it appends a command. Returns a value that is stored in the command
  /// (CommandHeader::decided). Replicas apply the command with that value instead of their local settings, which may
  /// differ.
  [[nodiscard]] virtual std::uint64_t decide(std::uint8_t /*kind*/, ByteView /*request*/) const { return 0; }

  /// Checks the client's permissions for a membership change, a renewal or a TTL query, against the applied state.
  /// Returns the failure, if any. The receiving node calls it before it forwards the request, and the leader before it
  /// acts.
  [[nodiscard]] virtual std::optional<FailureCode> check_caller(const Request& /*request*/) const {
    return std::nullopt;
  }

  /// True if this member has started at least once since it was added.
  [[nodiscard]] virtual bool has_started(NodeId /*member*/) const { return true; }

  /// Called when this node became the leader or lost its leader, or the membership changed.
  virtual void on_group_changed() {}

  /// The last entry whose effect clients can see, given the replica's applied index. None if the state machine does not
  /// run on this member. The result may be as old as the previous call.
  [[nodiscard]] virtual std::optional<LogIndex> poll_visible_index(LogIndex applied) { return applied; }
  /// Called after each ServingState::on_tick(), never inside a request. The service must now disconnect its clients if
  /// EngineContext::sends_clients_away().
  virtual void on_serving_tick() {}

  // ---- leases or sessions (leases/); by default there are none
  [[nodiscard]] virtual std::vector<Expiring> expiring() const { return {}; }
  /// Extracts the lease or session id from a renewal or TTL query; nullopt if the query is malformed.
  [[nodiscard]] virtual std::optional<std::int64_t> id_in(ByteView /*query*/) const { return std::nullopt; }
  /// The response to a renewal or TTL query, based on the leader's expiry times.
  [[nodiscard]] virtual Buffer describe(const Request& query, std::int64_t /*id*/,
                                        const LeaseExpiryTimes::View& /*times*/) const {
    QUORATE_UNREACHABLE("nothing expires here", query.number);
  }
  /// The kind of the command in group/state_machine/lease_checkpoint.h.
  [[nodiscard]] virtual std::uint8_t checkpoint_kind() const { QUORATE_UNREACHABLE("nothing expires here"); }
  /// The command that revokes an expired lease or session.
  [[nodiscard]] virtual InternalCommand revoke_command(std::int64_t id) const {
    QUORATE_UNREACHABLE("nothing expires here", id);
  }
};

}  // namespace quorate::service
