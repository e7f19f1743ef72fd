#include "dev/playground.h"

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <thread>

#include "dev/cluster.h"
#include "dev/process.h"
#include "dev/simulator_program.h"
#include "env/posix/address.h"

namespace quorate::dev {
namespace {

constexpr std::uint16_t kUsualPort = 7007;
constexpr std::uint16_t kPortsToTry = 100;
constexpr int kFirstUnusedPort = 5;  // offset from --port of the first port that node n1 does not use
constexpr const char* kFlag = "--listen=";
constexpr auto kTimeout = std::chrono::seconds(10);

/// The URL that the playground server printed at startup, or empty.
std::string address_in(const std::string& log_file) {
  std::ifstream file(log_file);
  for (std::string word; file >> word;) {
    if (word.starts_with("http://") && !file.eof()) {
      return word;
    }
  }
  return {};
}

/// Returns the end of the --listen argument of the playground server that writes `log_file`. The argument contains the
/// port, so it tells that server's process apart from other playground servers.
std::string mark_in(const std::string& log_file) {
  const Result<env::Url> url = env::Url::parse(address_in(log_file));
  return url ? "=" + url->address() : kFlag;
}

/// Picks a free port for the playground server. If the cluster was created with --port, picks a spare port from the
/// first node's port range.
std::uint16_t free_port(const ClusterDirectory& folder) {
  const int chosen = chosen_port_of(folder.nodes());
  const int end = chosen == 0 ? kUsualPort + kPortsToTry : chosen + kPortsOfNode;
  for (int port = chosen == 0 ? kUsualPort : chosen + kFirstUnusedPort; port < end; ++port) {
    if (port_is_free(static_cast<std::uint16_t>(port))) {
      return static_cast<std::uint16_t>(port);
    }
  }
  return 0;  // the kernel chooses a free port
}

}  // namespace

Result<std::string> start_play(const ClusterDirectory& folder, bool dies_with_parent) {
  const std::string program = simulator_program();
  if (program.empty()) {
    return fail(ErrorCode::not_found, "not built", "run `./dev sim serve` to build and serve them");
  }
  const std::string log = folder.play_file(".log");
  const std::string pid_file = folder.play_file(".pid");
  if (process_of(pid_file, mark_in(log)) == 0) {
    std::remove(log.c_str());
    const Result<pid_t> pid =
        start_process({"the playground",
                       {program, "sim", "serve", kFlag + posix::loopback(free_port(folder)).text()},
                       log,
                       pid_file,
                       dies_with_parent});
    QUORATE_TRY(pid);
  }
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  std::string address = address_in(log);
  while (address.empty() && process_of(pid_file, kFlag) != 0 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    address = address_in(log);
  }
  if (address.empty()) {
    return fail(ErrorCode::io, "the playground failed to start", "see " + log);
  }
  return address;
}

Status stop_play(const ClusterDirectory& folder) {
  const Result<bool> stopped =
      stop_process("the playground", folder.play_file(".pid"), mark_in(folder.play_file(".log")));
  return stopped ? Status() : std::unexpected(stopped.error());
}

}  // namespace quorate::dev
