#pragma once
// The interface of a service in one group, independent of its state machine. Through it, the node runs the group and
// changes its members.
//
// Owned by `server` or `sim`, on the node's loop.

#include <functional>
#include <memory>

#include "base/trace.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/record_store.h"
#include "group/host/host.h"
#include "service/change_request.h"
#include "service/response.h"
#include "service/service_config.h"

namespace quorate::service {

class MemberCalls;  // service/calls/member_calls.h

class ReplicatedService {
 public:
  virtual ~ReplicatedService() = default;

  [[nodiscard]] virtual group::StateMachine& state_machine() = 0;
  /// The listener to which the owner must pass the events of the group's replica.
  [[nodiscard]] virtual group::GroupEvents& events() = 0;
  /// The calls on the group's channel, which the owner must offer each message first. Null if there are none.
  [[nodiscard]] virtual MemberCalls* member_calls() { return nullptr; }
  /// Connects the service to its replica. Call before Host::start().
  virtual void attach(group::Replica& replica) = 0;

  /// Changes the group's membership; see KvService::change_members().
  virtual Ticket change_members(MemberChange change, Instant deadline, ResponseCallback to) = 0;
  /// Cancels the request: its callback will not be called.
  virtual void abandon(Ticket ticket) = 0;
  /// The number of pending requests.
  [[nodiscard]] virtual std::size_t pending() const = 0;
  /// Completes all waiting requests with `stopped`, and refuses new ones.
  virtual void shut_down() = 0;
};

/// The objects that a service needs from its node.
struct GroupContext {
  ServiceConfig config;
  GroupId group;
  NodeId self;
  Incarnation incarnation;
  const env::Clock& clock;
  env::Loop& loop;
  env::RecordStore& records;
  TraceSink& traces;
};
using ServiceMaker = std::function<std::unique_ptr<ReplicatedService>(const GroupContext& context)>;

}  // namespace quorate::service
