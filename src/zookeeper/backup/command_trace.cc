#include <map>
#include <span>
#include <utility>

#include "backup/log_replay.h"
#include "zookeeper/backup/adapter.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {
namespace {

using backup::KeyEvent;

bool is_in_subtree(ByteView path, ByteView top) {
  return top == "/" || path == top || (path.starts_with(top) && path[top.size()] == '/');
}

/// Like OfflineState::list(), it leaves out /zookeeper unless the scope is below it.
bool is_in_scope(ByteView path, const backup::KeyScope& scope) {
  constexpr ByteView kInternal = "/zookeeper";
  if (is_in_subtree(path, kInternal) && is_in_subtree(kInternal, scope.key)) {
    return false;
  }
  return scope.is_exact ? path == scope.key : is_in_subtree(path, scope.key);
}

/// Empty if the command deletes the znode by its name.
std::string_view cause_of_deletion(const tree::Store& store, ByteView bytes) {
  const group::Command command = group::decode_command(bytes).value_or(group::Command());
  const auto kind = static_cast<tree::CommandKind>(command.header.kind);
  if (store.closing_session() != 0) {
    return kind == tree::CommandKind::expire ? "session expired" : "session closed";
  }
  const auto tool = kind == tree::CommandKind::tool ? tree::decode_tool(command.request) : std::nullopt;
  const bool is_cleanup = tool && tool->operation == std::to_underlying(tree::Operation::delete_container);
  return is_cleanup ? "container or TTL expired" : "";
}

/// Reports the changes of the transaction that the tree has just applied.
void report_transaction(const tree::Store& store, EntryId id, ByteView command, const backup::KeyScope& scope,
                        const backup::ReportEvent& report) {
  using enum tree::Change::Kind;
  const std::span<const tree::Change> changes = store.tree().changes();
  std::map<ByteView, const tree::Change*> last_changes;  // of the paths in scope
  for (const tree::Change& change : changes) {
    if (is_in_scope(change.path, scope)) {
      last_changes[change.path] = &change;
    }
  }
  // The store takes the zxid for the end of a session only after its last ephemeral znode.
  const std::int64_t zxid = store.closing_session() != 0 ? store.next_zxid(id.term) : store.zxid();
  for (const tree::Change& change : changes) {
    const auto last = last_changes.find(change.path);
    if (last == last_changes.end()) {
      continue;
    }
    KeyEvent event{.kind = change.kind == created ? KeyEvent::Kind::created : KeyEvent::Kind::changed,
                   .key = change.path,
                   .version = zxid};
    if (change.kind == erased) {
      event.kind = KeyEvent::Kind::deleted;
      event.detail = cause_of_deletion(store, command);
    } else if (last->second != &change) {
      event.detail = "replaced in the same multi";  // the tree has only the last value
    } else {
      event.value = store.tree().image(store.tree().nodes().find(change.path)).data;
      event.detail = change.kind == acl_set ? "ACL" : "";
    }
    report(std::move(event));
  }
}

}  // namespace

/// A command can have several transactions, so each is reported from inside apply().
Status trace_command(group::OfflineState& state, EntryId id, const Buffer& command, const backup::KeyScope& scope,
                     const backup::ReportEvent& report) {
  const auto& store = static_cast<const tree::Store&>(state.machine());
  std::size_t seen = 0;  // of the changes of the current transaction
  return backup::apply_observed(state, id, command, [&](ByteView) {
    if (++seen == store.tree().changes().size()) {
      seen = 0;
      report_transaction(store, id, command.view(), scope, report);
    }
  });
}

}  // namespace quorate::zookeeper
