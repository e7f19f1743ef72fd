#pragma once
// Connects to members whose addresses have changed. The cluster stores an address for each member, and Options::members
// lists one. Either may be out of date, so this transport tries them in turn.
//
// Invariant: if all listed members have moved at once, their stored addresses are never used. The directories may be
// copies, which must not reach the original members.
// Deterministic. Owned by the member, on the loop.

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/transport.h"
#include "node/node.h"
#include "quorate/options.h"

namespace quorate::library {

class MemberAddresses final : public env::Transport {
 public:
  /// `node` may still be under construction. If `inner` is null, the member has no network.
  MemberAddresses(const node::Node& node, std::vector<v1::Member> listed, env::Transport* inner)
      : node_(node), listed_(std::move(listed)), inner_(inner) {}

  /// This member, as Options::members lists it.
  [[nodiscard]] const v1::Member& own() const { return *find_listed(node_.options().published.name); }
  /// False until the cluster has stored the address of own().
  [[nodiscard]] bool is_own_stored() const;
  /// The listed addresses, also of members that this one does not know yet.
  [[nodiscard]] std::vector<peer::MemberNames> listed_names() const;

  // env::Transport
  [[nodiscard]] Status listen(std::string_view address, env::AcceptEvents& events) override {
    return inner_ == nullptr ? Status() : inner_->listen(address, events);
  }
  [[nodiscard]] Status listen_through(env::Transport& carrier, std::string_view address,
                                      env::AcceptEvents& events) override {
    return inner_ == nullptr ? Status() : inner_->listen_through(carrier, address, events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override;
  [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                                        env::StreamEvents& events) override {
    return inner_->connect_at(ip, next_address(address), events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect_through(env::Transport& carrier, std::string_view address,
                                                             env::StreamEvents& events) override {
    return inner_->connect_through(carrier, next_address(address), events);
  }

 private:
  [[nodiscard]] const v1::Member* find_listed(std::string_view name) const;
  [[nodiscard]] bool have_all_moved() const;
  /// The address to try next, for the member with this stored address.
  [[nodiscard]] std::string next_address(std::string_view stored);

  const node::Node& node_;
  const std::vector<v1::Member> listed_;
  env::Transport* const inner_;
  std::optional<bool> had_all_moved_;       ///< have_all_moved(), at the first connection
  std::map<NodeId, std::size_t> attempts_;  ///< counted only for members with two addresses
};

}  // namespace quorate::library
