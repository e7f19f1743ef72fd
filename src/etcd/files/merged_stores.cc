#include "etcd/files/merged_stores.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"
#include "etcd/files/backup/offline_store.h"
#include "etcd/files/restore.h"
#include "etcd/store/records/record.h"
#include "group/restored_log.h"

namespace quorate::etcd {
namespace {

/// `name`, with `prefix` and `suffix` around it as often as needed to make it new in `taken`.
template <typename Map>
std::string unused_name(const Map& taken, std::string name, const std::string& prefix, const std::string& suffix) {
  while (taken.contains(name)) {
    name = prefix + name + suffix;
  }
  return name;
}

}  // namespace

Result<std::string> encode_store(env::RecordCursor& records) {
  codec::Writer encoded;
  for (; records.valid(); records.next()) {
    encoded.sized_bytes(records.key());
    encoded.sized_bytes(records.value());
  }
  QUORATE_TRY(records.status());
  return encoded.take();
}

/// Records come in key order, so the last revision of a key decides. Returns false if the record is malformed.
bool MergedStores::Content::add_record(ByteView key, ByteView value) {
  if (key.size() <= store::kSpaceBytes) {
    return false;
  }
  const ByteView name = key.substr(store::kSpaceBytes + 1);
  switch (static_cast<store::RecordKind>(key[store::kSpaceBytes])) {
    case store::RecordKind::meta: {
      const Result<store::Meta> meta = store::decode_meta(value);
      revision = meta.value_or(store::Meta()).revision;
      return meta.has_value();
    }
    case store::RecordKind::lease: {
      std::uint64_t id = 0;
      for (const char byte : name) {
        id = id << 8U | static_cast<unsigned char>(byte);
      }
      const Result<std::int64_t> ttl = store::decode_lease(value);
      lease_ttls[static_cast<std::int64_t>(id)] = ttl.value_or(0);
      return ttl.has_value();
    }
    case store::RecordKind::auth: {
      const std::optional<auth::AuthStatus> status = auth::read_status(value);
      accounts.status = status.value_or(auth::AuthStatus());
      return status.has_value();
    }
    case store::RecordKind::user: {
      const std::optional<auth::User> user = auth::read_user(value);
      return user && accounts.users.emplace(name, *user).second;
    }
    case store::RecordKind::role: {
      const std::optional<auth::Role> role = auth::read_role(value);
      return role && accounts.roles.emplace(name, *role).second;
    }
    case store::RecordKind::revision: {
      const Result<store::RecordView> record = store::read_record(value);
      if (record && record->tombstone) {
        pairs.erase(std::string(record->kv.key));
      } else if (record) {
        const wire::KeyValue& kv = record->kv;
        pairs[std::string(kv.key)] = {std::string(kv.value), kv.create_revision, kv.mod_revision, kv.version, kv.lease};
      }
      return record.has_value();
    }
    default: return true;  // the members and their alarms, which a restore drops too
  }
}

Status MergedStores::add(GroupId number, ByteView encoded) {
  const std::string number_text = std::to_string(number.value());
  Content added;
  for (codec::Reader records(encoded); !records.at_end();) {
    const ByteView key = records.sized_bytes();
    const ByteView value = records.sized_bytes();
    if (!records.ok() || !added.add_record(key, value)) {
      return fail(ErrorCode::corrupt, "a record of store " + number_text + " is malformed");
    }
  }
  merged_.revision = std::max(merged_.revision, added.revision);

  std::map<std::int64_t, std::int64_t> new_lease_ids;
  std::int64_t unused_id = 1;
  for (const auto& [id, ttl] : added.lease_ttls) {
    while (merged_.lease_ttls.contains(unused_id) || added.lease_ttls.contains(unused_id)) {
      ++unused_id;
    }
    const bool is_taken = merged_.lease_ttls.contains(id);
    changes_.renumbered_leases += is_taken ? 1 : 0;
    new_lease_ids[id] = is_taken ? unused_id : id;
    merged_.lease_ttls[new_lease_ids[id]] = ttl;
  }
  for (auto& [key, pair] : added.pairs) {
    changes_.renamed_keys += merged_.pairs.contains(key) ? 1 : 0;
    pair.lease = pair.lease == 0 ? 0 : new_lease_ids[pair.lease];
    merged_.pairs[unused_name(merged_.pairs, key, "/quorate-group/" + number_text + "/", "")] = std::move(pair);
  }
  add_accounts("@" + number_text, std::move(added.accounts));
  return {};
}

/// The accounts of the first store with authentication enabled stay as they are. The users of the other stores lose
/// their roles, whose key ranges would now cover the keys of all stores.
void MergedStores::add_accounts(const std::string& suffix, Accounts added) {
  Accounts& kept = merged_.accounts;
  const bool replaces_kept = !kept.status.is_enabled && (added.status.is_enabled || kept.users.empty());
  if (replaces_kept) {
    std::swap(kept, added);
  }
  kept.status.revision = std::max(kept.status.revision, added.status.revision);
  const std::string own_suffix = replaces_kept ? "@earlier" : suffix;
  for (auto& [name, role] : added.roles) {
    kept.roles[unused_name(kept.roles, name, "", own_suffix)] = std::move(role);
  }
  for (auto& [name, user] : added.users) {
    user.roles.clear();
    changes_.users_without_roles.push_back(unused_name(kept.users, name, "", own_suffix));
    kept.users[changes_.users_without_roles.back()] = std::move(user);
  }
}

Status MergedStores::write(group::RecordSink& sink) const {
  using Kind = auth::ChangedRecord::Kind;
  const store::RecordKeys keys({kRestoredGroup, group::kFirstGeneration});
  std::map<std::int64_t, std::uint32_t> changes_at;  // several stores have used the same revision
  for (const auto& [key, pair] : merged_.pairs) {
    const store::RevisionKey at = keys.revision({pair.mod_revision, changes_at[pair.mod_revision]++});
    const wire::KeyValue kv{key, pair.create_revision, pair.mod_revision, pair.version, pair.value, pair.lease};
    const Buffer record = store::NewRecord::make(at, kv, false).buffer();
    QUORATE_TRY(sink.put(Buffer::copy_of({at.data(), at.size()}), Buffer::copy_of(record.view().substr(at.size()))));
  }
  for (const auto& [id, ttl] : merged_.lease_ttls) {
    QUORATE_TRY(sink.put(keys.lease(id), store::encode_lease(ttl)));
  }
  for (const auto& [name, user] : merged_.accounts.users) {
    QUORATE_TRY(sink.put(keys.auth(Kind::user, name), auth::encode_user(name, user)));
  }
  for (const auto& [name, role] : merged_.accounts.roles) {
    QUORATE_TRY(sink.put(keys.auth(Kind::role, name), auth::encode_role(name, role)));
  }
  QUORATE_TRY(sink.put(keys.auth(Kind::status, {}), auth::encode_status(merged_.accounts.status)));
  const std::int64_t revision = merged_.revision + backup::kRevisionBump;
  return sink.put(keys.meta(), store::encode_meta({group::kRestoredEntry.index, revision, revision}));
}

}  // namespace quorate::etcd
