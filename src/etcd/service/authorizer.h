#pragma once
// Authorizes the client calls that are neither commands nor reads of the store: status, members and backups. The
// frontend only identifies the client.
//
// Invariants:
//   1. A permission check is valid only against a state that is at least as new as the data in the response. So
//      permissions are checked again immediately before the response is built.
//   2. A membership change or leadership transfer is checked after a ReadIndex, even if authentication is disabled in
//      this member's state. The leader checks a membership change again when it appends it
//      (service/engine/member_changer.h).
//   3. A member that has no cluster state yet returns no data.
//   4. A member without a leader still serves member lists and backups, checked against its local permissions. So its
//      data can be saved even if the quorum is permanently lost. The exception is a restarted member whose log
//      restricts those permissions, because that entry may have been acknowledged.
// Pure. Owned by the frontend, on the node's loop. The service must not call back after the Authorizer is destroyed.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "etcd/service/kv_service.h"

namespace quorate::etcd {

class Authorizer {
 public:
  /// The kinds of information that the API serves from this member's local state. Each comment says who may see it,
  /// and when.
  enum class Subject : std::uint8_t {
    status,                ///< any user may see it, once this member has caught up with the cluster
    members,               ///< any user; served even without a leader
    linearizable_members,  ///< any user; served after a ReadIndex
    maintenance,           ///< root only; served even without a leader
    backup,                ///< as `maintenance`, but also for the backup role
    recovery,              ///< as `members`, without the exceptions of invariants 3 and 4; see service::OperatorCall
  };

  explicit Authorizer(KvService& service) : service_(service) {}
  Authorizer(const Authorizer&) = delete;
  Authorizer& operator=(const Authorizer&) = delete;

  /// Returns `ok` if the client may see `subject` in the current state. Never waits.
  [[nodiscard]] service::Response check(Subject subject, const Client& client) const;
  /// Like check(), but does not ask whether the current state is recent enough.
  [[nodiscard]] service::Response check_permissions(Subject subject, const Client& client) const;
  /// True if waiting for a newer state may change the result of check(). Use authorize() in that case.
  [[nodiscard]] bool must_wait(Subject subject) const;

  // ---- requests; they follow the conventions of KvService
  // Waits until this node's state is recent enough to check permissions, then responds with the result of check(). The
  // result is valid only inside the callback.
  Ticket authorize(Subject subject, const Client& client, service::ResponseCallback to);
  /// Authorizes a backup. Calls `pinned` with a view of the records if it is allowed, and `refused` otherwise.
  Ticket back_up(const Client& client, Callback<group::PinnedRecords> pinned, service::ResponseCallback refused);
  Ticket change_members(service::MemberChange change, const Client& client, service::ResponseCallback to);
  Ticket move_leader(NodeId transferee, const Client& client, service::ResponseCallback to);
  /// Serves LeaseTimeToLive. The response comes from the leader's state. If it lists the lease's keys, the client needs
  /// read permission for all of them.
  Ticket lease_time_to_live(Buffer request, const Client& client, service::ResponseCallback to);
  /// Cancels the callback of a pending request. Accepts tickets of both this class and the KvService.
  void abandon(Ticket ticket);

 private:
  /// The Authorizer's own tickets start here, so that they never collide with those of the KvService.
  static constexpr Ticket kFirstTicket = Ticket{1} << 63U;

  struct Call {
    Client client;
    service::ResponseCallback to;
    Ticket ticket = 0;  ///< the pending service request; 0 if none
    Subject subject = Subject::maintenance;
    std::function<Ticket(service::ResponseCallback)> change;  ///< starts the change once it is authorized
    Callback<group::PinnedRecords> pinned;                    ///< for a backup: receives the pinned records
    /// The leader's LeaseTimeToLive response, held until the client's permissions have been checked.
    service::Response lease;
  };

  [[nodiscard]] Ticket add(Call call);
  Ticket change(const Client& client, service::ResponseCallback to,
                std::function<Ticket(service::ResponseCallback)> begin);
  void on_state(Ticket number, const service::Response& waited);
  void on_pinned(Ticket number, group::PinnedRecords records);
  void on_read_index(Ticket number, const service::Response& round);
  void on_lease(Ticket number, const service::Response& response);
  void on_large_lease(Ticket number, const service::Response& times);
  void on_lease_confirmed(Ticket number, const service::Response& round);
  void finish(Ticket number, const service::Response& response);

  KvService& service_;
  std::map<Ticket, Call> calls_;
  Ticket next_ticket_ = kFirstTicket;
};

}  // namespace quorate::etcd
