#pragma once
// Requests to ranges that any node may lead: for merges, splits by hand and backups. Clients do not use this; they find
// the leader themselves.
//
// A call is sent again until a leader answers it, so it may be executed twice.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>

#include "ranges/service/requests.h"

namespace quorate::ranges {

class Calls {
 public:
  Calls(Context& context, DirectoryService& directory, const ClusterView& cluster, Requests& requests);

  /// See KeySpace::route().
  Ticket route(const Request& request, Instant deadline, ReplyTo to);

  void on_call(NodeId from, const Call& call);
  void on_reply(const CallReply& reply);

 private:
  struct Outgoing {
    RangeId range;
    Buffer request;
    Instant send_at{};
    NodeId asked{};  ///< none: no answer is expected
    NodeId hint{};   ///< the leader that the last answer named
    bool is_write = false;
    bool may_be_executed = false;
  };
  struct Incoming {
    NodeId from;
    Incarnation incarnation;
    std::uint64_t number = 0;
  };
  using Table = service::PendingCalls<Outgoing, Reply>;

  void on_sweep(std::uint64_t, Table::Call& call, CallStatus status);
  void send(Table::Call& call);
  void on_served(std::uint64_t key, const Reply& reply);

  Context& context_;
  DirectoryService& directory_;
  const ClusterView& cluster_;
  Requests& requests_;
  Table outgoing_;
  std::map<std::uint64_t, Incoming> incoming_;
};

}  // namespace quorate::ranges
