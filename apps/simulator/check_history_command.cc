#include "check_history_command.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <CLI/CLI.hpp>

#include "etcd/sim/check_history.h"
#include "etcd/sim/check_leases.h"
#include "etcd/sim/history_text.h"
#include "server/command_line/command_line.h"

namespace quorate {
namespace {

int check_history_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::stringstream text;
  text << file.rdbuf();
  if (!file || std::filesystem::is_directory(path)) {
    std::fprintf(stderr, "quorate sim check-history: cannot read '%s': %s\n", path.c_str(),
                 file ? "it is a directory" : std::strerror(errno));
    return 2;
  }
  const Result<sim::RecordedHistory> recorded = sim::parse_history(text.view());
  if (!recorded) {
    std::fprintf(stderr, "quorate sim check-history: %s: %s\n", path.c_str(), recorded.error().text.c_str());
    return 2;
  }
  const sim::History& history = recorded->history;
  std::string wrong = sim::check_history(history);
  wrong = wrong.empty() ? sim::check_leases(history, recorded->lease_ttl_seconds) : wrong;
  if (!wrong.empty()) {
    std::printf("VIOLATION %s\n", wrong.c_str());
    return 1;
  }
  std::printf("clean: %zu operations, %zu revisions, %zu watches\n", history.operations.size(),
              history.changelog.size(), history.watches.size());
  return 0;
}

}  // namespace

CommandAction add_check_history_command(CLI::App& parent) {
  CLI::App& verb =
      *parent.add_subcommand("check-history", "check a recorded client history for consistency violations");
  const CLI::Option* file =
      verb.add_option("FILE", "in the format of docs/internals/formats/history.md")->type_name("FILE")->required();
  return [file] { return check_history_file(file->as<std::string>()); };
}

}  // namespace quorate
