#include "node/copied_disks/second_cluster_check.h"

#include <string>
#include <utility>
#include <vector>

#include "cluster/start/second_cluster.h"

namespace quorate::node {
namespace {

constexpr int kTimeoutsBetweenChecks = 3;

}  // namespace

SecondClusterCheck::SecondClusterCheck(NodeAccess& node, env::Transport& transport)
    : node_(node),
      transport_(transport),
      settings_(node.options().start),
      timer_(node.context().loop, Callback<>::to<&SecondClusterCheck::on_tick>(this)) {
  timer_.arm(node.context().clock.now() + node.context().election_timeout);
}

cluster::CurrentMembers SecondClusterCheck::current() const {
  return cluster::current_members(node_.identity(), node_.member_sync().members());
}

void SecondClusterCheck::on_tick(std::uint64_t) {
  const NodeContext& context = node_.context();
  timer_.arm(context.clock.now() + kTimeoutsBetweenChecks * context.election_timeout);
  if (const std::optional<cluster::AutoJoinConfig>& config = node_.options().auto_join) {
    settings_.listed = config->read_list();
  }
  std::vector<std::string> addresses = cluster::strangers_in(settings_, current());
  if (addresses.empty()) {
    return;
  }
  query_ = std::make_unique<peer::MembersQuery>(context.loop, context.clock, transport_, [this] { on_responses(); });
  query_->join_as(settings_.name);
  query_->send_query(std::move(addresses), (kTimeoutsBetweenChecks - 1) * context.election_timeout);
}

void SecondClusterCheck::on_responses() {
  const std::vector<cluster::PeerReport> reports =
      cluster::read_reports(query_->outcomes(), settings_.name, [](const auto&) { return std::string(); });
  if (const Status checked = cluster::check_no_second_cluster(settings_, node_.identity().cluster, current(), reports);
      !checked) {
    node_.stop_with(checked.error());
  }
}

}  // namespace quorate::node
