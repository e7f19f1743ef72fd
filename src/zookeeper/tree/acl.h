#pragma once
// Access control lists (ACLs), with ZooKeeper's rules. Many nodes have the same list, so each list is stored once.
//
// Invariants of AclTable:
//   1. Equal lists have one id.
//   2. An id stays valid until sweep(), even if no node uses it any more: events of deleted nodes still need it.
//   3. The key of a list's record (record.h) is reported by take_dropped_records() once the list is freed.
// Owned by the tree.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/keyed_hash.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::tree {

class JuteReader;

enum class Permission : std::uint32_t { read = 1, write = 2, create = 4, erase = 8, admin = 16, all = 31 };

struct AclEntry {
  std::uint32_t permissions = 0;
  Identity grantee;
  friend bool operator==(const AclEntry&, const AclEntry&) = default;
};
using Acl = std::vector<AclEntry>;

using AclId = std::uint32_t;
inline constexpr AclId kOpenAcl = 0;      ///< grants all permissions to everyone
inline constexpr AclId kReadOnlyAcl = 1;  ///< grants read permission to everyone

class AclTable {
 public:
  explicit AclTable(HashKey hash_key = {});
  /// Interns `list`, and takes a reference to it. Each use() needs a matching release().
  [[nodiscard]] AclId use(const Acl& list);
  void use_again(AclId id) { ++lists_[id].users; }
  void release(AclId id);
  /// Frees the lists that are no longer referenced.
  void sweep();
  [[nodiscard]] const Acl& list(AclId id) const { return lists_[id].list; }
  /// The size of the encoded list.
  [[nodiscard]] std::size_t bytes(AclId id) const { return lists_[id].bytes; }
  /// An estimate for all lists, each of which is held both encoded and decoded.
  [[nodiscard]] std::uint64_t memory_bytes() const { return kCopies * encoded_bytes_ + kListBytes * ids_.size(); }
  /// The bytes that use() would add to memory_bytes().
  [[nodiscard]] std::size_t added_bytes(const Acl& list) const;

  /// The key of the list's own record; empty if it has none.
  [[nodiscard]] const std::string& record_of(AclId id) const { return lists_[id].record; }
  [[nodiscard]] std::optional<AclId> find_record(ByteView key) const;
  /// The greatest key of a record; empty if there is none.
  [[nodiscard]] ByteView last_record() const { return records_.empty() ? ByteView() : records_.rbegin()->first; }
  void set_record(AclId id, ByteView key) { records_.emplace(lists_[id].record = key, id); }
  [[nodiscard]] std::vector<std::string> take_dropped_records() { return std::exchange(dropped_records_, {}); }

 private:
  static constexpr std::size_t kCopies = 4;
  static constexpr std::size_t kListBytes = 200;

  struct Shared {
    Acl list;
    std::size_t bytes = 0;
    std::uint64_t users = 0;
    std::string record;
  };
  std::vector<Shared> lists_;
  std::uint64_t encoded_bytes_ = 0;
  std::unordered_map<std::string, AclId, KeyedHash> ids_;  ///< keyed by the result of encode_acl()
  std::vector<AclId> unused_;  ///< ids of ACLs whose use count dropped to 0; some may be in use again by now
  std::vector<AclId> free_;
  std::map<std::string, AclId, std::less<>> records_;
  std::vector<std::string> dropped_records_;
};

/// The client that a request comes from. Its identities are decoded only when an ACL needs them.
class Caller {
 public:
  /// `identities` is the output of encode(), and must outlive this object.
  explicit Caller(ByteView identities, bool skips_checks = false) : encoded_(identities), skips_checks_(skips_checks) {}
  /// Encodes the identities as a jute vector of Id records.
  [[nodiscard]] static std::string encode(const std::vector<Identity>& identities);

  [[nodiscard]] const std::vector<Identity>& identities() const;
  [[nodiscard]] bool may(Permission permission, const Acl& list) const;
  /// Checks the permission against the ACL `list` of `table`. The result is cached by id, because one request may check
  /// thousands of nodes. This Caller therefore must not be used after the table's next sweep().
  [[nodiscard]] bool may(Permission permission, AclId list, const AclTable& table) const;
  [[nodiscard]] ByteView encoded() const { return encoded_; }
  [[nodiscard]] bool skips_checks() const { return skips_checks_; }

 private:
  using SchemeAndId = std::pair<ByteView, ByteView>;

  /// The identities, sorted for binary search: a client may have a hundred identities, and an ACL a thousand entries.
  [[nodiscard]] const std::vector<SchemeAndId>& sorted() const;
  [[nodiscard]] bool matches(const Identity& wanted) const;

  ByteView encoded_;
  bool skips_checks_;
  mutable std::optional<std::vector<Identity>> decoded_;
  mutable std::vector<SchemeAndId> sorted_;
  mutable std::map<std::pair<AclId, Permission>, bool> responses_;
};

/// Reads a jute vector of ACL records from the front of `in`. The caller checks in.ok().
[[nodiscard]] Acl take_acl(JuteReader& in);
/// Decodes a jute vector of ACL records. Returns nothing if it is malformed.
[[nodiscard]] std::optional<Acl> decode_acl(ByteView bytes);
[[nodiscard]] std::string encode_acl(const Acl& list);

/// Returns the form of `list` that is stored: duplicates are removed, and "auth" is replaced by the caller's
/// identities. An empty result means ErrorCode::invalid_acl.
[[nodiscard]] std::optional<Acl> resolve_acl(const Acl& list, const Caller& caller);
/// The size that `list` would have after resolve_acl(), without removing duplicates. Stops counting once it exceeds
/// `max`. `list` is encoded as by encode_acl().
[[nodiscard]] std::size_t resolved_bytes(ByteView list, const Caller& caller, std::size_t max);
/// True if the encoded ACL `list` has a malformed Kerberos principal or certificate subject. This check is not part of
/// resolve_acl(), which must keep accepting such names in existing log entries.
[[nodiscard]] bool has_malformed_name(ByteView list);

/// Returns the ACL without password hashes, for a caller that lacks the `admin` permission.
[[nodiscard]] Acl hide_passwords(Acl list);

}  // namespace quorate::zookeeper::tree
