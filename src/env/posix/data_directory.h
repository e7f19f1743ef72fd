#pragma once
// A node's data directory: locks it, checks its owner, and counts the node's starts.
//
// Invariants:
// 1. One process at a time uses it: an exclusive lock is held as long as the object exists. The kernel releases it when
//    the process dies.
// 2. A directory belongs to one member of one cluster, with one protocol and its quorum sizes. Once the member has
//    participated in the cluster, only change_cluster() changes this.
// 3. Every start gets an incarnation greater than all earlier ones, durable before it is used.
// 4. Only the owner can read the content: files have mode 0600 and subdirectories 0700, even if the directory itself is
//    a volume that is accessible to other users.
// Owned by `server`. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/version.h"
#include "consensus/quorum/phase_sizes.h"
#include "consensus/quorum/weights.h"
#include "env/posix/files.h"

namespace quorate::posix {

inline constexpr std::uint32_t kDataDirectoryVersion = 4;

/// The member that the directory belongs to.
struct DataIdentity {
  ClusterId cluster;  ///< the cluster id computed from the flags; see effective_cluster()
  NodeId member;
  std::string protocol;  ///< "raft", ...: lower-case letters and digits
  /// Identifies the backup that the cluster was restored from; 0: it was not restored. For an existing directory,
  /// open() ignores this field and uses the stored value.
  std::uint64_t restored = 0;
  quorum::PhaseSizes quorum_sizes{};  ///< the cluster's quorum sizes, which never change
  friend bool operator==(const DataIdentity&, const DataIdentity&) = default;

  /// The cluster id that is reported to clients and checked by peer links. It differs from `cluster` if the cluster was
  /// restored from a backup.
  [[nodiscard]] ClusterId effective_cluster() const;
};

/// The members at the time the directory was created. A node knows no other members until it has read its log.
struct DataOrigin {
  enum class Kind : std::uint8_t {
    bootstrapped,  ///< the cluster was bootstrapped with these members
    joined,        ///< the node joined an existing cluster
  };
  struct Member {
    NodeId node;
    std::string urls;   ///< the member's URLs, separated by commas, without spaces
    bool votes = true;  ///< can be false only if the kind is `bootstrapped`
    friend bool operator==(const Member&, const Member&) = default;
  };
  Kind kind = Kind::bootstrapped;
  std::vector<Member> members;
  /// The weights of the initial voters of the ZooKeeper service. Empty: majority quorums.
  std::vector<quorum::VoterWeight> weights{};
};

/// The content of an identity file.
struct StoredIdentity {
  DataIdentity who;
  DataOrigin origin;
  std::uint64_t data_dir_id = 0;  ///< see DataDirectory::data_dir_id()
  Version required_version = 0;   ///< see DataDirectory::require_version(); 0: none is recorded
  Incarnation incarnation{};      ///< of the last start
};

/// etcd's tooling removes this folder to reset a member. Quorate keeps its data elsewhere, and uses the folder only as
/// a marker, to detect such a reset.
inline constexpr std::string_view kMarkerFolder = "member";

/// True if a server keeps its data under this name in the data directory.
[[nodiscard]] bool is_node_data_name(std::string_view name);

/// How the directory is shared with other programs.
struct DataSharing {
  /// A new data directory may already contain other programs' files, unless is_node_data_name() matches their names.
  bool allows_foreign_files = false;
  bool has_marker = false;  ///< open() creates kMarkerFolder and records it in the identity file
};

class DataDirectory {
 public:
  /// Reads the identity; returns nullopt if the directory is new. Takes no lock and changes nothing. Errors as for
  /// open(), but it also reads a directory that needs a migration.
  [[nodiscard]] static Result<std::optional<StoredIdentity>> look(const std::string& path);

  /// Fails as open() does if the directory has data, but no identity. Changes nothing.
  [[nodiscard]] static Status check_has_identity(const std::string& path, DataSharing sharing);

  /// True if the last start recorded kMarkerFolder in the identity file, and the folder has since been removed. Always
  /// false if the last start was by an older version.
  [[nodiscard]] static bool has_lost_marker(const std::string& path);

  /// Returns the id of the process that uses the directory, as text; empty if there is none. It locks the directory for
  /// a moment, so a concurrent open() may report that the directory is in use.
  [[nodiscard]] static Result<std::string> process_using(const std::string& path);

  /// Creates the directory if it is missing (its parent must exist), locks it, and checks or writes its identity. Each
  /// error names the path and what to do:
  /// - busy: another process uses the directory; the text has its pid.
  /// - invalid: it is a data directory of etcd, or needs a migration (src/migration).
  /// - foreign: it belongs to another member, cluster or protocol, or has other quorum sizes.
  /// - newer_format: a later version wrote it; the text names both versions.
  /// - corrupt: its identity is damaged, or missing although there is data.
  /// - io, no_space: it cannot be written.
  /// If the directory belongs to another member, `is_unused` is called with the lock held. It returns true if that
  /// member has never participated in a cluster. This member then takes over the directory, and keeps its data
  /// directory id and incarnation. `free_space` is called with the lock held, before anything is written.
  [[nodiscard]] static Result<DataDirectory> open(
      const std::string& path, const DataIdentity& identity, const DataOrigin& origin,
      const std::function<bool()>& is_unused = [] { return false; }, DataSharing sharing = {},
      const std::function<void()>& free_space = [] {});

  /// The frame of a migration: locks an existing directory, and calls `convert`. If that succeeds, it rewrites the
  /// identity in the current format, with kOldestVersion as the required version. This does not count as a start.
  /// `origin` is stored if the identity has none.
  [[nodiscard]] static Status upgrade(const std::string& path, const std::function<Status()>& convert,
                                      const DataOrigin& origin = {});

  /// Durably changes the cluster id that cluster() returns. The former peers reject this member from then on.
  [[nodiscard]] Status change_cluster(ClusterId cluster);
  /// Durably makes programs that do not know `version` refuse the directory, before they open any other file. Does
  /// nothing if they refuse it already. open() requires kOldestVersion.
  [[nodiscard]] Status require_version(Version version);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const DataIdentity& identity() const { return identity_; }
  /// The cluster id that this member requires of its peers. After a restore it also depends on the backup, so that a
  /// restored member accepts only peers that were restored from the same backup.
  [[nodiscard]] ClusterId cluster() const { return identity_.effective_cluster(); }
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }
  /// A random number, never 0, generated when the directory was created. It distinguishes two directories of the same
  /// member.
  [[nodiscard]] std::uint64_t data_dir_id() const { return data_dir_id_; }
  /// The origin that was passed to the first open().
  [[nodiscard]] const DataOrigin& origin() const { return origin_; }
  /// The directory's permission bits if other users have access, as with most container volumes; else 0.
  [[nodiscard]] std::uint32_t open_to_others() const { return open_to_others_; }
  /// The directory was new: this is the member's first start.
  [[nodiscard]] bool is_new() const { return is_new_; }

 private:
  DataDirectory() = default;
  [[nodiscard]] Status make_or_check();
  [[nodiscard]] Status lock();
  [[nodiscard]] Status check_identity(const DataIdentity& wanted, const DataOrigin& origin,
                                      const std::function<bool()>& is_unused);
  [[nodiscard]] Status make_marker();
  [[nodiscard]] Status write_identity();

  std::string path_;
  DataSharing sharing_;
  Descriptor directory_;
  Descriptor lock_;
  DataIdentity identity_;
  DataOrigin origin_;
  Incarnation incarnation_;
  std::uint64_t data_dir_id_ = 0;
  Version required_version_ = kOldestVersion;
  std::string later_lines_;  ///< the lines that a later version has added to the identity file
  std::uint32_t open_to_others_ = 0;
  bool is_new_ = false;
};

/// Durably creates the missing directories above `path`, for their owner only, as etcd does.
[[nodiscard]] Status make_parent_directories(const std::string& path);

}  // namespace quorate::posix
