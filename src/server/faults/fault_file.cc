#include "server/faults/fault_file.h"

#include <fstream>
#include <utility>

#include <unistd.h>

namespace quorate::server {

DevFaults DevFaults::read(const std::string& path) {
  std::string line;
  if (::access(path.c_str(), F_OK) == 0) {
    std::getline(std::ifstream(path), line);
  }
  return {.link = line.contains("link"), .disk = line.contains("disk")};
}

FaultFile::FaultFile(std::string path, NodeResources& resources, env::Transport& peers, EventLog& log)
    : path_(std::move(path)), resources_(resources), log_(log), transport_(peers) {
  poll(0);
}

void FaultFile::poll(std::uint64_t) {
  constexpr Duration kInterval = std::chrono::milliseconds(100);
  if (const DevFaults wanted = DevFaults::read(path_); wanted != faults_) {
    faults_ = wanted;
    transport_.set_partitioned(faults_.link);
    resources_.files->delay_writes(faults_.disk ? Duration(kDiskDelay) : Duration());
    log_.warn(kChanged, {{"faults", faults_.text()}, {"change", std::to_string(++changes_)}});
  }
  timer_.arm(resources_.loop->now() + kInterval);
}

}  // namespace quorate::server
