#pragma once
// The members of a cluster that serves etcd's API: the group of its first store decides about them.
//
// Owned by `server` or `sim`, on the node's loop. The service outlives it.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "codec/proto_fields.h"
#include "etcd/service/kv_service.h"
#include "service/cluster_members.h"

namespace quorate::service {

/// The name in an encoded etcdserverpb.Member; empty if it has none.
[[nodiscard]] inline std::string name_in_member(ByteView member) {
  constexpr std::uint32_t kName = 2;
  for (codec::FieldReader fields(member); fields.next();) {
    if (fields.is_bytes(kName)) {
      return std::string(fields.bytes());
    }
  }
  return {};
}

class StoreMembers final : public ClusterMembers {
 public:
  explicit StoreMembers(KvService& service) : service_(service) {}

  Ticket change(MemberChange wanted, Instant deadline, AnswerTo to) override {
    return service_.change_members(std::move(wanted), deadline, to);
  }
  Ticket confirm(Instant deadline, AnswerTo to) override { return service_.barrier_read(deadline, to); }
  void abandon(Ticket ticket) override { service_.abandon(ticket); }

  [[nodiscard]] consensus::CoreStatus status() const override { return service_.status(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override {
    std::vector<consensus::MemberUrls> urls = service_.member_urls();
    std::erase_if(urls, [members = status().membership](const auto& one) { return !members.contains(one.node); });
    return urls;
  }
  [[nodiscard]] std::optional<std::string> published_name(NodeId member) const override {
    const auto& published = service_.store().members();
    const auto own = published.find(member);
    return own == published.end() ? std::nullopt : std::optional(name_in_member(own->second.view()));
  }
  [[nodiscard]] bool is_linked(NodeId member) const override { return service_.is_linked(member); }

 private:
  KvService& service_;
};

}  // namespace quorate::service
