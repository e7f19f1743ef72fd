#pragma once
// The flags with which `quorate import etcd` follows a running etcd, takes over from it, or gives up.

#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

#include "base/result.h"
#include "net/client/tls_and_auth_options.h"

namespace quorate::follow {

struct FollowFlags {
  std::string from;
  std::string to;
  std::string directory;
  std::string peer_url;
  std::string listen_peer_url;
  client::Security security;
  client::Security peer_security;
  std::uint32_t compare_seconds = 60;
  std::uint64_t reserve_bytes = 1U << 30;
  bool is_dry_run = false;
  bool takes_over = false;
  bool assumes_stopped = false;
  bool gives_up = false;

  [[nodiscard]] bool is_wanted() const { return !directory.empty(); }
};

void add_follow_flags(CLI::App& command, FollowFlags& flags);
[[nodiscard]] Status run_follow_command(const FollowFlags& flags);

}  // namespace quorate::follow
