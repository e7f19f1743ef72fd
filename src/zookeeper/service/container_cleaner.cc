#include "zookeeper/service/container_cleaner.h"

#include <algorithm>
#include <utility>

#include "zookeeper/tree/jute.h"

namespace quorate::service {

using znode::NodeExtra;
using znode::NodeIndex;
using znode::Tree;

bool Cleaner::has_work() const {
  return parts_.leadership.is_leader() && !parts_.is_stopped &&
         (store_.tree().has_owned(Tree::kContainer) || store_.tree().has_owned(Tree::kTimeToLive));
}

void Cleaner::look() {
  if (!timer_.is_armed() && has_work()) {
    timer_.arm(parts_.clock.now() + config_.clean_interval);
  }
}

std::vector<std::string> Cleaner::find_ended() const {
  const Tree& tree = store_.tree();
  const std::int64_t now = parts_.clock.wall().unix_ms;
  std::vector<std::string> paths;
  const auto add_if = [&](std::int64_t owner, const auto& has_ended) {
    for (const NodeIndex node : tree.owned_by(owner)) {
      const NodeExtra extra = tree.nodes().extra(node);
      if (extra.child_count == 0 && paths.size() < config_.max_cleaned && has_ended(node, extra)) {
        paths.push_back(tree.nodes().path(node));
      }
    }
  };
  // A container that never had a child may still get one.
  add_if(Tree::kContainer, [&](NodeIndex node, const NodeExtra& extra) {
    const std::int64_t unused_ms = config_.unused_container_time.count();
    return extra.created_children > 0 || (unused_ms > 0 && tree.nodes().history(node).modified_ms < now - unused_ms);
  });
  add_if(Tree::kTimeToLive, [&](NodeIndex node, const NodeExtra& extra) {
    return tree.nodes().history(node).modified_ms < now - (extra.owner & Tree::kMaxTimeToLive);
  });
  std::ranges::sort(paths);
  return paths;
}

void Cleaner::clean(std::uint64_t) {
  if (!has_work()) {
    return;
  }
  for (const std::string& path : find_ended()) {
    codec::JuteWriter body;
    body.string(path);
    engine_.write_own(std::to_underlying(znode::CommandKind::tool),
                      encode(znode::ToolCommand{std::to_underlying(znode::Operation::delete_container), body.view()}),
                      AnswerTo::to<&Cleaner::on_deleted>(this));
  }
  look();
}

}  // namespace quorate::service
