#pragma once
// ClusterMembers whose state the test sets. Requests wait until the test responds to them, the oldest first.

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "service/cluster_members.h"

namespace quorate::service {

struct ScriptedMembers final : ClusterMembers {
  void respond(Outcome outcome = Outcome::ok) {
    QUORATE_ASSERT(!pending.empty(), "a request waits");
    pending.extract(pending.begin()).mapped()({.outcome = outcome});
  }

  Ticket change(MemberChange wanted, Instant, ResponseCallback to) override {
    changes.push_back(std::move(wanted));
    return hold(to);
  }
  Ticket confirm(Instant, ResponseCallback to) override { return hold(to); }
  Ticket publish(const PublishedMember&, Instant, ResponseCallback to) override { return hold(to); }
  void abandon(Ticket ticket) override {
    QUORATE_ASSERT(pending.contains(ticket), "only a pending request is abandoned", ticket);
    pending.erase(ticket);
  }
  consensus::CoreStatus status() const override { return own; }
  std::vector<consensus::MemberUrls> urls() const override { return addresses; }
  const StoredUrls& stored_urls() const override { return stored; }
  PublishedMembers published() const override { return names; }
  bool is_linked(NodeId member) const override { return !down.contains(member); }

  consensus::CoreStatus own;
  std::vector<consensus::MemberUrls> addresses;
  StoredUrls stored;
  PublishedMembers names;
  std::set<NodeId> down;
  std::vector<MemberChange> changes;  ///< all that were requested
  std::map<Ticket, ResponseCallback> pending;

 private:
  Ticket hold(ResponseCallback to) { return pending.emplace(++last_ticket_, to).first->first; }

  Ticket last_ticket_ = 0;
};

}  // namespace quorate::service
