#include "zookeeper/api/audit.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {
namespace {

using tree::Permission;

/// The size at which a list is cut in a refusal, and usually a list of identities too. Otherwise a client with long
/// names could turn each small write into a large record, and overflow the log.
constexpr std::size_t kShortListBytes = 128;

/// Builds a JSON string from parts. Each is cut by itself, so that padding in one part cannot hide another.
class AuditedList {
 public:
  explicit AuditedList(std::size_t max_bytes) : left_(max_bytes) {}

  AuditedList& add(std::string_view part) {
    const std::string quoted = json::untrusted(part.substr(0, left_));
    text_.append(quoted, 1, quoted.size() - 2);
    is_cut_ |= part.size() > left_;
    left_ -= std::min(left_, part.size());
    return *this;
  }
  [[nodiscard]] std::string done() const { return '"' + text_ + (is_cut_ ? R"(\\...")" : "\""); }

 private:
  std::size_t left_;
  std::string text_;
  bool is_cut_ = false;
};

std::string audited_users(const std::vector<tree::Identity>& identities, std::size_t max_bytes) {
  AuditedList names(max_bytes);
  for (const tree::Identity& one : identities) {
    names.add(&one == &identities.front() ? "" : ",").add(shown_name_of(one));
  }
  return names.done();
}

std::string audited_acl(const tree::Acl& acl, std::size_t max_bytes) {
  constexpr std::array kLetters{std::pair(Permission::create, "c"), std::pair(Permission::erase, "d"),
                                std::pair(Permission::read, "r"), std::pair(Permission::write, "w"),
                                std::pair(Permission::admin, "a")};
  AuditedList text(max_bytes);
  for (const tree::AclEntry& entry : acl) {
    // The scheme `auth` ignores its id, in which clients often pass a password.
    const std::string_view name = entry.grantee.scheme == "auth" ? std::string_view() : shown_name_of(entry.grantee);
    text.add(entry.grantee.scheme).add(":").add(name).add(":");
    for (const auto& [permission, letter] : kLetters) {
      text.add((entry.permissions & std::to_underlying(permission)) != 0 ? letter : "");
    }
  }
  return text.done();
}

std::string audited_servers(std::string_view servers, std::size_t max_bytes) {
  constexpr std::size_t kUncutBytes = 512;
  AuditedList text(max_bytes);
  for (std::size_t at = 0; at < servers.size(); at += kUncutBytes) {
    text.add(servers.substr(at, kUncutBytes));
  }
  return text.done();
}

void add_event(const AuditEvent& event, service::AuditKind kind, json::Object& to) {
  to.text("operation", event.operation);
  if (!event.path.empty()) {
    service::add_audited_name("znode", event.path, kind, to);
  }
  if (!event.type.empty()) {
    to.text("znode_type", event.type);
  }
  const std::size_t max_bytes = kind == service::AuditKind::effect ? SIZE_MAX : kShortListBytes;
  if (!event.acl.empty()) {
    to.add("acl", audited_acl(event.acl, max_bytes));
  }
  for (const auto& [name, servers] : {std::pair("joining", event.joining), std::pair("leaving", event.leaving),
                                      std::pair("new_members", event.new_members)}) {
    if (!servers.empty()) {
      to.add(name, audited_servers(servers, max_bytes));
    }
  }
  if (event.is_recursive) {
    to.flag("recursive", true);
  }
  if (event.descendants > 0) {
    to.number("descendants", event.descendants);
  }
}

}  // namespace

bool AuditFormatter::is_full_list_due(const AuditedWrite& write) {
  constexpr std::size_t kMaxSessions = 256;
  constexpr std::uint64_t kWritesPerFullList = 1000;  // it is repeated, because old records are rotated away
  if (write.kind != service::AuditKind::effect || write.identities.size() <= kShortListBytes) {
    return false;
  }
  if (writes_.size() > kMaxSessions) {
    writes_.clear();
  }
  return writes_[{write.session, std::string(write.identities)}]++ % kWritesPerFullList == 0;
}

void AuditFormatter::operator()(const AuditedWrite& write) {
  constexpr std::array kResults = {"success", "failure", "unknown"};
  const tree::Caller caller(write.identities);
  const std::vector<tree::Identity>& identities = caller.identities();
  const std::string short_users = audited_users(identities, kShortListBytes);
  for (const AuditEvent& event : write.events) {
    json::Object record;
    if (write.session != 0) {
      record.text("session", in_hex(write.session));
    }
    if (!identities.empty()) {
      const bool names_all = &event == &write.events.front() && is_full_list_due(write);
      record.add("user", names_all ? audited_users(identities, SIZE_MAX) : short_users);
      record.untrusted("ip", identities.front().id);
    }
    add_event(event, write.kind, record);
    record.text("result", kResults[std::to_underlying(write.result)]);
    if (write.zxid != 0) {
      record.text("zxid", in_hex(write.zxid));
    }
    sink_(write.kind, record);
  }
}

}  // namespace quorate::zookeeper
