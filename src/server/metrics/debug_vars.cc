#include "server/metrics/debug_vars.h"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <string_view>

#include <malloc.h>
#include <sys/resource.h>

namespace quorate::server {
namespace {

void append_json_text(std::string& out, std::string_view text) {
  constexpr std::string_view kHex = "0123456789abcdef";
  out.push_back('"');
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out.append(1, '\\').append(1, c);
    } else if (byte < 0x20 || byte >= 0x7F) {
      out.append("\\u00").append(1, kHex[byte >> 4U]).append(1, kHex[byte & 15U]);
    } else {
      out.push_back(c);
    }
  }
  out.push_back('"');
}

/// The kernel ends each argument with a zero byte.
std::string command_line() {
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  const std::string arguments{std::istreambuf_iterator<char>(file), {}};
  std::string out = "[";
  for (std::size_t at = 0; at < arguments.size();) {
    const std::size_t end = std::min(arguments.find('\0', at), arguments.size());
    out += at == 0 ? "" : ",";
    append_json_text(out, std::string_view(arguments).substr(at, end - at));
    at = end + 1;
  }
  return out + "]";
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
