#include "data/export_command.h"

#include <cstdio>
#include <iostream>
#include <vector>

#include <CLI/CLI.hpp>

#include "server/command_line/command_line.h"
#include "zookeeper/files/export.h"

namespace quorate {

int export_command(std::span<const std::string> args) {
  std::vector<std::string> directories;
  std::string target;
  CLI::App app("export data to another system", "quorate export");
  app.require_subcommand(1);
  CLI::App& zookeeper = *app.add_subcommand(
      "zookeeper", "export the znode tree from stopped members as a snapshot that ZooKeeper 3.5 to 3.9 can load");
  zookeeper
      .add_option("DIR", directories,
                  "a member's --data-dir. If several are given, the one with the most up-to-date log is used, since "
                  "only that one is guaranteed to contain every acknowledged write")
      ->required();
  zookeeper
      .add_option("--to", target, "new dataDir for ZooKeeper; copy the same files to every server of the ensemble")
      ->type_name("DIR")
      ->required();
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  const Result<zookeeper::ExportedTree> tree = zookeeper::export_zookeeper(directories, target);
  if (!tree) {
    std::cerr << "quorate export: " << tree.error().text << '\n';
    return 1;
  }
  std::printf(
      "%s: %llu nodes, %llu of them ephemeral, and %llu sessions, up to zxid 0x%llx; digest 0x%llx\n"
      "exported to '%s'\n",
      tree->source.c_str(), static_cast<unsigned long long>(tree->nodes),
      static_cast<unsigned long long>(tree->ephemerals), static_cast<unsigned long long>(tree->sessions),
      static_cast<unsigned long long>(tree->zxid), static_cast<unsigned long long>(tree->digest), tree->file.c_str());
  if (tree->with_time_to_live > 0) {
    std::cerr
        << "quorate export: znodes with a TTL: " << tree->with_time_to_live
        << ". Start all ZooKeeper servers with extendedTypesEnabled=true in zoo.cfg. Otherwise they treat these znodes "
           "as ephemeral and delete them\n";
  }
  return 0;
}

}  // namespace quorate
