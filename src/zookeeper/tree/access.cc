#include "zookeeper/tree/access.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "zookeeper/tree/ip_address.h"
#include "zookeeper/tree/jute.h"

namespace quorate::znode {
namespace {

constexpr std::string_view kSuper = "super";
constexpr std::string_view kIp = "ip";
constexpr std::string_view kDigest = "digest";
constexpr std::string_view kSasl = "sasl";
constexpr std::string_view kAuth = "auth";  ///< in a request: all identities of the caller
constexpr std::size_t kMinEntryBytes = 12;  ///< the smallest encoded entry

bool is_well_formed(const Identity& who) {
  if (who.scheme == kWorld) {
    return who.id == kAnyone;
  }
  if (who.scheme == kDigest) {
    return std::ranges::count(who.id, ':') == 1;
  }
  if (who.scheme == kIp) {
    return is_ip_range(who.id);
  }
  return (who.scheme == "x509" || who.scheme == kSasl) && !who.id.empty();
}

/// "name[/host]@REALM", or any name without a realm.
bool is_principal(ByteView id) {
  const std::size_t at = id.find('@');
  return at == ByteView::npos ||
         (std::ranges::count(id.substr(0, at), '/') <= 1 && id.find_first_of("/@", at + 1) == ByteView::npos);
}

/// True if "auth" may stand for this identity. An IP address does not qualify, because it can change.
bool is_lasting(const Identity& identity) { return identity.scheme != kIp && identity.scheme != kSuper; }

}  // namespace

std::string Caller::encode(const std::vector<Identity>& identities) {
  codec::JuteWriter out;
  out.count(identities.size());
  for (const Identity& one : identities) {
    out.string(one.scheme);
    out.string(one.id);
  }
  return out.take();
}

const std::vector<Identity>& Caller::identities() const {
  if (!decoded_) {
    codec::JuteReader in(encoded_);
    decoded_.emplace();
    for (std::size_t left = in.count(8); left > 0; --left) {
      const ByteView scheme = in.string();
      const ByteView id = in.string();
      decoded_->push_back({std::string(scheme), std::string(id)});
    }
  }
  return *decoded_;
}

const std::vector<Caller::SchemeAndId>& Caller::sorted() const {
  if (sorted_.empty()) {
    codec::JuteReader in(encoded_);
    for (std::size_t left = in.count(8); left > 0; --left) {
      const ByteView scheme = in.string();
      sorted_.emplace_back(scheme, in.string());
    }
    std::ranges::sort(sorted_);
  }
  return sorted_;
}

bool Caller::matches(const Identity& wanted) const {
  if (wanted.scheme == kWorld && wanted.id == kAnyone) {
    return true;
  }
  const std::vector<SchemeAndId>& all = sorted();
  const auto is = [&all](ByteView scheme, ByteView id) {
    return std::ranges::binary_search(all, SchemeAndId(scheme, id));
  };
  if (wanted.scheme != kIp) {
    // "super" matches every SASL user.
    return is(wanted.scheme, wanted.id) || (wanted.scheme == kSasl && is(kSasl, kSuper));
  }
  const auto addresses = std::ranges::equal_range(all, kIp, {}, &SchemeAndId::first);
  return std::ranges::any_of(addresses, [&](const SchemeAndId& one) { return is_in_ip_range(one.second, wanted.id); });
}

bool Caller::may(Permission permission, const AccessList& list) const {
  if (skips_checks_ || list.empty() || !std::ranges::equal_range(sorted(), kSuper, {}, &SchemeAndId::first).empty()) {
    return true;
  }
  return std::ranges::any_of(list, [&](const AccessEntry& entry) {
    return (entry.permissions & std::to_underlying(permission)) != 0 && matches(entry.who);
  });
}

bool Caller::may(Permission permission, AccessId list, const AccessTable& table) const {
  if (list == kOpenAccess) {
    return true;
  }
  const auto [answer, is_new] = answers_.try_emplace({list, permission}, false);
  if (is_new) {
    answer->second = may(permission, table.list(list));
  }
  return answer->second;
}

AccessList take_access(codec::JuteReader& in) {
  AccessList list;
  for (std::size_t left = in.count(kMinEntryBytes); left > 0; --left) {
    const auto permissions = static_cast<std::uint32_t>(in.int32());
    const ByteView scheme = in.string();
    const ByteView id = in.string();
    list.push_back({permissions, {std::string(scheme), std::string(id)}});
  }
  return list;
}

std::optional<AccessList> decode_access(ByteView bytes) {
  codec::JuteReader in(bytes);
  AccessList list = take_access(in);
  return in.ok() ? std::optional(std::move(list)) : std::nullopt;
}

std::string encode_access(const AccessList& list) {
  codec::JuteWriter out;
  out.count(list.size());
  for (const AccessEntry& entry : list) {
    out.int32(static_cast<std::int32_t>(entry.permissions));
    out.string(entry.who.scheme);
    out.string(entry.who.id);
  }
  return out.take();
}

std::optional<AccessList> resolve_access(const AccessList& list, const Caller& caller) {
  AccessList resolved;
  std::set<std::tuple<std::uint32_t, ByteView, ByteView>> known;  // the list may be long
  const auto append_once = [&](std::uint32_t permissions, const Identity& who) {
    if (known.emplace(permissions, who.scheme, who.id).second) {
      resolved.push_back({permissions, who});
    }
  };
  for (const AccessEntry& entry : list) {
    if (entry.who.scheme == kAuth) {
      bool is_authenticated = false;
      for (const Identity& one : caller.identities()) {
        if (is_lasting(one)) {
          is_authenticated = true;
          append_once(entry.permissions, one);
        }
      }
      if (!is_authenticated) {
        return std::nullopt;
      }
    } else if (is_well_formed(entry.who)) {
      append_once(entry.permissions, entry.who);
    } else {
      return std::nullopt;
    }
  }
  return resolved.empty() ? std::nullopt : std::optional(std::move(resolved));
}

std::size_t resolved_bytes(ByteView list, const Caller& caller, std::size_t most) {
  codec::JuteReader in(list);
  std::size_t bytes = 0;
  for (std::size_t left = in.count(kMinEntryBytes); left > 0 && bytes <= most; --left) {
    static_cast<void>(in.int32());
    const ByteView scheme = in.string();
    const ByteView id = in.string();
    if (scheme != kAuth) {
      bytes += kMinEntryBytes + scheme.size() + id.size();
      continue;
    }
    for (const Identity& one : caller.identities()) {
      bytes += is_lasting(one) ? kMinEntryBytes + one.scheme.size() + one.id.size() : 0;
    }
  }
  return bytes;
}

bool has_malformed_name(ByteView list) {
  codec::JuteReader in(list);
  for (std::size_t left = in.count(kMinEntryBytes); left > 0; --left) {
    static_cast<void>(in.int32());
    const ByteView scheme = in.string();
    const ByteView id = in.string();
    if ((scheme == kSasl && !is_principal(id)) || (scheme == "x509" && !id.empty() && !id.contains('='))) {
      return true;
    }
  }
  return false;
}

AccessList hide_passwords(AccessList list) {
  for (AccessEntry& entry : list) {
    if (entry.who.scheme == kDigest) {
      entry.who.id = entry.who.id.substr(0, entry.who.id.find(':')) + ":x";
    }
  }
  return list;
}

AccessTable::AccessTable(HashKey hash_key) : ids_(0, KeyedHash{hash_key}) {
  static_cast<void>(use({{std::to_underlying(Permission::all), {std::string(kWorld), std::string(kAnyone)}}}));
  static_cast<void>(use({{std::to_underlying(Permission::read), {std::string(kWorld), std::string(kAnyone)}}}));
}

AccessId AccessTable::use(const AccessList& list) {
  const auto [found, is_new] = ids_.try_emplace(encode_access(list), 0);
  if (is_new) {
    if (free_.empty()) {
      free_.push_back(static_cast<AccessId>(lists_.size()));
      lists_.emplace_back();
    }
    found->second = free_.back();
    free_.pop_back();
    lists_[found->second].list = list;
    lists_[found->second].bytes = found->first.size();
  }
  ++lists_[found->second].users;
  return found->second;
}

void AccessTable::release(AccessId id) {
  if (--lists_[id].users == 0) {
    unused_.push_back(id);
  }
}

void AccessTable::sweep() {
  for (const AccessId id : unused_) {
    if (lists_[id].users == 0 && ids_.erase(encode_access(lists_[id].list)) > 0) {
      lists_[id].list.clear();
      free_.push_back(id);
    }
  }
  unused_.clear();
}

}  // namespace quorate::znode
