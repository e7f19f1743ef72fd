#include "library/service/member/member_addresses.h"

#include <algorithm>

#include "consensus/contract/membership_codec.h"
#include "library/service/member_options.h"

namespace quorate::library {
namespace {

/// A stream that never opens.
class OfflineStream final : public env::Stream {
 public:
  void send(std::span<const Buffer> /*chunks*/) override {}
  [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }
};

}  // namespace

const v1::Member* MemberAddresses::find_listed(std::string_view name) const {
  const auto found = std::ranges::find(listed_, name, &v1::Member::name);
  return found == listed_.end() ? nullptr : &*found;
}

bool MemberAddresses::is_own_stored() const {
  const service::StoredUrls& stored = node_.member_sync().members().stored_urls();
  const auto found = stored.find(node_.identity().self);
  return found != stored.end() &&
         consensus::member_urls_from_text(found->first, found->second.view()).urls == urls_of(own());
}

std::vector<peer::MemberNames> MemberAddresses::listed_names() const {
  std::vector<peer::MemberNames> names;
  for (const consensus::MemberUrls& member : node_.host().member_urls()) {
    if (const v1::Member* const listed = find_listed(member_at(member.urls).name)) {
      names.push_back({member.node, listed->name, listed->address});
    }
  }
  for (const v1::Member& listed : listed_) {
    if (std::ranges::count(names, listed.name, &peer::MemberNames::name) == 0) {
      names.push_back({NodeId(), listed.name, listed.address});
    }
  }
  return names;
}

/// A list that still has one of the cluster's first addresses is only out of date.
bool MemberAddresses::have_all_moved() const {
  const auto is_listed = [this](const consensus::MemberUrls& member) {
    const v1::Member known = member_at(member.urls);
    const v1::Member* const listed = find_listed(known.name);
    return listed != nullptr && listed->address == known.address;
  };
  return std::ranges::none_of(node_.host().member_urls(), is_listed) &&
         std::ranges::none_of(node_.identity().member_urls(), is_listed);
}

std::string MemberAddresses::next_address(std::string_view stored) {
  if (!had_all_moved_) {
    had_all_moved_ = have_all_moved();
  }
  for (const consensus::MemberUrls& member : node_.host().member_urls()) {
    const v1::Member known = member_at(member.urls);
    const v1::Member* const listed = find_listed(known.name);
    const bool has_moved = known.address == stored && listed != nullptr && listed->address != stored;
    if (has_moved && (*had_all_moved_ || attempts_[member.node]++ % 2 == 0)) {
      return listed->address;
    }
  }
  return std::string(stored);
}

std::unique_ptr<env::Stream> MemberAddresses::connect(std::string_view address, env::StreamEvents& events) {
  return inner_ == nullptr ? std::make_unique<OfflineStream>() : inner_->connect(next_address(address), events);
}

}  // namespace quorate::library
