#pragma once
// `quorate member bootstrap` and `quorate member wait-removed`: the jobs of a cluster that has a --members-file. They
// use the peer ports, so they need the members' certificate, but no user. The servers decide
// (cluster/membership/unlisted_members.h).

#include <string>

#include <CLI/CLI.hpp>

#include "server/config/options.h"

namespace quorate {

class MembersFileCommands {
 public:
  /// Adds both subcommands to `member`, which must not outlive this object.
  void add_to(CLI::App& member);
  [[nodiscard]] bool is_chosen() const { return bootstrap_->parsed() || wait_removed_->parsed(); }
  /// Runs the chosen command, and returns its exit code.
  [[nodiscard]] int run() const;

 private:
  CLI::App* bootstrap_ = nullptr;
  CLI::App* wait_removed_ = nullptr;
  std::string path_;
  std::string surplus_urls_;
  server::PeerOptions peers_;
  int wait_seconds_ = 300;
};

}  // namespace quorate
