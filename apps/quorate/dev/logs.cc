#include "dev/logs.h"

#include <chrono>
#include <cstdio>
#include <fstream>
#include <map>
#include <string>
#include <thread>

#include "server/command_line/output.h"

namespace quorate::dev {

void print_logs(const ClusterDirectory& folder, const std::vector<NodePlan>& nodes, bool follow) {
  constexpr auto kPollInterval = std::chrono::milliseconds(100);
  std::map<std::string, std::streamoff> offsets;
  for (;;) {
    std::multimap<std::string, std::string> by_time;  // keeps the order of lines with the same timestamp
    for (const NodePlan& node : nodes) {
      std::streamoff& offset = offsets[node.name];
      std::ifstream file(folder.log_file(node));
      file.seekg(offset);
      std::string timestamp;  // a line without a timestamp inherits that of the previous line
      // A line that ends at the end of the file, without a newline, is still being written.
      for (std::string line; std::getline(file, line) && !file.eof(); offset += std::ssize(line) + 1) {
        if (const std::size_t at = line.find(R"("ts":)"); at != std::string::npos) {
          timestamp = line.substr(at, line.find(',', at) - at);
        }
        by_time.emplace(timestamp, node.name + " " + line);
      }
    }
    for (const auto& entry : by_time) {
      print_line(entry.second);
    }
    if (std::fflush(stdout) != 0 || !follow) {
      return;
    }
    std::this_thread::sleep_for(kPollInterval);
  }
}

}  // namespace quorate::dev
