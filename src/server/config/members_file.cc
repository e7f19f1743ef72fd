#include "server/config/members_file.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "cluster/discovery/server_list.h"
#include "env/posix/input/text_file.h"

namespace quorate::server {
namespace {

constexpr std::string_view kForce = "force-new-cluster ";
constexpr std::string_view kNoBootstrap = "no-bootstrap";
constexpr std::string_view kBegin = "# begin members";
constexpr std::string_view kEnd = "# end members";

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
  const std::string name(trim(line.substr(0, equals)));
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

using UrlsByName = std::map<std::string, std::string>;

/// True if the file ends in the middle of a line that was longer before. Such a line may still parse, with another
/// port.
bool is_cut_short(const MembersFile& now, const UrlsByName& known) {
  const auto earlier = known.find(now.members.back().name);
  const std::string urls = urls_text(now.members.back().peer_urls);
  return now.ends_within_line && earlier != known.end() && earlier->second != urls && earlier->second.starts_with(urls);
}

}  // namespace

Result<MembersFile> read_members_file(const std::string& path) {
  const std::string flag = "--members-file=" + path;
  const Result<std::string> text = posix::read_text_file(path);
  if (!text) {
    return fail(ErrorCode::invalid, flag + ": " + text.error().text);
  }
  const std::vector<std::string_view> all_lines = split_items(*text, '\n');
  if (std::ranges::count(all_lines, kBegin) > std::ranges::count(all_lines, kEnd)) {
    return fail(ErrorCode::invalid, flag + " is incomplete: it lacks the line `" + std::string(kEnd) + "`");
  }
  MembersFile file;
  for (const auto& [number, line] : posix::content_lines(*text)) {
    file.ends_within_line = line.end() == std::string_view(*text).end() && line.contains('=');
    if (line == kNoBootstrap) {
      file.forbids_bootstrap = true;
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
  // While the file is unreadable or incomplete, the last list that was read stays in force.
  const auto read = [path = member.members_file, last = file->members, known = UrlsByName()]() mutable {
    for (const InitialMember& listed : last) {
      known[listed.name] = urls_text(listed.peer_urls);
    }
    if (Result<MembersFile> now = read_members_file(path); now && !is_cut_short(*now, known)) {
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
