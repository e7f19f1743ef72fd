#include "zookeeper/service/container_manager.h"

#include <algorithm>
#include <utility>

#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {

using tree::NodeExtra;
using tree::NodeIndex;
using tree::Tree;

bool ContainerManager::has_work() const {
  return context_.leadership.is_leader() && !context_.is_stopped &&
         (store_.tree().has_owned(Tree::kContainer) || store_.tree().has_owned(Tree::kTimeToLive));
}

void ContainerManager::check() {
  if (!timer_.is_armed() && has_work()) {
    timer_.arm(context_.clock.now() + config_.container_check_interval);
  }
}

std::vector<std::string> ContainerManager::find_ended() const {
  const Tree& tree = store_.tree();
  const env::MajorityTime time = context_.clock.majority_time();
  const std::int64_t now = time.has_majority ? time.earliest.unix_ms : 0;
  constexpr std::size_t kMaxPathBytes = 4U << 20;  // further nodes wait for the next scan
  std::size_t bytes = 0;
  std::vector<std::string> paths;
  const auto is_full = [&] { return paths.size() >= config_.max_deleted_containers || bytes >= kMaxPathBytes; };
  const auto add_if = [&](std::int64_t owner, const auto& has_ended) {
    for (NodeIndex node = tree.first_owned(owner); node != tree::kNoNode && !is_full();) {
      const NodeExtra extra = tree.nodes().extra(node);
      if (extra.child_count == 0 && has_ended(node, extra)) {
        paths.push_back(tree.nodes().path(node));
        bytes += paths.back().size();
      }
      node = extra.next_owned;
    }
  };
  // A container that never had a child may still get one, so it is deleted only after `unused_container_time`.
  add_if(Tree::kContainer, [&](NodeIndex node, const NodeExtra& extra) {
    const std::int64_t unused_ms = config_.unused_container_time.count();
    return extra.created_children > 0 || (unused_ms > 0 && tree.nodes().history(node).mtime_ms < now - unused_ms);
  });
  add_if(Tree::kTimeToLive, [&](NodeIndex node, const NodeExtra& extra) {
    return tree.nodes().history(node).mtime_ms < now - (extra.owner & Tree::kMaxTimeToLive);
  });
  std::ranges::sort(paths);
  return paths;
}

void ContainerManager::clean(std::uint64_t) {
  if (!has_work()) {
    return;
  }
  for (const std::string& path : find_ended()) {
    tree::JuteWriter body;
    body.string(path);
    engine_.write_internal(
        std::to_underlying(tree::CommandKind::tool),
        encode(tree::ToolCommand{std::to_underlying(tree::Operation::delete_container), body.view()}),
        service::ResponseCallback::to<&ContainerManager::on_deleted>(this));
  }
  check();
}

}  // namespace quorate::zookeeper
