#include "server/members/one_time_flag.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "env/posix/file_replacement.h"
#include "env/posix/input/text_file.h"

namespace quorate::server {

OneTimeFlag::OneTimeFlag(std::string flag, bool is_given, std::string path, std::string record)
    : flag_(std::move(flag)), is_given_(is_given), path_(std::move(path)), record_(std::move(record)) {}

OneTimeFlag OneTimeFlag::force_new_cluster(const MemberOptions& options, ClusterId cluster) {
  return {"--force-new-cluster", options.force_new_cluster, options.data_dir + "/forced_start",
          "cluster " + hex(cluster.value()) + "\n"};
}

OneTimeFlag OneTimeFlag::force_new_peer_urls(const MemberOptions& options) {
  std::string record;
  for (const InitialMember& member : options.initial_cluster) {
    record += member.name + "=" + urls_text(member.peer_urls) + "\n";
  }
  return {"--force-new-peer-urls", options.force_new_peer_urls, options.data_dir + "/forced_peer_urls",
          std::move(record)};
}

bool OneTimeFlag::is_due() const { return is_given_ && posix::read_text_file(path_).value_or("") != record_; }

Status OneTimeFlag::on_start(bool has_data, EventLog& log) const {
  if (is_given_ && !is_due()) {
    log.warn(flag_ + " is ignored because the previous start already used it",
             {{"next", "remove the flag; to use it again, delete '" + path_ + "' and restart with the flag"}});
    return {};
  }
  if (is_given_ && !has_data) {
    log.warn(flag_ + " is ignored because this member has no data", {{"next", "remove the flag"}});
    return posix::replace_file(path_, record_);
  }
  std::error_code error;
  if (std::filesystem::remove(path_, error)) {
    return posix::sync_directory(std::filesystem::path(path_).parent_path());
  }
  return error ? fail(ErrorCode::io, "cannot delete '" + path_ + "': " + error.message()) : Status();
}

void OneTimeFlag::record_use(EventLog& log) const {
  if (!is_due()) {
    return;
  }
  if (const Status recorded = posix::replace_file(path_, record_); !recorded) {
    log.warn("failed to record the use of " + flag_,
             {{"error", recorded.error().text}, {"next", "remove the flag before the next start"}});
  }
}

}  // namespace quorate::server
