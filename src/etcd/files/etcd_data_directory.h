#pragma once
// The data directory of a stopped etcd member: its database, and the requests in its WAL that are not applied to the
// database yet.
//
// Reading never changes the directory. The calls block. Used by `quorate import etcd` and by member_folder_import.h.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "env/posix/files.h"
#include "server/members/identity.h"

namespace quorate::etcd {

struct EtcdDirectory {
  std::string path;                        ///< the directory's path, as given by the user
  std::string database;                    ///< path of member/snap/db
  ClusterId cluster;                       ///< etcd's cluster id
  NodeId member;                           ///< etcd's id of the directory's member
  std::set<std::uint64_t> voters;          ///< their ids at the end of the log; empty if they are unknown
  std::vector<Buffer> commands_to_replay;  ///< commands to apply on top of the database, in order
  std::uint64_t last_index = 0;            ///< the index of the last entry in etcd's log
  std::uint64_t last_term = 0;             ///< the term of that entry
  bool is_corrupt = false;                 ///< the CORRUPT alarm is active
  bool has_v2_keys = false;                ///< clients have written keys of the v2 API, which no import keeps
};

/// Takes a shared lock, for which a starting etcd waits. Fails with `invalid` if etcd is running on the database.
[[nodiscard]] Result<posix::Descriptor> lock_etcd_database(const std::string& database);

/// Reads the data directory at `path`. If `wal_dir` is empty, the WAL is expected in member/wal. Fails with `invalid`
/// if etcd is still running on the directory, or if it is not an etcd data directory.
[[nodiscard]] Result<EtcdDirectory> read_etcd_directory(const std::string& path, const std::string& wal_dir);

/// Returns the directory with the most up-to-date log. Only that directory is sure to contain every acknowledged write,
/// because etcd acknowledges a write once it is in the logs of a majority.
[[nodiscard]] const EtcdDirectory& most_up_to_date(const std::vector<EtcdDirectory>& directories);

/// Fails with `foreign` if the directories belong to several clusters.
[[nodiscard]] Status check_same_cluster(const std::vector<EtcdDirectory>& directories);

/// Fails with `invalid` unless the directories are those of a majority of the voters. Otherwise even the most
/// up-to-date one may lack acknowledged writes.
[[nodiscard]] Status check_majority(const std::vector<EtcdDirectory>& directories);

/// The identity and membership of a stopped etcd member.
struct EtcdMembership {
  ClusterId cluster;
  NodeId self;
  bool is_alone = false;  ///< the cluster is known to have no other voter or learner
  bool began_with_restore = false;
};

/// Reads the membership from the whole WAL in `wal_dir`. `member` is the folder that contains snap/db.
[[nodiscard]] Result<EtcdMembership> read_etcd_membership(const std::string& member, const std::string& wal_dir);

/// The result of `etcdutl snapshot restore`.
struct EtcdRestore {
  std::string database;
  server::ClusterIdentity identity;  ///< taken from the flags of the restore command; member names are unknown
  std::uint32_t content_hash = 0;    ///< covers keys, leases and users; independent of etcdutl's version
};

/// Reads the output of a restore. `member` is the folder that contains snap/db. Fails with `foreign` if etcd has run on
/// the folder since the restore, and with `not_found` if there is no WAL in `wal_dir`.
[[nodiscard]] Result<EtcdRestore> read_etcd_restore(const std::string& member, const std::string& wal_dir);

}  // namespace quorate::etcd
