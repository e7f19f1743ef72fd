#include "range/command.h"

#include <chrono>
#include <map>
#include <optional>

#include <CLI/CLI.hpp>

#include "cluster/zookeeper_login.h"
#include "range/subcommands.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

constexpr std::string_view kRangeCommand = "quorate range";
constexpr std::uint32_t kMaxEvenRanges = 1'000'000;

CLI::Option* add_range_id(CLI::App& command, Options& options) {
  return command.add_option("ID", options.range, "range ID, as shown by `quorate range list`")
      ->check(whole_number())
      ->check(above_zero());
}

void add_views(CLI::App& app, Options& options) {
  CLI::App* list =
      app.add_subcommand("list", "list ranges in key order with their state, leader, voters, size and load");
  list->add_option("--from", options.key, "start at the range that contains this key")
      ->type_name("KEY")
      ->check(may_be_empty());
  list->add_option("--limit", options.limit, "maximum number of ranges to list");
  CLI::App* show = app.add_subcommand("show", "show details of a range and explain its placement decisions");
  CLI::Option* id = add_range_id(*show, options);
  show->add_option("--at", options.key, "select the range that contains this key instead of specifying an ID")
      ->type_name("KEY")
      ->check(may_be_empty())
      ->excludes(id);
  app.add_subcommand("list-nodes", "list nodes with their state, labels, replicas, leaders, size and load");
  app.add_subcommand("show-transactions", "show the current timestamp, the GC safe point, its blockers and old locks");
}

void add_changes(CLI::App& app, Options& options) {
  CLI::App* split =
      app.add_subcommand("split", "split ranges at the given keys; the new ranges are never merged automatically");
  split->add_option("KEY", options.keys, "keys to split at");
  split->add_option("--file", options.file,
                    "read additional keys from this file, one per line; use - for standard input");
  CLI::Option* count = split->add_option("--count", options.count, "split evenly into this many ranges")
                           ->check(CLI::Range(1U, kMaxEvenRanges));
  split->add_option("--prefix", options.key, "with --count: split only the keys that have this prefix")
      ->type_name("KEY")
      ->needs(count);
  split
      ->add_flag("--digits", options.uses_digits,
                 "with --count: assume keys consist of decimal digits rather than arbitrary bytes")
      ->needs(count);
  add_range_id(*app.add_subcommand("merge", "merge a small range into its left neighbor"), options)->required();
  CLI::App* move =
      app.add_subcommand("move", "move a range's replicas or leader; rebalancing may move them again later");
  add_range_id(*move, options)->required();
  CLI::Option* from = move->add_option("--from", options.from, "node to move the replica from")->type_name("NODE");
  CLI::Option* to = move->add_option("--to", options.to, "node to move the replica to")->type_name("NODE")->needs(from);
  from->needs(to);
  move->add_option("--voters", options.voters, "comma-separated list of all nodes that should host the range")
      ->type_name("NODE,...")
      ->excludes(from);
  move->add_option("--leader", options.leader, "voter to transfer leadership to")->type_name("NODE");
}

void add_repairs(CLI::App& app, Options& options) {
  CLI::App* drain = app.add_subcommand("drain", "move all replicas off a node, across all key spaces");
  for (CLI::App* verb : {drain, app.add_subcommand("undrain", "allow replicas to be placed on a node again")}) {
    verb->add_option("NODE", options.node, "node name or ID, as shown by `quorate range list-nodes`")->required();
  }
  CLI::Option* remove =
      drain->add_flag("--remove", options.removes, "permanently remove the node from the cluster after draining it");
  drain->add_flag("--no-wait", options.returns_at_once, "start draining and return immediately")->excludes(remove);
  CLI::App* recover =
      app.add_subcommand("recover", "continue with all survivors after a permanent loss of quorum; writes may be lost");
  recover->add_option("ID", options.ranges, "ranges to recover (default: all that have lost quorum)");
  recover
      ->add_option("--lost", options.lost,
                   "permanently lost nodes; they are removed, unless ID or --key-space is given")
      ->type_name("NODE,...");
  recover->add_flag("--accept-data-loss", options.accepts_loss,
                    "perform the recovery; without this flag, the command only reports what may be lost");
  app.add_subcommand("gc", "advance the GC safe point now, and wait until the old versions are removed")
      ->add_option("--keep", options.keep_s, "seconds of history to keep; transactions that are older fail")
      ->transform(whole_seconds())
      ->required();
  app.add_subcommand("release-safe-point", "release a service safe point; this may cause its owner's reads to fail")
      ->add_option("NAME", options.released_service_id, "as shown by `quorate range show-transactions`")
      ->required();
}

void add_rollback_commands(CLI::App& app, Options& options) {
  app.add_subcommand("list-set-aside", "list the replicas that nodes keep because the cluster may lack their writes");
  for (CLI::App* verb :
       {app.add_subcommand("read-set-aside", "print the keys and values of a replica that is set aside"),
        app.add_subcommand("delete-set-aside", "permanently delete a replica that is set aside")}) {
    add_range_id(*verb, options)->description("range ID, as shown by `quorate range list-set-aside`")->required();
    verb->add_option("--node", options.node, "node that has the replica")->type_name("NODE")->required();
  }
  app.add_subcommand("acknowledge-rollback", "end the finding that rolled-back disks may have torn transactions");
}

/// Returns an error message if the command lacks required arguments; otherwise an empty string.
std::string_view missing_arguments(const CLI::App& command, const Options& options) {
  const std::string& name = command.get_name();
  if (name == "show" && options.range == 0 && command.count("--at") == 0) {
    return "show needs an ID or --at KEY";
  }
  const bool has_split_keys = !options.keys.empty() || !options.file.empty() || options.count != 0;
  if (name == "split" && !has_split_keys) {
    return "split needs a KEY, --file FILE or --count N";
  }
  const bool names_nodes = !options.voters.empty() || !options.from.empty() || !options.leader.empty();
  if (name == "move" && !names_nodes) {
    return "move needs --from NODE --to NODE, --voters NODES or --leader NODE";
  }
  return "";
}

/// Sets `options.key_space` from --key-space, the command or the range ids. Fails if they conflict.
Status choose_key_space(const std::string& command, const std::string& flag, Options& options) {
  for (const ranges::KeySpaceKind kind : ranges::kKeySpaceKinds) {
    if (flag == ranges::label_of(kind)) {
      options.key_space = kind;
    }
  }
  if ((command == "drain" || command == "undrain") && options.key_space) {
    return fail(ErrorCode::invalid, "a node is drained in all key spaces; omit --key-space");
  }
  if (command == "show-transactions" || command == "release-safe-point" || command == "gc" ||
      command == "acknowledge-rollback") {
    if (options.key_space == ranges::KeySpaceKind::raw) {
      return fail(ErrorCode::invalid, "the raw key space has no transactions; omit --key-space");
    }
    options.key_space = ranges::KeySpaceKind::transactional;
  }
  for (const std::uint64_t id : options.range == 0 ? options.ranges : std::vector{options.range}) {
    const ranges::KeySpaceKind kind = ranges::kind_of(ranges::RangeId(id));
    if (options.key_space.value_or(kind) != kind) {
      return fail(ErrorCode::invalid, "range " + std::to_string(id) + " is not in the " +
                                          std::string(ranges::adjective_of(*options.key_space)) + " key space");
    }
    options.key_space = kind;
  }
  return {};
}

Status run_command(const std::string& name, RangeClient& client, const Options& options) {
  QUORATE_TRY(client.connect(options.key_space));
  if (client.key_spaces().size() > 1 && (name == "show" || name == "split")) {
    return fail(ErrorCode::invalid, "the cluster has two key spaces: add --key-space raw or --key-space txn");
  }
  const std::map<std::string, Status (*)(RangeClient&, const Options&)> commands = {
      {"list", list_ranges},
      {"show", show_range},
      {"list-nodes", list_nodes},
      {"split", split_ranges},
      {"merge", merge_range},
      {"move", move_range},
      {"drain", drain_node},
      {"undrain", undrain_node},
      {"recover", recover_ranges},
      {"show-transactions", show_transactions},
      {"gc", collect_garbage},
      {"release-safe-point", release_safe_point},
      {"list-set-aside", list_set_aside},
      {"read-set-aside", read_set_aside},
      {"delete-set-aside", delete_set_aside},
      {"acknowledge-rollback", acknowledge_rollback}};
  return commands.at(name)(client, options);
}

}  // namespace

int range_main(std::span<const std::string> arguments) {
  Options options;
  std::string endpoints = default_endpoint();
  client::Security security;
  std::string key_space;
  int wait_s = 60;
  CLI::App app("inspect and manage the ranges that serve TiKV clients", std::string(kRangeCommand));
  app.require_subcommand(1);
  add_cluster_flags(app, endpoints, security);
  add_zookeeper_login_flags(app, security.operator_login);
  add_format_flag(app, options.format);
  app.add_option("--key-space", key_space, "key space to use; required for split and show --at if the cluster has both")
      ->check(CLI::IsMember({"raw", "txn"}));
  app.add_flag("--hex", options.is_hex, "treat keys as hexadecimal instead of text with \\xNN escapes");
  add_seconds_flag(app, "--wait", wait_s, "give up after this many seconds without progress");
  app.fallthrough();
  add_views(app, options);
  add_changes(app, options);
  add_repairs(app, options);
  add_rollback_commands(app, options);
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  const CLI::App& command = *app.get_subcommands().front();
  if (const std::string_view missing = missing_arguments(command, options); !missing.empty()) {
    return print_error(kRangeCommand, std::string(missing), 2);
  }
  if (const Status chosen = choose_key_space(command.get_name(), key_space, options); !chosen) {
    return print_error(kRangeCommand, chosen.error().text, 2);
  }
  RangeClient client(endpoints, security, std::chrono::seconds(wait_s));
  const Status done = run_command(command.get_name(), client, options);
  return done ? 0 : print_error(kRangeCommand, done.error().text);
}

}  // namespace quorate::range_cli
