#include "data/import_command.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "data/member_flags.h"
#include "etcd/files/etcd_data_directory.h"
#include "etcd/files/restore.h"
#include "follow/directory.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/members/identity.h"
#include "zookeeper/config/config.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/files/import.h"
#include "zookeeper/files/zookeeper_data_directory.h"

namespace quorate {
namespace {

struct ImportOptions {
  std::vector<std::string> directories;
  std::vector<std::string> etcd_wal_dirs;  ///< none, or one for each directory; --wal-dir is the new member's
  std::string zookeeper_log_dir;           ///< dataLogDir
  std::vector<std::string> accepted;
  server::ServerOptions server;  ///< parsed from zoo.cfg; only its member options are used
  zookeeper::ZookeeperSettings zookeeper;

  [[nodiscard]] bool accepts(std::string_view loss) const { return std::ranges::count(accepted, loss) > 0; }
};

int refuse_import(const Error& error, int code) { return print_error("quorate import", error.text, code); }

int refuse_minority(const Error& reason) {
  return refuse_import(
      {reason.code,
       reason.text + ". List copies of all members' directories. If there are no others, add --accept lost-writes"},
      1);
}

int import_seed(const ImportOptions& options, etcd::RestoreOptions seed) {
  seed.member = options.server.member;
  const Result<etcd::RestoredMember> member = etcd::restore_snapshot(seed);
  if (!member) {
    return refuse_import(member.error(), 1);
  }
  print_format(stdout,
               "imported revision %lld into '%s', member %s (%s) of a standby of cluster %s\n"
               "Start it with --listen-standby-urls.\n",
               static_cast<long long>(member->revision), seed.member.data_dir.c_str(), seed.member.name.c_str(),
               hex(member->member.value()).c_str(), hex(member->cluster.value()).c_str());
  return 0;
}

/// Reads all directories, and prints where each log ends.
Result<std::vector<etcd::EtcdDirectory>> read_etcd_directories(const ImportOptions& options) {
  std::vector<etcd::EtcdDirectory> directories;
  for (std::size_t i = 0; i < options.directories.size(); ++i) {
    const std::string wal_dir = options.etcd_wal_dirs.empty() ? "" : options.etcd_wal_dirs[i];
    Result<etcd::EtcdDirectory> directory = etcd::read_etcd_directory(options.directories[i], wal_dir);
    QUORATE_TRY(directory);
    print_format(stdout, "%s: the last log entry has index %llu and term %llu\n", directory->path.c_str(),
                 static_cast<unsigned long long>(directory->last_index),
                 static_cast<unsigned long long>(directory->last_term));
    directories.push_back(std::move(*directory));
  }
  QUORATE_TRY(etcd::check_same_cluster(directories));
  return directories;
}

int import_etcd(ImportOptions& options) {
  if (!options.etcd_wal_dirs.empty() && options.etcd_wal_dirs.size() != options.directories.size()) {
    return refuse_import({ErrorCode::invalid, "give one --etcd-wal-dir for each data directory, in the same order"}, 2);
  }
  if (const Status completed = complete_member(options.server.member); !completed) {
    return refuse_import(completed.error(), 2);
  }
  if (const auto seed = follow::read_seed(options.directories.front()); !seed || *seed) {
    return seed ? import_seed(options, **seed) : refuse_import(seed.error(), 1);
  }
  const Result<std::vector<etcd::EtcdDirectory>> directories = read_etcd_directories(options);
  if (!directories) {
    return refuse_import(directories.error(), 1);
  }
  if (const Status majority = check_majority(*directories); !majority && !options.accepts("lost-writes")) {
    return refuse_minority(majority.error());
  }
  const etcd::EtcdDirectory& source = most_up_to_date(*directories);
  if (source.has_v2_keys && !options.accepts("v2-data")) {
    return refuse_import({ErrorCode::invalid,
                          "clients have written keys of the v2 API, which Quorate neither imports nor serves. To drop "
                          "them, add --accept v2-data"},
                         1);
  }
  const Result<etcd::RestoredMember> member = etcd::restore_snapshot({.file = source.database,
                                                                      .needs_checksum = false,
                                                                      .bump_revision = 0,
                                                                      .commands_to_replay = source.commands_to_replay,
                                                                      .member = options.server.member});
  if (!member) {
    return refuse_import(member.error(), 1);
  }
  print_format(stdout, "%s: imported revision %lld and %zu later requests into '%s', member %s (%s) of cluster %s\n",
               source.path.c_str(), static_cast<long long>(member->revision), source.commands_to_replay.size(),
               options.server.member.data_dir.c_str(), options.server.member.name.c_str(),
               hex(member->member.value()).c_str(), hex(member->cluster.value()).c_str());
  std::puts(
      "etcd's files are unchanged, and will lack Quorate's writes. To go back to etcd with those, see "
      "docs/etcd/moving-from-etcd.md#migrating-back-to-etcd");
  if (const std::size_t members = options.server.member.initial_cluster.size(); members > 1) {
    print_format(stdout, "Import the same directories on each of the %zu members, with the same --initial-cluster.\n",
                 members);
  }
  return 0;
}

/// Prints the statistics that an operator compares with ZooKeeper's. Zxids and digests are hexadecimal, as in
/// ZooKeeper.
void print_tree(const zookeeper::ZookeeperDirectory& source) {
  const zookeeper::files::ServerState& state = *source.state;
  print_format(stdout, "%s: %zu nodes, %llu of them ephemeral, and %zu sessions, up to zxid 0x%llx; digest 0x%llx\n",
               source.path.c_str(), state.tree.nodes().size(), static_cast<unsigned long long>(state.tree.ephemerals()),
               state.sessions.size(), static_cast<unsigned long long>(state.zxid),
               static_cast<unsigned long long>(source.digest));
  if (!source.has_log) {
    print_format(stdout, "%s: using only the snapshot '%s': there is no log with later writes\n", source.path.c_str(),
                 source.snapshot.c_str());
  }
  if (source.is_fenced) {
    print_error(
        "quorate import",
        source.path + ": Quorate has taken this directory over before: ZooKeeper's files lack all writes since then");
  }
  if (source.logged_digest && *source.logged_digest != source.digest) {
    print_error("quorate import",
                source.path + ": ZooKeeper logged a different digest for this tree: verify the data before you use it");
  }
}

int import_zookeeper(ImportOptions& options) {
  server::MemberOptions& member = options.server.member;
  const zookeeper::ImportTarget target{member, options.zookeeper.consensus, etcd::write_empty_store};
  if (const auto protocol = zookeeper::choose_zookeeper_protocol(target.consensus, {}); !protocol) {
    return refuse_import(protocol.error(), 2);
  }
  if (options.directories.empty() && !options.zookeeper.data_dir.empty()) {
    options.directories = {options.zookeeper.data_dir};
    options.zookeeper_log_dir =
        options.zookeeper_log_dir.empty() ? options.zookeeper.log_dir : options.zookeeper_log_dir;
  }
  if (options.directories.empty()) {
    return refuse_import({ErrorCode::invalid, "specify ZooKeeper's dataDir, or its zoo.cfg with --zookeeper-config"},
                         2);
  }
  if (!options.zookeeper_log_dir.empty() && options.directories.size() > 1) {
    return refuse_import({ErrorCode::invalid, "--zookeeper-log-dir can be used with only one data directory"}, 2);
  }
  if (const Status completed = complete_member(member); !completed) {
    return refuse_import(completed.error(), 2);
  }
  std::vector<zookeeper::ZookeeperDirectory> directories;
  for (const std::string& path : options.directories) {
    Result<zookeeper::ZookeeperDirectory> directory =
        zookeeper::read_zookeeper_directory(path, options.zookeeper_log_dir);
    if (!directory) {
      return refuse_import(directory.error(), 1);
    }
    print_tree(*directory);
    directories.push_back(std::move(*directory));
  }
  const zookeeper::ZookeeperDirectory& source = most_up_to_date(directories);
  if (const Status same = check_equally_new(source, directories); !same) {
    return refuse_import(same.error(), 1);
  }
  if (const Status majority = check_majority(directories); !majority && !options.accepts("lost-writes")) {
    return refuse_minority(majority.error());
  }
  if (const Status made = zookeeper::make_zookeeper_directories(options.zookeeper); !made) {
    return refuse_import(made.error(), 1);
  }
  const Result<zookeeper::ImportedMember> imported = zookeeper::import_zookeeper(target, *source.state);
  if (!imported) {
    return refuse_import(imported.error(), 1);
  }
  print_format(stdout, "%s: imported into '%s', member %s (%s) of cluster %s\n", source.path.c_str(),
               member.data_dir.c_str(), member.name.c_str(), hex(imported->member.value()).c_str(),
               hex(imported->cluster.value()).c_str());
  fence_zookeeper_and_report(options.zookeeper, member);
  if (const std::size_t members = member.initial_cluster.size(); members > 1) {
    print_format(
        stdout,
        "All %zu members must import the same zxid and digest. To ensure this, list the directories of all servers.\n",
        members);
  }
  return 0;
}

void add_zookeeper(CLI::App& app, ImportOptions& options) {
  CLI::App& zookeeper = *app.add_subcommand("zookeeper",
                                            "create a member's data directory from a stopped ZooKeeper server, "
                                            "importing znodes with their ACLs and counters, and sessions with "
                                            "their ephemeral znodes");
  zookeeper.add_option("DIR", options.directories,
                       "ZooKeeper's dataDir (default: from --zookeeper-config), or a directory containing a copy of a "
                       "snapshot. For an ensemble, give that of each server, or of a majority of the voters. The one "
                       "with the latest transaction is used, since only that "
                       "one is guaranteed to contain every acknowledged write");
  zookeeper.add_option("--accept", options.accepted, "import although the directories are not those of a majority")
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"lost-writes"}));
  zookeeper.add_option("--zookeeper-log-dir", options.zookeeper_log_dir, "ZooKeeper's dataLogDir, if it was set");
  add_zookeeper_flags(zookeeper, options.server, options.zookeeper);
  add_member_flags(zookeeper, options.server.member);
}

}  // namespace

int import_command(std::span<const std::string> args) {
  ImportOptions options;
  CLI::App app("import the data of a stopped system; for a running one, see `quorate migrate`", "quorate import");
  app.require_subcommand(1);
  CLI::App& etcd = *app.add_subcommand("etcd",
                                       "create a member's data directory from a stopped etcd or from a seed, importing "
                                       "keys with their history, leases, users and roles");
  etcd.add_option("DIR", options.directories,
                  "the seed of `quorate migrate etcd`, or the --data-dir of each etcd member, or of a majority. The "
                  "one with the most up-to-date log is used, since only that one is guaranteed to contain every "
                  "acknowledged write")
      ->required();
  etcd.add_option("--accept", options.accepted,
                  "import despite these losses: lost-writes (the directories are not those of a majority), v2-data "
                  "(keys of the v2 API are dropped)")
      ->type_name("NAMES")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"lost-writes", "v2-data"}).description(""));
  etcd.add_option("--etcd-wal-dir", options.etcd_wal_dirs,
                  "etcd's --wal-dir, if it was set; repeat the flag for each DIR, in the same order")
      ->allow_extra_args(false);
  add_member_flags(etcd, options.server.member);
  add_zookeeper(app, options);
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  return etcd.parsed() ? import_etcd(options) : import_zookeeper(options);
}

}  // namespace quorate
