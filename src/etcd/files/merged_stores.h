#pragma once
// Makes one key-value store of the several that release 0.2 ran with `--groups`.
//
// Invariants:
//   1. Every key, lease, user and role of each store is in the result. Keys keep their revisions and versions.
//   2. The revision is raised and all history is compacted, as after a restore.
//   3. If a name is taken, the store that was added first keeps it. Equal input gives equal records.
// A value type. The rules for operators: docs/operating/upgrades.md#multiple-stores.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "env/record_store.h"
#include "etcd/auth/auth_state.h"
#include "etcd/auth/messages.h"
#include "group/state_machine/record_sink.h"

namespace quorate::etcd {

/// Encodes the records of one store, for MergedStores::add() on this or another member.
[[nodiscard]] Result<std::string> encode_store(env::RecordCursor& records);

class MergedStores {
 public:
  /// The facts about the result that an operator must know.
  struct Changes {
    std::uint64_t renamed_keys = 0;
    std::uint64_t renumbered_leases = 0;
    std::vector<std::string> users_without_roles{};
  };

  /// Adds the result of encode_store(). Fails with ErrorCode::corrupt if it is malformed.
  [[nodiscard]] Status add(GroupId number, ByteView encoded);
  /// Writes the records of the first group of a restored member.
  [[nodiscard]] Status write(group::RecordSink& sink) const;

  [[nodiscard]] const Changes& changes() const { return changes_; }

 private:
  struct Pair {
    std::string value;
    std::int64_t create_revision = 0;
    std::int64_t mod_revision = 0;
    std::int64_t version = 0;
    std::int64_t lease = 0;
  };
  struct Accounts {
    auth::AuthStatus status;
    std::map<std::string, auth::User> users;
    std::map<std::string, auth::Role> roles;
  };
  struct Content {
    std::int64_t revision = 1;
    std::map<std::string, Pair> pairs;
    std::map<std::int64_t, std::int64_t> lease_ttls;
    Accounts accounts;

    [[nodiscard]] bool add_record(ByteView key, ByteView value);
  };

  void add_accounts(const std::string& suffix, Accounts added);

  Content merged_;
  Changes changes_;
};

}  // namespace quorate::etcd
