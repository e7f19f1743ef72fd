#pragma once
// The members of a cluster that serves etcd's API: the group of its first store decides about them.
//
// Owned by `server` or `sim`, on the node's loop. The service outlives it.

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "codec/proto_fields.h"
#include "consensus/contract/membership_codec.h"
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

/// Gives the host the present and former members that `store` has. False if `self` is a former one.
[[nodiscard]] inline bool tell_members(const kv::Store& store, NodeId self, group::Host& host) {
  std::vector<consensus::MemberUrls> member_urls;
  bool is_member = true;
  for (const auto& [node, text] : store.member_urls()) {
    consensus::MemberUrls member = consensus::member_urls_from_text(node, text.view());
    const bool was_removed = member.urls.empty();
    if (node == self && was_removed) {
      is_member = false;
      continue;
    }
    if (was_removed && !text.empty()) {  // the host keeps its address while another group needs it
      member_urls.push_back({node, std::string(text.view().substr(1))});
    }
    member_urls.push_back(std::move(member));
  }
  host.learn_member_urls(member_urls);
  return is_member;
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
  [[nodiscard]] std::set<NodeId> all_ids() const override {
    std::set<NodeId> ids;
    for (const auto& [node, urls] : service_.store().member_urls()) {
      ids.insert(node);
    }
    return ids;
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
