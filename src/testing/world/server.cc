#include "testing/world/server.h"

#include <utility>

#include "base/assert.h"
#include "testing/world/fleet.h"

namespace quorate::sim {

std::string peer_url_of(NodeId member) {
  return "http://" + Network::address_of(static_cast<std::uint32_t>(member.value()));
}

Server::Server(node::ClusterIdentity identity, Fleet& fleet, Random random)
    : identity_(std::move(identity)),
      fleet_(fleet),
      random_(random),
      directory_(fleet.queue(), random_.split("disk")) {}

Status Server::start() {
  QUORATE_ASSERT(!is_running(), "a machine runs one process at a time", id());
  ++incarnations_;
  directory_.incarnation = directory_.incarnation.next();
  directory_.disk->set_owner(process());
  env_ = std::make_unique<NodeEnv>(fleet_.queue(), process(), random_.split("process"), clock);
  transport_ = fleet_.network().transport(process());
  const Status started = open();
  if (!started) {
    end(false);
  }
  return started;
}

void Server::end(bool loses_power) {
  ++incarnations_;
  close();
  transport_.reset();
  env_.reset();
  if (loses_power) {
    directory_.disk->on_power_loss();
    fleet_.network().on_power_loss(number());
  } else {
    directory_.disk->on_process_crash();
    fleet_.network().on_process_crash(number());
  }
}

node::NodeOptions Server::completed(node::NodeOptions options) {
  options.identity = identity_;
  options.published = {name()};
  options.host.mesh.instance = {directory_.incarnation, directory_.data_dir_id, random_.next()};
  options.host.mesh.listen_addresses = {Network::address_of(number())};
  options.host.mesh.reconnect_max = fleet_.election_timeout();
  options.host.records_quarantined = directory_.records_quarantined;
  return options;
}

group::Environment Server::environment(env::RecordStore& records) {
  return {*env_, *env_, *env_, *directory_.disk, *transport_, records, *this};
}

void Server::on_notice(const node::Notice& notice) {
  std::string text = name() + " says: " + std::string(notice.message);
  for (const auto& [field, value] : notice.fields) {
    text += field == "next" || field == "do" || field == "means" ? "" : "; " + std::string(field) + " " + value;
  }
  fleet_.log_event(text);
}

void Server::on_failed(const Error& reason) { fleet_.on_stopped(*this, reason); }

void Server::on_removed(std::string_view /*reason*/) { fleet_.on_removed(*this); }

void Server::trace(const TraceEvent& event) {
  fleet_.trace(event);
  if (fleet_.is_verbose()) {
    fleet_.log_event(name() + " trace " + std::string(event.name) + " " + std::to_string(event.a) + " " +
                     std::to_string(event.b));
  }
}

}  // namespace quorate::sim
