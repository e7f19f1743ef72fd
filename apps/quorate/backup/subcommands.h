#pragma once
// The commands of `quorate backup`, and `quorate restore`. Each prints its result on stdout and its progress on stderr.

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "backup/restore/past_state.h"
#include "backup/retention.h"
#include "backup/target.h"
#include "backup/undo.h"
#include "net/client/security.h"
#include "server/command_line/output.h"
#include "server/config/options.h"
#include "zookeeper/config/settings.h"

namespace quorate::backup_cli {

using backup::Target;

struct Options {
  std::string repository;
  std::string key_file;
  std::vector<std::string> services;  ///< empty: all
  std::string timeline;
  std::string format = "simple";
  Target target;  ///< for diff, history and undo: --since

  // The running cluster.
  std::string endpoints;
  client::Security security;
  std::string zookeeper_login;
  int wait_s = 60;

  // create, run and prune
  std::optional<std::size_t> keep;
  std::chrono::milliseconds keep_for{};
  std::chrono::milliseconds max_age{};
  std::chrono::milliseconds interval = std::chrono::seconds(1);
  std::chrono::milliseconds snapshot_interval = std::chrono::hours(1);
  std::optional<std::uint64_t> disk_reserve_bytes;
  bool is_full = false;
  bool lacks_quorum = false;
  bool accepts_lost_writes = false;
  std::vector<std::string> data_dirs;  ///< of stopped members
  bool is_dry_run = false;

  // diff, history and undo
  std::optional<Target> until;
  std::string prefix;  ///< also `restore --range-prefix`
  std::string path;
  bool is_one_key = false;  ///< `prefix` or `path` is the whole key
  std::vector<std::string> zookeeper_servers;
  backup::UndoRules undo;

  // restore
  server::ServerOptions server;
  zookeeper::ZookeeperSettings zookeeper;
  std::optional<int> bumps;  ///< see group::OfflineState::begin_timeline(); none: as many as needed

  [[nodiscard]] backup::Selection selection() const {
    const auto warn = [](const std::string& warning) { print_format(stderr, "warning: %s\n", warning.c_str()); };
    return {.repository = repository, .services = services, .timeline = timeline, .target = target, .warn = warn};
  }
  [[nodiscard]] std::optional<backup::Retention> retention() const {
    if (!keep && keep_for.count() == 0) {
      return std::nullopt;
    }
    return backup::Retention{.count = keep.value_or(1), .period_ms = keep_for.count(), .timeline = timeline};
  }
};

[[nodiscard]] inline std::int64_t now_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

// create.cc
[[nodiscard]] Status create_backup(backup::ObjectStore& store, const Options& options);
[[nodiscard]] Status run_archiver(backup::ObjectStore& store, const Options& options);

// create_from_stopped.cc
[[nodiscard]] Status back_up_stopped_members(backup::ObjectStore& store, const Options& options);

// history.cc
[[nodiscard]] Status show_changes(backup::ObjectStore& store, const Options& options);
[[nodiscard]] Status show_history(backup::ObjectStore& store, const Options& options);

// inspect.cc
[[nodiscard]] Status check_repository(backup::ObjectStore& store, const Options& options);
[[nodiscard]] Status list_backups(backup::ObjectStore& store, const Options& options);
[[nodiscard]] Status verify_backups(backup::ObjectStore& store, const Options& options);
[[nodiscard]] Status prune_backups(backup::ObjectStore& store, const Options& options);

// restore.cc
[[nodiscard]] Status restore_member(backup::ObjectStore& store, const Options& options);

// undo.cc
[[nodiscard]] Status undo_changes(backup::ObjectStore& store, const Options& options);

}  // namespace quorate::backup_cli
