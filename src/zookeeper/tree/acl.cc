#include "zookeeper/tree/acl.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "zookeeper/tree/ip_address.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::tree {
namespace {

constexpr std::string_view kSuper = "super";
constexpr std::string_view kIp = "ip";
constexpr std::string_view kDigest = "digest";
constexpr std::string_view kSasl = "sasl";
constexpr std::string_view kAuth = "auth";  ///< in a request's ACL, stands for all identities of the caller
constexpr std::size_t kMinEntryBytes = 12;  ///< the smallest encoded entry

bool is_well_formed(const Identity& grantee) {
  if (grantee.scheme == kWorld) {
    return grantee.id == kAnyone;
  }
  if (grantee.scheme == kDigest) {
    return std::ranges::count(grantee.id, ':') == 1;
  }
  if (grantee.scheme == kIp) {
    return is_ip_range(grantee.id);
  }
  return (grantee.scheme == "x509" || grantee.scheme == kSasl) && !grantee.id.empty();
}

/// True if `id` is a valid SASL name: "name[/host]@REALM", or any name without a realm.
bool is_principal(ByteView id) {
  const std::size_t at = id.find('@');
  return at == ByteView::npos ||
         (std::ranges::count(id.substr(0, at), '/') <= 1 && id.find_first_of("/@", at + 1) == ByteView::npos);
}

/// True if an ACL entry with the scheme "auth", which stands for the caller's identities, expands to this identity. An
/// IP address does not qualify, because it can change.
bool is_lasting(const Identity& identity) { return identity.scheme != kIp && identity.scheme != kSuper; }

}  // namespace

std::string Caller::encode(const std::vector<Identity>& identities) {
  JuteWriter out;
  out.count(identities.size());
  for (const Identity& one : identities) {
    out.string(one.scheme);
    out.string(one.id);
  }
  return out.take();
}

const std::vector<Identity>& Caller::identities() const {
  if (!decoded_) {
    JuteReader in(encoded_);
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
    JuteReader in(encoded_);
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
    // A client that is logged in as the SASL user "super" matches the ACL entry of any SASL user.
    return is(wanted.scheme, wanted.id) || (wanted.scheme == kSasl && is(kSasl, kSuper));
  }
  const auto addresses = std::ranges::equal_range(all, kIp, {}, &SchemeAndId::first);
  return std::ranges::any_of(addresses, [&](const SchemeAndId& one) { return is_in_ip_range(one.second, wanted.id); });
}

bool Caller::may(Permission permission, const Acl& list) const {
  if (skips_checks_ || list.empty() || !std::ranges::equal_range(sorted(), kSuper, {}, &SchemeAndId::first).empty()) {
    return true;
  }
  return std::ranges::any_of(list, [&](const AclEntry& entry) {
    return (entry.permissions & std::to_underlying(permission)) != 0 && matches(entry.grantee);
  });
}

bool Caller::may(Permission permission, AclId list, const AclTable& table) const {
  if (list == kOpenAcl) {
    return true;
  }
  const auto [response, is_new] = responses_.try_emplace({list, permission}, false);
  if (is_new) {
    response->second = may(permission, table.list(list));
  }
  return response->second;
}

Acl take_acl(JuteReader& in) {
  Acl list;
  for (std::size_t left = in.count(kMinEntryBytes); left > 0; --left) {
    const auto permissions = static_cast<std::uint32_t>(in.int32());
    const ByteView scheme = in.string();
    const ByteView id = in.string();
    list.push_back({permissions, {std::string(scheme), std::string(id)}});
  }
  return list;
}

std::optional<Acl> decode_acl(ByteView bytes) {
  JuteReader in(bytes);
  Acl list = take_acl(in);
  return in.ok() ? std::optional(std::move(list)) : std::nullopt;
}

std::string encode_acl(const Acl& list) {
  JuteWriter out;
  out.count(list.size());
  for (const AclEntry& entry : list) {
    out.int32(static_cast<std::int32_t>(entry.permissions));
    out.string(entry.grantee.scheme);
    out.string(entry.grantee.id);
  }
  return out.take();
}

std::optional<Acl> resolve_acl(const Acl& list, const Caller& caller) {
  Acl resolved;
  // A set, because a linear search for duplicates would be slow on a long list.
  std::set<std::tuple<std::uint32_t, ByteView, ByteView>> known;
  const auto append_once = [&](std::uint32_t permissions, const Identity& grantee) {
    if (known.emplace(permissions, grantee.scheme, grantee.id).second) {
      resolved.push_back({permissions, grantee});
    }
  };
  for (const AclEntry& entry : list) {
    if (entry.grantee.scheme == kAuth) {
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
    } else if (is_well_formed(entry.grantee)) {
      append_once(entry.permissions, entry.grantee);
    } else {
      return std::nullopt;
    }
  }
  return resolved.empty() ? std::nullopt : std::optional(std::move(resolved));
}

std::size_t resolved_bytes(ByteView list, const Caller& caller, std::size_t max) {
  JuteReader in(list);
  std::size_t bytes = 0;
  for (std::size_t left = in.count(kMinEntryBytes); left > 0 && bytes <= max; --left) {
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
  JuteReader in(list);
  for (std::size_t left = in.count(kMinEntryBytes); left > 0; --left) {
    static_cast<void>(in.int32());
    const ByteView scheme = in.string();
    const ByteView id = in.string();
    if (scheme == kSasl && !is_principal(id)) {
      return true;
    }
    if (scheme == "x509" && !id.empty() && !id.contains('=')) {
      return true;
    }
  }
  return false;
}

Acl hide_passwords(Acl list) {
  for (AclEntry& entry : list) {
    if (entry.grantee.scheme == kDigest) {
      entry.grantee.id = entry.grantee.id.substr(0, entry.grantee.id.find(':')) + ":x";
    }
  }
  return list;
}

AclTable::AclTable(HashKey hash_key) : ids_(0, KeyedHash{hash_key}) {
  static_cast<void>(use({{std::to_underlying(Permission::all), {std::string(kWorld), std::string(kAnyone)}}}));
  static_cast<void>(use({{std::to_underlying(Permission::read), {std::string(kWorld), std::string(kAnyone)}}}));
}

AclId AclTable::use(const Acl& list) {
  const auto [found, is_new] = ids_.try_emplace(encode_acl(list), 0);
  if (is_new) {
    if (free_.empty()) {
      free_.push_back(static_cast<AclId>(lists_.size()));
      lists_.emplace_back();
    }
    found->second = free_.back();
    free_.pop_back();
    lists_[found->second].list = list;
    lists_[found->second].bytes = found->first.size();
    encoded_bytes_ += found->first.size();
  }
  ++lists_[found->second].users;
  return found->second;
}

std::size_t AclTable::added_bytes(const Acl& list) const {
  const std::string encoded = encode_acl(list);
  return ids_.contains(encoded) ? 0 : kCopies * encoded.size() + kListBytes;
}

std::optional<AclId> AclTable::find_record(ByteView key) const {
  const auto found = records_.find(key);
  return found == records_.end() ? std::nullopt : std::optional(found->second);
}

void AclTable::release(AclId id) {
  if (--lists_[id].users == 0) {
    unused_.push_back(id);
  }
}

void AclTable::sweep() {
  for (const AclId id : unused_) {
    if (lists_[id].users == 0 && ids_.erase(encode_acl(lists_[id].list)) > 0) {
      lists_[id].list = Acl();
      encoded_bytes_ -= lists_[id].bytes;
      free_.push_back(id);
      if (records_.erase(lists_[id].record) > 0) {
        dropped_records_.push_back(std::exchange(lists_[id].record, {}));
      }
    }
  }
  unused_.clear();
}

}  // namespace quorate::zookeeper::tree
