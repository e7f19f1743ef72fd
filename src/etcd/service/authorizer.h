#pragma once
// Authorizes the client calls that are neither commands nor reads of the store: status, members, backups. A front end
// only says who the client is.
//
// Invariants:
//   1. A check counts only on a state that is at least as new as the data of the answer. So the rights are checked
//      again in the step in which the answer is made.
//   2. A change is checked after a read round, also while authentication is off in this member's state. The leader
//      checks a membership change again when it appends it (service/members/member_changer.h).
//   3. A member without any state of the cluster gives no data.
//   4. A member without a leader shows its members and gives a backup, using the rights in its own state. So its data
//      can be saved even if the majority is lost for ever.
// Pure. Owned by the front end, on the node's loop; the service must not answer after it is destroyed.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "etcd/service/kv_service.h"

namespace quorate::etcd {

class Authorizer {
 public:
  /// The answers that a front end makes from this member's own state.
  enum class Subject : std::uint8_t {
    status,          ///< any user may ask; answered when this member has caught up
    members,         ///< any user may ask; answered even without a leader
    linearizable_members,  ///< any user may ask; answered after a read round
    maintenance,     ///< only root may ask; answered even without a leader
  };

  explicit Authorizer(KvService& service) : service_(service) {}
  Authorizer(const Authorizer&) = delete;
  Authorizer& operator=(const Authorizer&) = delete;

  /// `ok` if the client may see `subject` as it is in this step. Never waits.
  [[nodiscard]] service::Response check(Subject subject, const Client& client) const;
  /// True if waiting for a newer state may change the result of check(). Then use authorize().
  [[nodiscard]] bool must_wait(Subject subject) const;

  // ---- requests, as those of KvService
  /// Waits for a state that is new enough, and answers as check(). The answer is valid only inside the callback.
  Ticket authorize(Subject subject, const Client& client, service::ResponseCallback to);
  /// Calls either `pinned` or `refused`.
  Ticket back_up(const Client& client, Callback<group::PinnedRecords> pinned, service::ResponseCallback refused);
  Ticket change_members(service::MemberChange change, const Client& client, service::ResponseCallback to);
  Ticket move_leader(NodeId transferee, const Client& client, service::ResponseCallback to);
  /// The answer may name keys, and comes from the leader's state.
  Ticket lease_time_to_live(Buffer request, const Client& client, service::ResponseCallback to);
  /// Also accepts the tickets of the service.
  void abandon(Ticket ticket);

 private:
  /// Tickets of this class have higher numbers than those of the service.
  static constexpr Ticket kFirstTicket = Ticket{1} << 63U;

  struct Call {
    Client client;
    service::ResponseCallback to;
    Ticket ticket = 0;  ///< identifies the request that the service works on; 0: none
    Subject subject = Subject::maintenance;
    std::function<Ticket(service::ResponseCallback)> change;  ///< begins the change, when it is allowed
    Callback<group::PinnedRecords> pinned;   ///< set for a backup
    service::Response lease;                            ///< the leader's answer, until it is checked
  };

  [[nodiscard]] service::Response check_permissions(Subject subject, const Client& client) const;
  [[nodiscard]] Ticket add(Call call);
  Ticket change(const Client& client, service::ResponseCallback to, std::function<Ticket(service::ResponseCallback)> begin);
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
