#include "server/metrics/debug_vars.h"

#include <fstream>
#include <iterator>

#include <malloc.h>
#include <sys/resource.h>

#include "base/text.h"
#include "codec/json.h"

namespace quorate::server {
namespace {

/// The process's arguments as a JSON list. In /proc/self/cmdline, each argument ends with a zero byte.
std::string command_line() {
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  const std::string arguments{std::istreambuf_iterator<char>(file), {}};
  return json::list(split(arguments, '\0'), json::text);
}

}  // namespace

std::string debug_vars() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  const struct mallinfo2 heap = mallinfo2();
  return "{\n\"cmdline\": " + command_line() + ",\n\"file_descriptor_limit\": " + std::to_string(files.rlim_cur) +
         ",\n\"memstats\": {\"Alloc\":" + std::to_string(heap.uordblks + heap.hblkhd) +
         ",\"Sys\":" + std::to_string(heap.arena + heap.hblkhd) + "}\n}\n";
}

}  // namespace quorate::server
