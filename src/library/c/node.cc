// Options, and the calls on a node.

#include <map>
#include <utility>
#include <vector>

#include "library/c/boundary.h"

namespace quorate::library::c {
namespace {

static_assert(QUORATE_RAFT == std::to_underlying(v1::Protocol::raft) &&
              QUORATE_MULTI_PAXOS == std::to_underlying(v1::Protocol::multi_paxos) &&
              QUORATE_ZAB == std::to_underlying(v1::Protocol::zab));
static_assert(QUORATE_INFO == std::to_underlying(v1::Severity::info) &&
              QUORATE_WARNING == std::to_underlying(v1::Severity::warning) &&
              QUORATE_ERROR == std::to_underlying(v1::Severity::error));

std::string text_of(const char* text) { return text == nullptr ? "" : text; }

std::vector<std::string> names_of(const char* const* list) {
  std::vector<std::string> names;
  while (list != nullptr && *list != nullptr) names.emplace_back(*list++);
  return names;
}

std::map<v1::GroupNumber, v1::Path> paths_of(const uint32_t* groups, const char* const* paths, size_t count) {
  std::map<v1::GroupNumber, v1::Path> by_group;
  for (std::size_t i = 0; i < count; ++i) by_group[groups[i]] = paths[i];
  return by_group;
}

template <class Field>
void set_unless_zero(Field& field, std::uint64_t value) {
  if (value != 0) field = Field(value);
}

void set_callbacks(v1::Options& options, const quorate_options& given) {
  if (given.on_log != nullptr) {
    options.on_log = [given](v1::Severity severity, std::string_view line) {
      given.on_log(given.context, static_cast<quorate_severity>(severity), std::string(line).c_str());
    };
  }
  if (given.on_leader != nullptr) {
    options.on_leader = [given](v1::GroupNumber group, std::string_view leader) {
      given.on_leader(given.context, group, std::string(leader).c_str());
    };
  }
  if (given.on_members != nullptr) {
    options.on_members = [given](const std::vector<v1::MemberStatus>& members) {
      given.on_members(given.context, MemberList(members).data());
    };
  }
  if (given.max_version != nullptr) {
    options.max_version = [given](v1::GroupNumber group) { return given.max_version(given.context, group); };
  }
  if (given.frees_space != nullptr) {
    options.frees_space = [given](v1::GroupNumber group, std::string_view command) {
      return given.frees_space(given.context, group, command.data(), command.size());
    };
  }
}

v1::Options options_of(const quorate_options& given) {
  v1::Options options{.name = text_of(given.name), .directory = text_of(given.directory)};
  for (const quorate_member& member : std::span(given.members, given.member_count)) {
    options.members.push_back({text_of(member.name), text_of(member.address)});
  }
  options.join = given.join;
  options.bootstrap_with_majority = given.bootstrap_with_majority;
  options.apply_on_loop = given.apply_on_loop;
  options.protocol = static_cast<v1::Protocol>(given.protocol);
  options.listen = text_of(given.listen);
  options.metadata = text_of(given.metadata);
  options.max_cluster_version = text_of(given.max_cluster_version);
  if (given.tls_certificate != nullptr || given.tls_key != nullptr || given.tls_authority != nullptr) {
    options.tls = {text_of(given.tls_certificate), text_of(given.tls_key), text_of(given.tls_authority)};
  }
  set_unless_zero(options.timeout, given.timeout_ms);
  set_unless_zero(options.election_timeout, given.election_timeout_ms);
  set_unless_zero(options.session_timeout, given.session_timeout_s);
  set_unless_zero(options.max_command_bytes, given.max_command_bytes);
  set_unless_zero(options.save_after_bytes, given.save_after_bytes);
  set_unless_zero(options.state_machine_threads, given.state_machine_threads);
  set_unless_zero(options.close_timeout, given.close_timeout_ms);
  if (given.leader_priority != nullptr) options.leader_priority = *given.leader_priority;
  if (given.disk_reserve_bytes != nullptr) options.disk_reserve_bytes = *given.disk_reserve_bytes;
  if (given.compare_interval_ms != nullptr) {
    options.compare_interval = std::chrono::milliseconds(*given.compare_interval_ms);
  }
  set_callbacks(options, given);
  return options;
}

template <class Function>
quorate_code with_options(const quorate_options* options, quorate_result* error, const Function& function) {
  return guarded(error, [&]() -> decltype(function(v1::Options())) {
    const auto given = copy_sized(options, "quorate_options");
    if (!given) return given.error();
    if (given->protocol > QUORATE_ZAB) return v1::Error{v1::ErrorCode::refused, "quorate_options.protocol is unknown"};
    return function(options_of(*given));
  });
}

}  // namespace

extern "C" {

quorate_code quorate_node_open(const quorate_options* options, quorate_node** node, quorate_result* error) {
  *node = nullptr;
  return with_options(options, error, [&](const v1::Options& converted) -> v1::Result<void> {
    v1::Result<v1::Node> opened = v1::Node::open(converted);
    if (!opened) return opened.error();
    *node = new quorate_node{std::move(*opened)};
    return {};
  });
}

quorate_code quorate_node_restore(const quorate_options* options, const uint32_t* groups, const char* const* backups,
                                  size_t count, quorate_result* error) {
  return with_options(options, error, [&](const v1::Options& converted) {
    return v1::Node::restore(converted, paths_of(groups, backups, count));
  });
}

quorate_code quorate_node_import_files(const quorate_options* options, const uint32_t* groups,
                                       const char* const* directories, size_t count, quorate_result* error) {
  return with_options(options, error, [&](const v1::Options& converted) {
    return v1::Node::import_files(converted, paths_of(groups, directories, count));
  });
}

quorate_code quorate_node_plan_cluster_recovery(const quorate_options* options, quorate_result* result) {
  return with_options(options, result, v1::Node::plan_cluster_recovery);
}

quorate_code quorate_node_recover(const quorate_options* options, quorate_result* error) {
  return with_options(options, error, v1::Node::recover);
}

quorate_code quorate_node_close(quorate_node* node, quorate_result* error) {
  return guarded(error, [&]() -> v1::Result<void> { return node->node.close(); });
}

void quorate_node_free(quorate_node* node) { delete node; }

quorate_pending* quorate_node_add_member(quorate_node* node, const char* name, const char* address) {
  return make_handle([&] { return node->node.add_member({name, address}); });
}

quorate_pending* quorate_node_add_learner(quorate_node* node, const char* name, const char* address) {
  return make_handle([&] { return node->node.add_learner({name, address}); });
}

quorate_pending* quorate_node_promote_member(quorate_node* node, const char* name) {
  return make_handle([&] { return node->node.promote_member(name); });
}

quorate_pending* quorate_node_demote_member(quorate_node* node, const char* name) {
  return make_handle([&] { return node->node.demote_member(name); });
}

quorate_pending* quorate_node_update_member(quorate_node* node, const char* name, const char* address) {
  return make_handle([&] { return node->node.update_member({name, address}); });
}

quorate_pending* quorate_node_remove_member(quorate_node* node, const char* name) {
  return make_handle([&] { return node->node.remove_member(name); });
}

quorate_pending* quorate_node_can_stop(quorate_node* node, const char* name) {
  return make_handle([&] { return node->node.can_stop(name); });
}

quorate_pending* quorate_node_place_group(quorate_node* node, uint32_t group, const char* const* voters,
                                          const char* const* learners) {
  return make_handle([&] { return node->node.place_group(group, {names_of(voters), names_of(learners)}); });
}

quorate_pending* quorate_node_delete_group(quorate_node* node, uint32_t group) {
  return make_handle([&] { return node->node.delete_group(group); });
}

quorate_pending* quorate_node_cancel_move(quorate_node* node, uint32_t group) {
  return make_handle([&] { return node->node.cancel_move(group); });
}

quorate_pending* quorate_node_move_progress(quorate_node* node, uint32_t group) {
  return make_handle([&] { return node->node.move_progress(group); });
}

quorate_pending* quorate_node_plan_recovery(quorate_node* node, uint32_t group) {
  return make_handle([&] { return node->node.plan_recovery(group); });
}

quorate_pending* quorate_node_recover_group(quorate_node* node, uint32_t group, uint64_t plan) {
  return make_handle([&] { return node->node.recover_group({group, plan}); });
}

quorate_pending* quorate_node_backup_set_aside(quorate_node* node, uint32_t group, const char* file) {
  return make_handle([&] { return node->node.backup_set_aside(group, file); });
}

quorate_pending* quorate_node_delete_set_aside(quorate_node* node, uint32_t group) {
  return make_handle([&] { return node->node.delete_set_aside(group); });
}

quorate_code quorate_node_metrics(quorate_node* node, quorate_result* result) try {
  return give(result, QUORATE_OK, node->node.metrics(), QUORATE_IO);
} catch (const std::exception& exception) {
  return give(result, QUORATE_IO, exception.what(), QUORATE_IO);
}

}  // extern "C"
}  // namespace quorate::library::c
