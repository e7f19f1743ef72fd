#include "testing/world/fleet.h"

#include <string>
#include <utility>

namespace quorate::sim {

Fleet::Fleet(Duration election_timeout, Print print, Random random, RunResult& result)
    : DataCenter(election_timeout, std::move(print), random, result, kMaxServers) {}

node::ClusterIdentity Fleet::next_identity(std::span<const NodeId> members, bool is_initial_member) const {
  node::ClusterIdentity identity{
      .cluster = ClusterId(1), .self = next_id(), .members = {}, .bootstrapped = is_initial_member};
  const std::size_t voters = members.size() >= 5 ? 5 : 3;
  for (const NodeId member : members) {
    identity.members.push_back(
        {member, "n" + std::to_string(member.value()), {peer_url_of(member)}, identity.members.size() < voters});
  }
  return identity;
}

Status Fleet::try_to_start(Server& server) {
  if (server.is_running() || server.is_gone) {
    return {};
  }
  log_event(server.name() + " starts");
  const Status started = server.start();
  if (started || started.error().code == ErrorCode::corrupt) {
    return started;
  }
  if (server.is_leaving && started.error().code == ErrorCode::foreign) {
    server.is_gone = true;
  } else {
    fail("a node that does not start: " + server.name() + ": " + started.error().text);
  }
  return {};
}

void Fleet::start(Server& server) {
  if (const Status started = try_to_start(server); !started) {
    fail("a node that does not start: " + server.name() + ": " + started.error().text);
  }
}

void Fleet::end(Server& server, bool loses_power) {
  server.end(loses_power);
  on_ended(server);
}

bool Fleet::runs(Owner process) {
  const Server& owner = server(NodeId(process.node));
  return owner.is_running() && owner.process().incarnation == process.incarnation;
}

void Fleet::on_stopped(Server& server, const Error& reason) {
  log_event(server.name() + " stops itself: " + reason.text);
  if (!is_expected_stop || !is_expected_stop(server, reason)) {
    fail("a node that stops itself: " + server.name() + ": " + reason.text);
  }
}

void Fleet::on_removed(Server& server) {
  if (!server.is_leaving) {
    fail("a removal: " + server.name() + " believes that it was removed");
  }
  queue_.schedule(now(), server.process(), Callback<>::to<&Fleet::end_removed>(this, server.number()));
}

void Fleet::end_removed(std::uint64_t number) {
  Server& removed = server(NodeId(number));
  log_event(removed.name() + " has learnt of its removal");
  end(removed, false);
  removed.is_gone = true;
}

Server* Fleet::any_server(Random& random) const {
  const auto found = servers([this](const Server& one) { return one.is_running() && !is_paused(one.number()); });
  return found.empty() ? nullptr : found[random.between(0, found.size() - 1)];
}

}  // namespace quorate::sim
