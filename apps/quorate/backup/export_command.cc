#include "backup/export_command.h"

#include <algorithm>
#include <vector>

#include <CLI/CLI.hpp>

#include "backup/services.h"
#include "base/text.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "zookeeper/files/export.h"

namespace quorate {
namespace {

Status export_tree(std::span<const std::string> directories, const zookeeper::ExportOptions& options) {
  server::StoppedCluster cluster;
  QUORATE_TRY(cluster.open(directories));
  const Result<zookeeper::ExportedTree> tree = zookeeper::export_zookeeper(cluster, options);
  QUORATE_TRY(tree);
  print_line(tree->source + ": " + std::to_string(tree->nodes) + " nodes, " + std::to_string(tree->ephemerals) +
             " of them ephemeral, and " + std::to_string(tree->sessions) + " sessions, up to zxid 0x" +
             hex(static_cast<std::uint64_t>(tree->zxid)) + "; digest 0x" +
             hex(static_cast<std::uint64_t>(tree->digest)));
  print_line("exported to '" + tree->file + "'");
  if (!tree->has_all_writes) {
    print_line("it may lack acknowledged writes: " + tree->has_all_writes.error().text);
  }
  if (tree->with_time_to_live > 0) {
    print_line("znodes with a TTL: " + std::to_string(tree->with_time_to_live) +
               ". Start all ZooKeeper servers with extendedTypesEnabled=true");
  }
  std::vector<std::string> others = backup_cli::services_in(cluster.groups());
  std::erase(others, backup_cli::kTree);
  print_line("NOT exported: any data of " + list_of_names(others));
  return {};
}

}  // namespace

int export_command(std::span<const std::string> args) {
  std::vector<std::string> directories;
  std::string target;
  std::vector<std::string> accepted;
  CLI::App app("export data to another system", "quorate export");
  app.require_subcommand(1);
  CLI::App& zookeeper = *app.add_subcommand(
      "zookeeper", "export the znode tree from stopped members as a snapshot that ZooKeeper 3.5 to 3.9 can load");
  zookeeper
      .add_option("DIR", directories,
                  "the --data-dir of each member, or of a quorum of the voters. The one with the most up-to-date log "
                  "is used, since only that one is guaranteed to contain every acknowledged write")
      ->required();
  zookeeper
      .add_option("--to", target, "new dataDir for ZooKeeper; copy the same files to every server of the ensemble")
      ->type_name("DIR")
      ->required();
  zookeeper
      .add_option("--accept", accepted,
                  "export despite these risks: lost-writes (the directories are not those of a quorum), ttl-nodes "
                  "(ZooKeeper deletes them unless it has extendedTypesEnabled=true)")
      ->type_name("NAMES")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"lost-writes", "ttl-nodes"}).description(""));
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  const Status done = export_tree(directories, {.target = target,
                                                .accepts_lost_writes = std::ranges::count(accepted, "lost-writes") > 0,
                                                .accepts_ttl_nodes = std::ranges::count(accepted, "ttl-nodes") > 0});
  return done ? 0 : print_error("quorate export", done.error().text);
}

}  // namespace quorate
