#include "backup/snapshot_command.h"

#include <cstdio>
#include <filesystem>
#include <system_error>
#include <vector>

#include <CLI/CLI.hpp>

#include "backup/services.h"
#include "backup/snapshot_source.h"
#include "backup/storage/stopped_state.h"
#include "base/text.h"
#include "cluster/snapshot_save.h"
#include "data/member_flags.h"
#include "etcd/files/backup/file_cursor.h"
#include "etcd/files/restore.h"
#include "etcd/files/snapshot_file.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/members/identity.h"
#include "terminal/interruption.h"

namespace quorate {
namespace {

struct SnapshotOptions {
  std::string file;
  std::vector<std::string> data_dirs;
  bool accepts_lost_writes = false;
  std::vector<std::string> endpoints = {default_endpoint()};
  client::Security security;
  std::string format = "simple";
  bool skip_hash_check = false;
  bool mark_compacted = false;
  etcd::RestoreOptions restore;
};

int failed(const Error& error, int exit_code) { return print_error("quorate snapshot", error.text, exit_code); }

void print_json(const etcd::SnapshotStatus& status) {
  const etcd::backup::ImportStats& stats = status.stats;
  // The first four fields are those that etcdctl prints.
  print_format(
      stdout,
      "{\"hash\":%u,\"revision\":%lld,\"totalKey\":%llu,\"totalSize\":%llu,\"compactRevision\":%lld,\"leases\":%llu}\n",
      stats.hash, static_cast<long long>(stats.revision), static_cast<unsigned long long>(stats.items),
      static_cast<unsigned long long>(status.database_bytes), static_cast<long long>(stats.compact_revision),
      static_cast<unsigned long long>(stats.leases));
}

void print_summary(const std::string& file, const etcd::SnapshotStatus& status, const Status& has_all_writes = {}) {
  const etcd::backup::ImportStats& stats = status.stats;
  print_format(stdout, "%s: %s; all records are readable%s\n", file.c_str(),
               has_all_writes ? "complete" : "may lack acknowledged writes",
               status.has_checksum ? ", and the SHA-256 is correct" : "; it has no SHA-256");
  print_format(stdout, "hash       %08x\n", stats.hash);
  print_format(stdout, "revision   %lld\n", static_cast<long long>(stats.revision));
  if (stats.compact_revision > 0) {
    print_format(stdout, "compacted  %lld\n", static_cast<long long>(stats.compact_revision));
  }
  print_format(stdout, "records    %llu, of which %llu are key revisions\n",
               static_cast<unsigned long long>(stats.items), static_cast<unsigned long long>(stats.revisions));
  print_format(stdout, "leases     %llu\n", static_cast<unsigned long long>(stats.leases));
  print_format(stdout, "size       %llu bytes\n", static_cast<unsigned long long>(status.database_bytes));
  if (stats.auth_enabled) {
    std::puts("authentication is enabled in this snapshot, and remains enabled after a restore");
  }
  if (!has_all_writes) {
    print_line("accepted   " + has_all_writes.error().text);
  }
}

void print_left_out(std::vector<std::string> services) {
  std::erase(services, backup_cli::kEtcd);
  if (!services.empty()) {
    print_line("NOT saved  " + list_of_names(services) +
               ": the file has only etcd's data; see `quorate backup create`");
  }
}

Status save_from_directories(const SnapshotOptions& options) {
  catch_interruptions();  // the scratch directory must be deleted
  const backup_cli::Service store = *backup_cli::find_service(backup_cli::kEtcd);
  backup::StoppedState state(etcd::backup_service(), options.accepts_lost_writes);
  QUORATE_TRY(state.open(options.data_dirs));
  const Result<backup::StoppedState::Rebuilt> rebuilt = state.rebuild(store);
  QUORATE_TRY(rebuilt);
  etcd::backup::FileCursor chunks(state.scan(store), state.scan(store));
  const Result<etcd::SnapshotStatus> status = save_snapshot(options.file, chunks, is_interrupted);
  QUORATE_TRY(status);
  print_summary(options.file, *status, rebuilt->has_all_writes);
  print_left_out(backup_cli::services_in(state.groups()));
  return {};
}

Status save_from_cluster(const SnapshotOptions& options) {
  const Result<backup_cli::SnapshotSource> source =
      backup_cli::choose_snapshot_source(options.endpoints, options.security, options.accepts_lost_writes);
  QUORATE_TRY(source);
  const Result<etcd::SnapshotStatus> status = save_snapshot(options.file, *source->connection);
  QUORATE_TRY(status);
  print_summary(options.file, *status, source->has_all_writes);
  print_left_out(source->services);
  return {};
}

int save(const SnapshotOptions& options) {
  if (std::error_code error; std::filesystem::is_directory(options.file, error)) {
    return failed({ErrorCode::invalid, "'" + options.file + "' is a directory; specify the file to write"}, 2);
  }
  if (!options.data_dirs.empty()) {
    const Status saved = save_from_directories(options);
    return saved ? 0 : failed(saved.error(), 1);
  }
  for (const std::string& text : options.endpoints) {
    const Result<client::Endpoint> endpoint = client::Endpoint::parse(text, options.security);
    if (!endpoint) {
      return failed(endpoint.error(), 2);
    }
  }
  const Status saved = save_from_cluster(options);
  return saved ? 0 : failed(saved.error(), 1);
}

int show_status(const SnapshotOptions& options) {
  const Result<etcd::SnapshotStatus> status = etcd::read_snapshot_status(options.file, !options.skip_hash_check);
  if (!status) {
    return failed(status.error(), 1);
  }
  options.format == "json" ? print_json(*status) : print_summary(options.file, *status);
  return 0;
}

int restore(SnapshotOptions& options) {
  etcd::RestoreOptions& wanted = options.restore;
  if ((wanted.bump_revision != 0) != options.mark_compacted) {
    return failed({ErrorCode::invalid,
                   "--bump-revision and --mark-compacted must be used together, so that clients watching an old "
                   "revision learn that it is no longer available"},
                  2);
  }
  if (const Status completed = complete_member(wanted.member); !completed) {
    return failed(completed.error(), 2);
  }
  wanted.file = options.file;
  wanted.needs_checksum = !options.skip_hash_check;
  const Result<etcd::RestoredMember> member = restore_snapshot(wanted);
  if (!member) {
    return failed(member.error(), 1);
  }
  print_format(stdout, "%s: restored revision %lld into '%s', member %s (%s) of cluster %s\n", options.file.c_str(),
               static_cast<long long>(member->revision), wanted.member.data_dir.c_str(), wanted.member.name.c_str(),
               hex(member->member.value()).c_str(), hex(member->cluster.value()).c_str());
  if (const std::size_t members = wanted.member.initial_cluster.size(); members > 1) {
    print_format(stdout, "Restore the same file on each of the %zu members, with the same --initial-cluster.\n",
                 members);
  }
  return 0;
}

}  // namespace

int snapshot_command(std::span<const std::string> args) {
  SnapshotOptions options;
  CLI::App app("save, verify and restore backups in etcd's snapshot format", "quorate snapshot");
  app.require_subcommand(1);
  CLI::App& save_app =
      *app.add_subcommand("save", "save etcd's current data from running or stopped members to FILE, and verify it");
  CLI::App& status_app = *app.add_subcommand("status", "verify FILE and print a summary of its contents");
  CLI::App& restore_app =
      *app.add_subcommand("restore", "restore FILE into the data directory of one member of a new cluster");
  for (CLI::App* command : {&save_app, &status_app, &restore_app}) {
    command->add_option("FILE", options.file, "an etcd snapshot file")->required();
  }
  save_app
      .add_option("--endpoints", options.endpoints,
                  "comma-separated client endpoints; the first current member is used")
      ->delimiter(',')
      ->envname("ETCDCTL_ENDPOINTS")
      ->capture_default_str();
  save_app
      .add_option("--data-dir", options.data_dirs,
                  "read stopped members instead, without a login; repeat the flag for a quorum of the voters")
      ->type_name("DIR")
      ->allow_extra_args(false);
  add_accept_lost_writes_flag(save_app, options.accepts_lost_writes);
  add_security_flags(save_app, options.security);
  add_format_flag(status_app, options.format);
  for (CLI::App* command : {&status_app, &restore_app}) {
    command->add_flag("--skip-hash-check", options.skip_hash_check,
                      "accept a FILE without a SHA-256 checksum, such as a copy of etcd's member/snap/db");
  }
  add_member_flags(restore_app, options.restore.member);
  restore_app.get_option("--data-dir")->check(may_be_empty());  // as in etcdutl, which then uses NAME.etcd
  restore_app
      .add_option("--bump-revision", options.restore.bump_revision,
                  "increase the revision by this amount, in case clients have seen revisions newer than the backup")
      ->check(CLI::Range(std::int64_t{1}, std::int64_t{1} << 62));
  restore_app.add_flag("--mark-compacted", options.mark_compacted,
                       "with --bump-revision: mark older revisions as compacted");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  if (save_app.parsed()) {
    return save(options);
  }
  if (status_app.parsed()) {
    return show_status(options);
  }
  return restore(options);
}

}  // namespace quorate
