#pragma once
// Routes a request to a range's leader on any node, for merges, manual splits and backups. Clients do not use this;
// they find the leader themselves.
//
// A request is resent until a leader responds, so it may be applied twice. It is not resent while its leader and the
// link to it stay the same: the request or its response may be large, and the link slow. Owned by the key space, on the
// loop.

#include <cstdint>
#include <map>

#include "ranges/service/request_handler.h"

namespace quorate::ranges {

class RequestRouter {
 public:
  RequestRouter(Context& context, RangeTableService& range_table, const ClusterView& cluster, RequestHandler& requests);

  /// See KeySpace::route().
  Ticket route(const Request& request, Instant deadline, ReplyCallback to);

  void on_routed_request(const service::Caller<RouteCall>& caller, const Buffer& encoded);

 private:
  struct Outgoing {
    RangeId range;
    Buffer request;
    Instant send_at{};
    Instant sent_at{};
    NodeId known_leader{};  ///< as of `sent_at`
    NodeId sent_to{};       ///< none unless a response is outstanding
    NodeId hint{};          ///< the leader that the last response named
    bool is_write = false;
    bool may_be_applied = false;
  };
  using Table = service::PendingCalls<Outgoing, Reply>;

  void on_sweep(std::uint64_t, Table::Call& call, CallStatus status);
  [[nodiscard]] bool is_on_its_way(const Outgoing& call) const;
  void send(Table::Call& call);
  void on_reply(Ticket ticket, const std::optional<Buffer>& encoded);
  void on_served(std::uint64_t key, const Reply& reply);

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  RequestHandler& requests_;
  Table outgoing_;
  service::CallScope attempts_;
  std::map<std::uint64_t, service::Caller<RouteCall>> incoming_;
};

}  // namespace quorate::ranges
