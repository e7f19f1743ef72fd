#include "backup/command.h"

#include <csignal>
#include <map>

#include <sys/stat.h>

#include "backup/services.h"
#include "backup/storage/old_backup.h"
#include "backup/storage/repository.h"
#include "backup/subcommands.h"
#include "base/text.h"
#include "cluster/zookeeper_login.h"
#include "data/member_flags.h"
#include "dev/status_output.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/config/flag_values.h"
#include "terminal/interruption.h"
#include "zookeeper/tree/path.h"

namespace quorate::backup_cli {
namespace {

using Run = Status (*)(backup::ObjectStore&, const Options&);

constexpr auto kMaxAgeOfArchive = std::chrono::minutes(5);
constexpr const char* kPointHelp =
    ": a time such as 2027-01-04T12:00:00Z, a duration ago such as 10m, or a backup's ID";

std::int64_t parse_time(const std::string& flag, const std::string& text) {
  if (const auto ago = server::parse_duration(text)) {
    return now_ms() - *ago / std::chrono::milliseconds(1);
  }
  const std::optional<std::int64_t> time_ms = server::parse_unix_ms(text);
  if (!time_ms) {
    throw CLI::ValidationError(
        flag + "=" + text +
        ": expected a time with a zone, such as 2027-01-04T12:00:00Z, or a duration ago, such as 10m");
  }
  return *time_ms;
}

CLI::Option* add_point(CLI::App& command, const std::string& flag, auto& target, const std::string& description) {
  const auto set = [flag, &target](const std::string& text) {
    target = backup::is_backup_id(text) ? Target{.backup = text} : Target{.time_ms = parse_time(flag, text)};
  };
  return command.add_option_function<std::string>(flag, set, description + kPointHelp)->type_name("TIME");
}

void add_duration(CLI::App& command, const std::string& flag, std::chrono::milliseconds& duration,
                  const std::string& description) {
  const auto set = [flag, &duration](const std::string& text) {
    duration = std::chrono::duration_cast<std::chrono::milliseconds>(server::parse_duration(text).value_or(Duration()));
    if (duration.count() <= 0) {
      throw CLI::ValidationError(flag + "=" + text + ": expected a duration of at least 1ms, such as 90s, 48h or 7d");
    }
  };
  command.add_option_function<std::string>(flag, set, description)->type_name("DURATION");
}

CLI::App& add_repository(CLI::App& command, Options& options) {
  command.add_option("REPOSITORY", options.repository, "a directory, or s3://BUCKET/PREFIX")
      ->type_name("DIR")
      ->check(may_be_url())
      ->required();
  command.add_option("--encryption-key-file", options.key_file, "the repository is encrypted with this secret")
      ->type_name("FILE")
      ->envname("QUORATE_ENCRYPTION_KEY_FILE");
  add_seconds_flag(command, "--wait", options.wait_s, "give up after this many seconds without progress");
  return command;
}

void add_services(CLI::App& command, Options& options) {
  const std::string names = join(kServices, ",", &Service::name);
  command.add_option("--services", options.services, "only these services (default: all)")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember(copies_of(split(names, ','))));
}

void add_timeline(CLI::App& command, Options& options) {
  command
      .add_option("--timeline", options.timeline, "only the backups of this cluster, as shown by `quorate backup list`")
      ->type_name("ID");
}

void add_cluster(CLI::App& command, Options& options) {
  add_cluster_flags(command, options.endpoints, options.security);
  add_zookeeper_login_flags(command, options.zookeeper_login);
}

void add_retention(CLI::App& command, Options& options) {
  command.add_option("--keep", options.keep, "delete all but this many intact backups of each service")
      ->check(CLI::Range(0, 100'000));
  add_duration(command, "--keep-for", options.keep_for, "delete only backups that are not needed to go back this far");
}

void add_writers(CLI::App& app, Options& options) {
  CLI::App& create = *app.add_subcommand("create", "back up all services of a running cluster");
  CLI::App& run = *app.add_subcommand("run", "back up continuously, so that any moment can be restored");
  for (CLI::App* command : {&create, &run}) {
    add_services(add_repository(*command, options), options);
    add_retention(*command, options);
    add_duration(*command, "--max-age", options.max_age,
                 "the cluster warns when its last restorable point is older (default for run: 5m)");
    command
        ->add_option("--disk-reserve-bytes", options.disk_reserve_bytes,
                     "free space to leave on the disk of a directory (default: 1.5 times the reserve of a member "
                     "whose disk has the same size, otherwise 0)")
        ->transform(byte_size());
    command->add_flag("--full", options.is_full, "store all transactional keys, not only the changed ones");
    add_cluster(*command, options);
  }
  create.add_flag("--without-quorum", options.lacks_quorum,
                  "save etcd's keys and the tree from the best survivor; recent writes may be missing");
  add_accept_lost_writes_flag(create, options.accepts_lost_writes);
  create
      .add_option("--data-dir", options.data_dirs,
                  "save etcd's keys and the tree from stopped members instead, without a login; repeat the flag for a "
                  "quorum of the voters")
      ->type_name("DIR")
      ->allow_extra_args(false)
      ->excludes("--keep")
      ->excludes("--keep-for");
  add_duration(run, "--interval", options.interval, "time between uploads of the log (default: 1s)");
  add_duration(run, "--snapshot-interval", options.snapshot_interval, "time between new backups (default: 1h)");
  add_repository(*app.add_subcommand("check", "test that backups can be written to a repository"), options);
}

void add_history_flags(CLI::App& history, Options& options) {
  const auto add_one_key = [&](const std::string& name, std::string& key, const std::string& description) {
    const auto set = [&options, &key](const std::string& text) {
      key = text;
      options.is_one_key = true;
    };
    return history.add_option_function<std::string>(name, set, description)
        ->excludes("--prefix")
        ->excludes("--all-keys")
        ->excludes("--path");
  };
  CLI::Option* const key = add_one_key("KEY", options.prefix, "one of etcd's keys; \\xNN stands for any byte");
  key->transform([](const std::string& text) {
    const std::optional<std::string> bytes = ranges::parse_key_text(text);
    return bytes ? *bytes : throw CLI::ValidationError("a backslash must begin \\xNN; write \\x5c for one");
  });
  add_one_key("--znode", options.path, "only this znode")->type_name("ZNODE")->excludes(key);
  add_point(history, "--since", options.target, "the beginning (default: the oldest backup)");
  add_point(history, "--until", options.until, "the end (default: the latest)");
  add_format_flag(history, options.format);
}

void add_readers(CLI::App& app, Options& options) {
  CLI::App& list = *app.add_subcommand("list", "show what can be restored, and any gaps");
  CLI::App& verify = *app.add_subcommand("verify", "restore backups into $TMPDIR, and compare their digests");
  CLI::App& prune = *app.add_subcommand("prune", "delete old backups");
  CLI::App& diff = *app.add_subcommand("diff", "list the changes of keys or znodes between two times, and their users");
  CLI::App& history = *app.add_subcommand("history", "show each value of a key or znode, with its time and user");
  CLI::App& undo = *app.add_subcommand("undo", "write earlier keys or znodes back to the running cluster");
  for (CLI::App* command : {&list, &verify, &prune, &diff, &history, &undo}) {
    add_timeline(add_repository(*command, options), options);
  }
  add_format_flag(list, options.format);
  add_services(verify, options);
  verify.add_option("--backup", options.target.backup, "verify only this backup")->type_name("ID");
  add_retention(prune, options);
  prune.add_option("--backup", options.target.backup, "delete this backup")
      ->type_name("ID")
      ->excludes("--keep")
      ->excludes("--keep-for");
  prune.add_flag("--dry-run", options.is_dry_run, "only show what would be deleted");
  for (CLI::App* command : {&diff, &history, &undo}) {
    command->add_option("--prefix", options.prefix, "etcd's keys with this prefix")->type_name("KEY");
    command->add_flag("--all-keys")->description("all of etcd's keys")->excludes("--prefix");
    command->add_option("--path", options.path, "this znode and its descendants")
        ->type_name("ZNODE")
        ->excludes("--prefix")
        ->excludes("--all-keys");
  }
  add_point(diff, "--since", options.target, "the earlier state")->required();
  add_point(diff, "--until", options.until, "the later state (default: the latest)");
  add_format_flag(diff, options.format);
  add_history_flags(history, options);
  add_point(undo, "--since", options.target, "the state to bring back (default: the latest)");
  add_point(undo, "--until", options.until, "undo all changes up to this point, not only deletions")->needs("--since");
  undo.add_flag("--apply", options.undo.applies, "write; without this flag, only show what would be written");
  undo.add_flag("--overwrite", options.undo.overwrites, "also overwrite later changes");
  undo.add_flag("--ephemeral", options.undo.includes_ephemeral,
                "also write keys with leases, and ephemeral znodes, which become persistent");
  undo.add_option("--max-counter-steps", options.undo.max_counter_steps,
                  "advance a znode's sequence counter by at most this much; each step creates and deletes a child")
      ->capture_default_str();
  undo.add_option("--zookeeper", options.zookeeper_servers, "with --path: the cluster's ZooKeeper addresses")
      ->type_name("HOST:PORT,...")
      ->delimiter(',')
      ->allow_extra_args(false);
  undo.get_option("--path")->needs("--zookeeper");
  add_cluster(undo, options);
}

/// Empty if the flags fit together.
std::string_view usage_error(const CLI::App& command, const Options& options) {
  const std::string& name = command.get_name();
  if (name == "diff" || name == "history" || name == "undo") {  // count() throws for a command without the flag
    const bool selects_keys =
        !options.prefix.empty() || command.count("--all-keys") > 0 || zookeeper::tree::is_valid_path(options.path);
    if (!selects_keys) {
      return name == "history"
                 ? "specify a KEY or --prefix for etcd's keys, or --znode or --path with a valid path such as /app"
                 : "specify --prefix KEY for etcd's keys, or --path with a valid znode path such as /app";
    }
  }
  if (name == "prune" && !options.retention() && options.target.backup.empty()) {
    return "prune needs --keep, --keep-for or --backup";
  }
  if (options.keep == 0U && (options.timeline.empty() || options.keep_for.count() != 0)) {
    return "--keep 0 deletes all backups of a cluster; it needs `prune --timeline ID`, without --keep-for";
  }
  return "";
}

int run_on_repository(const std::string& command, Run run, Options& options) {
  ::umask(0077);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::signal(SIGPIPE, SIG_IGN);  // scratch directories must be deleted
  catch_interruptions();
  if (run == restore_member && backup::is_old_backup(options.repository, kOldFormats)) {
    const Status restored =
        backup::with_old_backup(options.repository, kOldFormats,
                                [&options](backup::ObjectStore& store) { return restore_member(store, options); });
    return restored ? 0 : print_error(command, restored.error().text);
  }
  const Result<backup::StorePointer> store =
      backup::open_repository(options.repository, options.key_file, std::chrono::seconds(options.wait_s));
  if (!store) {
    return print_error(command, store.error().text);
  }
  const Status done = run(**store, options);
  return done ? 0 : print_error(command, done.error().text);
}

}  // namespace

int backup_main(std::span<const std::string> arguments) {
  const std::map<std::string, Run> commands{
      {"create", create_backup},  {"run", run_archiver},    {"list", list_backups},
      {"verify", verify_backups}, {"prune", prune_backups}, {"diff", show_changes},
      {"history", show_history},  {"undo", undo_changes},   {"check", check_repository}};
  Options options;
  options.endpoints = dev::default_endpoints();
  CLI::App app("back up all services to a directory or an S3 bucket, and undo changes", "quorate backup");
  app.require_subcommand(1);
  add_writers(app, options);
  add_readers(app, options);
  app.footer(
      "S3 takes its credentials, region and endpoint from AWS's usual variables: see `docs/operating/backups.md#s3`.\n"
      "To create a cluster from a backup, use `quorate restore`.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  const CLI::App& command = *app.get_subcommands().front();
  if (const std::string_view error = usage_error(command, options); !error.empty()) {
    return print_error(app.get_name(), std::string(error), 2);
  }
  if (command.get_name() == "run" && options.max_age.count() == 0) {
    options.max_age = std::max<std::chrono::milliseconds>(kMaxAgeOfArchive, 2 * options.interval);
  }
  const Run run = options.data_dirs.empty() ? commands.at(command.get_name()) : back_up_stopped_members;
  return run_on_repository(app.get_name(), run, options);
}

int restore_main(std::span<const std::string> arguments) {
  Options options;
  Target& target = options.target;
  CLI::App app("restore all services into the data directory of one member of a new cluster", "quorate restore");
  add_services(add_repository(app, options), options);
  add_timeline(app, options);
  app.add_option("--backup", target.backup, "restore this backup's snapshots or, with a --to flag, use its log")
      ->type_name("ID");
  const auto set_time = [&target](const std::string& text) { target.time_ms = parse_time("--to-time", text); };
  app.add_option_function<std::string>("--to-time", set_time,
                                       "restore the state at this time, such as 2027-01-04T12:00:00Z")
      ->type_name("TIME");
  app.add_option("--to-revision", target.revision,
                 "restore this revision of etcd's store, and other services to its time")
      ->excludes("--to-time");
  app.add_option("--to-zxid", target.zxid, "restore this zxid of the tree, and other services to its time")
      ->excludes("--to-time")
      ->excludes("--to-revision");
  app.add_flag("--to-end", target.is_end, "restore each service to the end of its log in --backup")
      ->needs("--backup")
      ->excludes("--to-time")
      ->excludes("--to-revision")
      ->excludes("--to-zxid");
  app.add_option("--range-prefix", options.prefix, "of TiKV's key spaces, restore only the keys with this prefix")
      ->type_name("KEY");
  app.add_flag_callback(
      "--keep-revisions", [&options] { options.bumps = 0; },
      "do not advance the revision and the zxid; running clients may then miss the restore");
  app.add_option("--bump", options.bumps,
                 "advance the revision by this many billions, and the zxid likewise (default: beyond all clusters in "
                 "the repository)")
      ->check(CLI::Range(1, backup::kMaxBumps))
      ->excludes("--keep-revisions");
  add_zookeeper_flags(app, options.server, options.zookeeper);
  add_member_flags(app, options.server.member);
  app.footer(
      "Without --backup or a --to flag, each service gets its latest restorable point. Run the command for each "
      "member, then start them with `quorate serve`.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  if (const Status completed = complete_member(options.server.member); !completed) {
    return print_error(app.get_name(), completed.error().text, 2);
  }
  return run_on_repository(app.get_name(), restore_member, options);
}

}  // namespace quorate::backup_cli
