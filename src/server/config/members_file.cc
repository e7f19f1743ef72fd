#include "server/config/members_file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "base/text.h"
#include "cluster/discovery/server_list.h"

namespace quorate::server {
namespace {

constexpr std::string_view kForce = "force-new-cluster ";
constexpr std::string_view kNoBootstrap = "no-bootstrap";

Status read_forced(std::string_view value, MembersFile& file) {
  const std::vector<std::string_view> parts = split(trim(value), '/');
  const std::uint64_t id = parts.size() == 2 ? parse_number<std::uint64_t>(parts.back(), 16).value_or(0) : 0;
  if (id == 0) {
    return fail(ErrorCode::invalid, "must have the form force-new-cluster NAME/ID, with a hexadecimal ID");
  }
  file.forced_member = parts.front();
  file.recovery_id = id;
  return {};
}

Status read_member(std::string_view line, MembersFile& file) {
  const std::size_t equals = line.find('=');
  const std::string name(line.substr(0, equals));
  if (equals == std::string_view::npos || name.empty() || name.find_first_of(" ,/") != std::string::npos) {
    return fail(ErrorCode::invalid, "must have the form name=url, as in n1=http://10.0.0.1:2380");
  }
  if (std::ranges::count(file.members, name, &InitialMember::name) > 0) {
    return fail(ErrorCode::invalid, name + " is listed twice");
  }
  Result<std::vector<Url>> urls = parse_urls("members-file", line.substr(equals + 1));
  QUORATE_TRY(urls);
  for (const InitialMember& other : file.members) {
    if (cluster::has_common_url(urls_text(other.peer_urls), urls_text(*urls))) {
      return fail(ErrorCode::invalid, name + " has the URL of " + other.name);
    }
  }
  file.members.push_back({name, std::move(*urls)});
  return {};
}

}  // namespace

Result<MembersFile> read_members_file(const std::string& path) {
  const std::string flag = "--members-file=" + path;
  std::ifstream in(path);
  if (!in) {
    return fail(ErrorCode::invalid, flag + ": " + std::strerror(errno));
  }
  MembersFile file;
  std::string text;
  for (int number = 1; std::getline(in, text); ++number) {
    const std::string_view line = trim(text, " \t\r");
    file.forbids_bootstrap = file.forbids_bootstrap || line == kNoBootstrap;
    if (line.empty() || line.starts_with('#') || line == kNoBootstrap) {
      continue;
    }
    const Status read =
        line.starts_with(kForce) ? read_forced(line.substr(kForce.size()), file) : read_member(line, file);
    if (!read) {
      return fail(ErrorCode::invalid, flag + ", line " + std::to_string(number) + ": " + read.error().text);
    }
  }
  if (file.members.empty()) {
    return fail(ErrorCode::invalid, flag + " lists no member");
  }
  return file;
}

Status apply_members_file(MemberOptions& member) {
  if (member.server_file && member.server_file->is_authoritative) {
    return {};  // the options are completed again while a host name does not resolve
  }
  const bool has_other_members = !member.initial_cluster.empty() || member.server_file || !member.join.empty();
  if (has_other_members || member.initial_cluster_state != "new" || member.force_new_cluster) {
    return fail(ErrorCode::invalid,
                "--members-file decides who the members are; omit --initial-cluster, --initial-cluster-state, --join, "
                "--force-new-cluster and --zookeeper-config");
  }
  const Result<MembersFile> file = read_members_file(member.members_file);
  QUORATE_TRY(file);
  member.initial_cluster = file->members;
  if (std::ranges::count(file->members, member.name, &InitialMember::name) == 0) {
    member.initial_cluster.push_back({member.name, member.advertise_peer_urls});
  }
  // While the file is unreadable, the last list that was read stays in force.
  const auto read = [path = member.members_file, last = file->members]() mutable {
    if (Result<MembersFile> now = read_members_file(path)) {
      last = std::move(now->members);
    }
    return std::optional(last);
  };
  member.server_file = {.read = read,
                        .is_authoritative = true,
                        .recovery_id = file->forced_member == member.name ? file->recovery_id : 0};
  return {};
}

}  // namespace quorate::server
