#pragma once
// Implements ClusterMembers for a cluster that serves etcd's API. The store's group owns the membership.
//
// Owned by `server` or `sim`, on the node's loop. The service and the store outlive it.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/version_monitor.h"
#include "service/cluster_members.h"

namespace quorate::etcd {

class StoreMembers final : public service::ClusterMembers {
 public:
  /// `has_private_data`: see service::OperatorRights. This member publishes it with its name.
  StoreMembers(KvService& service, const store::Store& store, bool has_private_data = false)
      : service_(service), store_(store), has_private_data_(has_private_data) {}

  /// True if this member has private data, or a current member has published that it has.
  [[nodiscard]] bool has_cluster_private_data() const {
    const auto has_some = [this](const auto& published) {
      std::uint64_t flag = 0;
      return codec::read_fields<kHasPrivateData>(published.second.view(), flag) && flag != 0 &&
             status().membership.contains(published.first);
    };
    return has_private_data_ || std::ranges::any_of(store_.members(), has_some);
  }

  Ticket change(service::MemberChange wanted, Instant deadline, service::ResponseCallback to) override {
    return service_.change_members(std::move(wanted), deadline, to);
  }
  Ticket confirm(Instant deadline, service::ResponseCallback to) override {
    return service_.barrier_read(deadline, to);
  }
  Ticket publish(const service::PublishedMember& member, Instant deadline, service::ResponseCallback to) override {
    codec::FieldWriter message;
    message.bytes(kName, member.name);
    for (const std::string& url : member.client_urls) {
      message.bytes(kClientUrls, url);
    }
    if (has_private_data_) {
      message.number(kHasPrivateData, 1);
    }
    return service_.publish_member(Buffer::adopt(message.take()), deadline, to);
  }
  void abandon(Ticket ticket) override { service_.abandon(ticket); }

  [[nodiscard]] consensus::CoreStatus status() const override { return service_.status(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override {
    std::vector<consensus::MemberUrls> urls = service_.member_urls();
    std::erase_if(urls, [members = status().membership](const auto& one) { return !members.contains(one.node); });
    return urls;
  }
  [[nodiscard]] const service::StoredUrls& stored_urls() const override { return store_.member_urls(); }
  [[nodiscard]] service::PublishedMembers published() const override {
    service::PublishedMembers members;
    for (const auto& [node, message] : store_.members()) {
      service::PublishedMember& member = members[node];
      for (codec::FieldReader fields(message.view()); fields.next();) {
        if (fields.is_bytes(kName)) {
          member.name = fields.bytes();
        } else if (fields.is_bytes(kClientUrls)) {
          member.client_urls.emplace_back(fields.bytes());
        }
      }
    }
    return members;
  }
  [[nodiscard]] bool is_held_at_unsupported_version() const override { return has_unsupported_hold(store_); }
  [[nodiscard]] bool is_linked(NodeId member) const override { return service_.is_linked(member); }

 private:
  // The fields of an etcdserverpb.Member
  static constexpr std::uint32_t kName = 2;
  static constexpr std::uint32_t kClientUrls = 4;
  static constexpr std::uint32_t kHasPrivateData = 1002;  // Quorate's own

  KvService& service_;
  const store::Store& store_;
  const bool has_private_data_;
};

}  // namespace quorate::etcd
