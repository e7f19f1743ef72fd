#include "etcd_command.h"

#include <cstdio>

#include <sys/utsname.h>

#include "etcd/api/reported_version.h"
#include "products.h"
#include "server/serve.h"

namespace quorate {
namespace {

/// This machine's architecture, as Go's GOARCH.
std::string go_architecture() {
  utsname system{};
  ::uname(&system);
  const std::string_view machine = system.machine;
  if (machine == "x86_64") {
    return "amd64";
  }
  if (machine == "aarch64") {
    return "arm64";
  }
  return std::string(machine);
}

/// Prints the version in exactly etcd's format, because other programs parse it.
int print_version() {
  std::printf("etcd Version: %s\nGit SHA: %s\nGo Version: none\nGo OS/Arch: linux/%s\n",
              std::string(etcd::kServerVersion).c_str(), server::version_text().c_str(), go_architecture().c_str());
  return 0;
}

}  // namespace

bool is_called_etcd(std::string_view program) { return program.substr(program.rfind('/') + 1) == "etcd"; }

int etcd_command(std::span<const std::string> args) {
  if (!args.empty() && (args[0] == "gateway" || args[0] == "grpc-proxy")) {
    std::fprintf(
        stderr,
        "etcd: this program is Quorate, which does not implement `%s`. etcd's version works in front of Quorate: run "
        "this command with the etcd binary, and pass the members' client URLs as --endpoints (docs/etcd/clients.md). "
        "Alternatively, point clients at any member's URL.\n",
        args[0].c_str());
    return 1;
  }
  for (const std::string& word : args) {
    if (word == "--version" || word == "-version" || word == "--version=true") {
      return print_version();
    }
  }
  return serve_command(args, ".etcd");
}

}  // namespace quorate
