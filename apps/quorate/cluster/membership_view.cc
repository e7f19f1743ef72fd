#include "cluster/membership_view.h"

#include <algorithm>
#include <cstdio>

#include "codec/proto_fields.h"
#include "codec/varint.h"
#include "node/health/survey.h"
#include "server/command_line/json.h"

namespace quorate {
namespace {

bool read_member(std::string_view message, MemberLine& member) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    if (fields.is_varint(1)) {
      member.id = fields.value();
    } else if (fields.is_bytes(2)) {
      member.name = fields.bytes();
    } else if (fields.is_bytes(3)) {
      member.peer_urls.emplace_back(fields.bytes());
    } else if (fields.is_bytes(4)) {
      member.client_urls.emplace_back(fields.bytes());
    } else if (fields.is_varint(5)) {
      member.match = fields.value();
    } else if (fields.is_varint(6)) {
      member.joining = fields.boolean();
    } else if (fields.is_varint(7)) {
      member.unreachable = fields.boolean();
    }
  }
  return fields.ok();
}

bool read_alarm(std::string_view message, std::pair<std::uint64_t, std::string>& alarm) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    if (fields.is_varint(1)) {
      alarm.first = fields.value();
    } else if (fields.is_bytes(2)) {
      alarm.second = fields.bytes();
    }
  }
  return fields.ok();
}

bool read_event(std::string_view message, EventView& event) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    switch (fields.number()) {
      case 1: event.time_ms = fields.int64(); break;
      case 2: event.kind = fields.bytes(); break;
      case 3: event.text = fields.bytes(); break;
      case 4: event.times = fields.value(); break;
      case 5: event.leader = fields.value(); break;
      case 6: event.term = fields.value(); break;
      default: break;
    }
  }
  return fields.ok();
}

bool read_sent_message(std::string_view message, SentView::Message& sent) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    switch (fields.number()) {
      case 1: sent.number = fields.value(); break;
      case 2: sent.to = fields.value(); break;
      case 3: sent.time_ms = fields.int64(); break;
      case 4: sent.text = fields.bytes(); break;
      default: break;
    }
  }
  return fields.ok();
}

bool read_sent(std::string_view message, SentView& sent) {
  codec::FieldReader fields(message);
  bool ok = true;
  while (ok && fields.next()) {
    switch (fields.number()) {
      case 1: sent.count = fields.value(); break;
      case 2: sent.now_ms = fields.int64(); break;
      case 3: ok = read_sent_message(fields.bytes(), sent.messages.emplace_back()); break;
      default: break;
    }
  }
  return ok && fields.ok();
}

bool read_round_trip(std::string_view message, std::pair<std::uint64_t, std::uint64_t>& trip) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    if (fields.is_varint(1)) {
      trip.first = fields.value();
    } else if (fields.is_varint(2)) {
      trip.second = fields.value();
    }
  }
  return fields.ok();
}

bool read_sample(std::string_view message, SampleView& sample) {
  codec::FieldReader fields(message);
  bool ok = true;
  while (ok && fields.next()) {
    switch (fields.number()) {
      case 1: sample.time_ms = fields.int64(); break;
      case 2: sample.mean_sync = fields.value(); break;
      case 3: sample.longest_sync = fields.value(); break;
      case 4: sample.committed = fields.value(); break;
      case 5: ok = read_round_trip(fields.bytes(), sample.round_trips.emplace_back()); break;
      default: break;
    }
  }
  return ok && fields.ok();
}

bool read_tree_member(std::string_view message, TreeMember& member) {
  codec::FieldReader fields(message);
  while (fields.next()) {
    switch (fields.number()) {
      case 1: member.id = fields.value(); break;
      case 2: member.votes = fields.boolean(); break;
      case 3: member.group = fields.value(); break;
      case 4: member.weight = static_cast<std::uint32_t>(fields.value()); break;
      default: break;
    }
  }
  return fields.ok();
}

bool read_node(std::string_view message, NodeView& node) {
  codec::FieldReader fields(message);
  bool ok = true;
  while (ok && fields.next()) {
    switch (fields.number()) {
      case 1: node.id = fields.value(); break;
      case 2: node.version = fields.bytes(); break;
      case 3: node.not_ready = fields.bytes(); break;
      case 4: node.term = fields.value(); break;
      case 5: node.revision = fields.value(); break;
      case 6: node.database_bytes = fields.value(); break;
      case 7: node.quota_bytes = fields.value(); break;
      case 8: node.disk_free_bytes = fields.value(); break;
      case 9: node.disk_bytes = fields.value(); break;
      case 10: ok = read_alarm(fields.bytes(), node.alarms.emplace_back()); break;
      case 11: node.warnings.emplace_back(fields.bytes()); break;
      case 12: node.cluster_version = fields.value(); break;
      case 13: node.applied = fields.value(); break;
      case 14: node.keys = fields.value(); break;
      case 15: node.watchers = fields.value(); break;
      case 16: node.leader_since_ms = fields.int64(); break;
      case 17: node.leader_cause = fields.bytes(); break;
      case 18: node.leases = fields.value(); break;
      case 19: ok = read_event(fields.bytes(), node.events.emplace_back()); break;
      case 20: ok = read_sample(fields.bytes(), node.samples.emplace_back()); break;
      case 21: ok = read_sent(fields.bytes(), node.sent); break;
      case 22: ok = read_tree_member(fields.bytes(), node.tree.emplace_back()); break;
      case 23: node.health = health::decode_report(fields.bytes()); break;
      default: break;
    }
  }
  return ok && fields.ok();
}

/// A repeated number, packed or not.
bool read_numbers(codec::FieldReader& field, std::vector<std::uint64_t>& out) {
  if (field.type() == codec::WireType::varint) {
    out.push_back(field.value());
    return true;
  }
  std::uint64_t value = 0;
  unsigned shift = 0;
  for (const char c : field.bytes()) {
    const auto byte = static_cast<unsigned char>(c);
    value |= static_cast<std::uint64_t>(byte & 0x7FU) << shift;
    shift += 7;
    if (byte < 0x80) {
      out.push_back(value);
      value = shift = 0;
    } else if (shift > 63) {
      return false;
    }
  }
  return shift == 0;
}

std::string joined(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) {
    text += (text.empty() ? "" : ",") + word;
  }
  return text.empty() ? "-" : text;
}

void append_number(std::string& message, std::uint32_t field, std::uint64_t value) {
  codec::append_varint(message, field << 3);
  codec::append_varint(message, value);
}

/// A text, or a message inside this one.
void append_bytes(std::string& message, std::uint32_t field, std::string_view bytes) {
  codec::append_varint(message, field << 3 | 2U);
  codec::append_varint(message, bytes.size());
  message += bytes;
}

/// `urls`: separated by commas.
void append_urls(std::string& message, std::uint32_t field, std::string_view urls) {
  while (!urls.empty()) {
    const std::size_t comma = urls.find(',');
    append_bytes(message, field, urls.substr(0, comma));
    urls = comma == std::string_view::npos ? std::string_view() : urls.substr(comma + 1);
  }
}

}  // namespace

std::string role_of(const MembershipView& view, const MemberLine& member) {
  const bool stays = std::ranges::find(view.voters, member.id) != view.voters.end();
  const bool leaves = std::ranges::find(view.outgoing_voters, member.id) != view.outgoing_voters.end();
  if (member.id == view.leader) {
    return "leader";
  }
  if (!stays && !leaves) {
    return member.joining ? "voter soon" : "learner";
  }
  return view.outgoing_voters.empty() || (stays && leaves) ? "voter" : stays ? "voter (comes)" : "voter (leaves)";
}

std::string tree_role_of(const MembershipView& view, std::uint64_t member) {
  const auto found = std::ranges::find(view.node.tree, member, &TreeMember::id);
  if (found == view.node.tree.end()) {
    return "";
  }
  return found->weight != 0 ? "weight " + std::to_string(found->weight) + " in group " + std::to_string(found->group)
         : found->votes     ? "voter"
                            : "observer";
}

std::string state_of(const MembershipView& view, const MemberLine& member) {
  if (member.name.empty()) {
    return "never started";
  }
  if (member.unreachable) {
    return "does not answer";
  }
  if (!view.told_by_leader) {
    return "-";
  }
  return member.match >= view.commit ? "up to date" : std::to_string(view.commit - member.match) + " entries behind";
}

std::string hex_text(std::uint64_t id) {
  char text[17];
  std::snprintf(text, sizeof text, "%llx", static_cast<unsigned long long>(id));
  return text;
}

Result<const MemberLine*> MembershipView::find(std::string_view name) const {
  const MemberLine* found = nullptr;
  for (const MemberLine& member : members) {
    if (hex_text(member.id) == name) {
      return &member;
    }
    if (member.name == name || std::ranges::find(member.peer_urls, name) != member.peer_urls.end()) {
      if (found != nullptr) {
        return fail(ErrorCode::invalid, "several members are called " + std::string(name) +
                                            "; say which by its id, as `quorate member list` shows it");
      }
      found = &member;
    }
  }
  if (found == nullptr) {
    return fail(ErrorCode::not_found, "no member is called " + std::string(name) +
                                          "; `quorate member list` shows names and ids, `quorate member add` adds one");
  }
  return found;
}

const MemberLine* MembershipView::find(std::uint64_t id) const {
  const auto found = std::ranges::find(members, id, &MemberLine::id);
  return found == members.end() ? nullptr : &*found;
}

std::string MembershipView::label(std::uint64_t id) const {
  const MemberLine* member = find(id);
  return member == nullptr || member->name.empty() ? hex_text(id) : member->name;
}

bool MembershipView::votes(std::uint64_t id) const { return std::ranges::find(voters, id) != voters.end(); }

std::optional<MembershipView> read_membership_view(std::string_view message) {
  MembershipView view;
  codec::FieldReader fields(message);
  bool ok = true;
  while (ok && fields.next()) {
    switch (fields.number()) {
      case 1: view.leader = fields.value(); break;
      case 2: view.commit = fields.value(); break;
      case 3: view.told_by_leader = fields.boolean(); break;
      case 4: ok = read_numbers(fields, view.voters); break;
      case 5: ok = read_numbers(fields, view.outgoing_voters); break;
      case 6: ok = read_member(fields.bytes(), view.members.emplace_back()); break;
      case 7: view.quorum_sizes.phase_1 = static_cast<std::uint32_t>(fields.value()); break;
      case 8: view.quorum_sizes.phase_2 = static_cast<std::uint32_t>(fields.value()); break;
      case 9: ok = read_node(fields.bytes(), view.node); break;
      default: break;
    }
  }
  return ok && fields.ok() ? std::optional(std::move(view)) : std::nullopt;
}

std::string encode_history_request(std::int64_t since_ms) {
  std::string message;
  append_number(message, 1, static_cast<std::uint64_t>(since_ms));
  return message;
}

std::string encode_messages_request(const std::map<std::uint64_t, std::uint64_t>& seen) {
  std::string numbers;
  for (const auto& [member, number] : seen) {
    std::string entry;
    append_number(entry, 1, member);
    append_number(entry, 2, number);
    append_bytes(numbers, 1, entry);
  }
  std::string message;
  append_bytes(message, 2, numbers);
  return message;
}

std::string encode_set_request(const std::vector<std::uint64_t>& voters) {
  std::string message;
  for (const std::uint64_t voter : voters) {
    append_number(message, 1, voter);
  }
  return message;
}

std::string encode_add_learner_request(std::string_view peer_urls) {
  std::string message;
  append_urls(message, 1, peer_urls);
  return message;
}

std::string encode_member_request(std::uint64_t id, std::string_view peer_urls) {
  std::string message;
  append_number(message, 1, id);
  append_urls(message, 2, peer_urls);
  return message;
}

std::string describe_members(const MembershipView& view) {
  std::vector<std::vector<std::string>> rows = {{"ID", "NAME", "ROLE", "STATE", "PEER URLS", "CLIENT URLS"}};
  for (const MemberLine& member : view.members) {
    rows.push_back({hex_text(member.id), member.name.empty() ? "-" : member.name, role_of(view, member),
                    state_of(view, member), joined(member.peer_urls), joined(member.client_urls)});
  }
  if (!view.node.tree.empty()) {
    rows[0].insert(rows[0].begin() + 3, "ZOOKEEPER");
    for (std::size_t i = 0; i < view.members.size(); ++i) {
      rows[i + 1].insert(rows[i + 1].begin() + 3, tree_role_of(view, view.members[i].id));
    }
  }
  return table_of(std::move(rows));
}

std::string table_of(std::vector<std::vector<std::string>> rows) {
  std::vector<std::size_t> widths(rows[0].size(), 0);
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::string text;
  for (auto& row : rows) {
    for (std::size_t i = 0; i + 1 < row.size(); ++i) {
      row[i].resize(widths[i] + 2, ' ');
      text += row[i];
    }
    text += row.back() + "\n";
  }
  return text;
}

std::string describe_quorum(const MembershipView& view, const std::vector<std::uint64_t>& voters) {
  std::string names;
  for (const std::uint64_t id : voters) {
    names += (names.empty() ? "" : ", ") + view.label(id);
  }
  const std::string phase_1 = "any " + std::to_string(view.quorum_sizes.phase_1_of(voters.size()));
  const std::string phase_2 = "any " + std::to_string(view.quorum_sizes.phase_2_of(voters.size()));
  return (view.quorum_sizes.are_majorities() ? phase_1 : phase_1 + " (phase 1) and " + phase_2 + " (phase 2)") +
         " of " + names;
}

std::string describe_lost_leader(const MembershipView& view) {
  if (view.leader != 0 || !view.needs_leader()) {
    return "";
  }
  const auto reachable = static_cast<std::size_t>(std::ranges::count_if(
      view.members, [&](const MemberLine& member) { return view.votes(member.id) && !member.unreachable; }));
  return "No leader: " +
         health::reachable_text(reachable, view.voters.size(), view.quorum_sizes.larger_of(view.voters.size()));
}

std::string members_as_json(const MembershipView& view) {
  std::vector<std::string> members;
  for (const MemberLine& member : view.members) {
    json::Object out;
    out.add("id", json::text(hex_text(member.id)))
        .add("name", json::text(member.name))
        .add("role", json::text(role_of(view, member)))
        .add("state", json::text(state_of(view, member)))
        .add("peer_urls", json::texts(member.peer_urls))
        .add("client_urls", json::texts(member.client_urls));
    if (const std::string role = tree_role_of(view, member.id); !role.empty()) {
      out.add("zookeeper", json::text(role));
    }
    members.push_back(out.done());
  }
  return json::list(members);
}

}  // namespace quorate
