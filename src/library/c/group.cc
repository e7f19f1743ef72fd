// The calls on a group.

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "library/c/boundary.h"
#include "library/c/state_machine.h"

namespace quorate::library::c {
namespace {

std::string bytes_of(const void* data, std::size_t size) {
  return size == 0 ? std::string() : std::string(static_cast<const char*>(data), size);
}

v1::Pending<std::string> submit(const quorate_group& handle, std::string command, std::optional<v1::Once> once) {
  StateMachine::prepare_check(handle.functions);
  return once ? handle.group.submit(std::move(command), *once) : handle.group.submit(std::move(command));
}

auto reader_of(const void* query, std::size_t size) {
  return [bytes = bytes_of(query, size)](const StateMachine& state_machine) { return state_machine.query(bytes); };
}

}  // namespace

extern "C" {

quorate_code quorate_group_open(quorate_node* node, uint32_t number, const quorate_state_machine* state_machine,
                                quorate_group** group, quorate_result* error) {
  *group = nullptr;
  return guarded(error, [&]() -> v1::Result<void> {
    const auto functions = copy_sized(state_machine, "quorate_state_machine");
    if (!functions) return functions.error();
    if (const v1::Result<void> valid = StateMachine::validate(*functions); !valid) return valid;
    const auto opened = node->node.group<StateMachine>(number, *functions);
    if (!opened) return opened.error();
    *group = new quorate_group{*opened, *functions};
    return {};
  });
}

quorate_group* quorate_group_with_timeout(quorate_group* group, uint64_t timeout_ms) {
  const std::chrono::milliseconds timeout(std::min<std::uint64_t>(timeout_ms, INT64_MAX));
  return make_handle<quorate_group>(
      [&] { return quorate_group{group->group.with_timeout(timeout), group->functions}; });
}

void quorate_group_free(quorate_group* group) { delete group; }

quorate_pending* quorate_group_submit(quorate_group* group, const void* command, size_t size) {
  return make_handle([&] { return submit(*group, bytes_of(command, size), std::nullopt); });
}

quorate_pending* quorate_group_submit_once(quorate_group* group, const void* command, size_t size, uint64_t session,
                                           uint64_t number) {
  return make_handle([&] { return submit(*group, bytes_of(command, size), v1::Once{session, number}); });
}

quorate_pending* quorate_group_read(quorate_group* group, const void* query, size_t size) {
  return make_handle([&] { return group->group.read(reader_of(query, size)); });
}

quorate_pending* quorate_group_read_local(quorate_group* group, const void* query, size_t size) {
  return make_handle([&] { return group->group.read_local(reader_of(query, size)); });
}

quorate_pending* quorate_group_read_stale(quorate_group* group, const void* query, size_t size) {
  return make_handle([&] { return group->group.read_stale(reader_of(query, size)); });
}

quorate_pending* quorate_group_open_session(quorate_group* group) {
  return make_handle([&] { return group->group.open_session(); });
}

quorate_pending* quorate_group_backup(quorate_group* group, const char* file) {
  return make_handle([&] { return group->group.backup(file); });
}

quorate_pending* quorate_group_save(quorate_group* group) {
  return make_handle([&] { return group->group.save(); });
}

quorate_pending* quorate_group_close_session(quorate_group* group, uint64_t session) {
  return make_handle([&] { return group->group.close_session(session); });
}

quorate_pending* quorate_group_transfer_leadership(quorate_group* group, const char* member) {
  return make_handle([&] { return group->group.transfer_leadership(member); });
}

}  // extern "C"
}  // namespace quorate::library::c
