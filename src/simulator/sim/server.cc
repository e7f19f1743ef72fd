#include "simulator/sim/server.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {
namespace {

/// Describes a step in the repair of a rollback or a fork; empty for other events.
std::string history_event_text(const TraceEvent& event) {
  const std::string place = " at index " + std::to_string(event.b) + " of group " + std::to_string(event.a);
  if (event.name == "group.rolled_back") {
    return " has proof of its rollback from " + short_name_of(NodeId(event.a));
  }
  if (event.name == "group.rollback_repaired") {
    return " has repaired its rollback";
  }
  if (event.name == "group.fork_found") {
    return " finds a fork" + place;
  }
  return event.name == "group.quarantined" ? " is quarantined" + place : "";
}

}  // namespace

std::string peer_url_of(std::uint64_t host) {
  return "http://" + Network::address_of(static_cast<std::uint32_t>(host));
}

std::string short_name_of(NodeId member) {
  return member.value() <= UINT8_MAX ? "n" + std::to_string(member.value()) : hex(member.value()).substr(0, 4);
}

Server::Server(Cluster& cluster, Random random, std::optional<cluster::ClusterIdentity> identity)
    : cluster_(cluster),
      random_(random),
      identity_(std::move(identity)),
      directory_(std::make_unique<NodeDirectory>(new_directory())),
      number_(cluster.host_count() + 1) {}

bool Server::is_linked_to(const Server& other) const {
  return is_member() && std::ranges::any_of(host().links(), [&other](const peer::LinkStatus& link) {
           return link.up && link.instance == other.instance_;
         });
}

node::Service* Server::find_service(std::string_view service_name) const {
  const auto found = std::ranges::find(node().services(), service_name, &node::Service::name);
  return found == node().services().end() ? nullptr : found->get();
}

// ---- the process ----------------------------------------------------------------------------------------

void Server::begin_process() {
  ++incarnations_;
  active_directory().disk->set_owner(process());
  env_ = std::make_unique<NodeEnv>(cluster_.queue(), process(), random_.split("process"), clock);
  compressor_.emplace(*env_, *env_);
  transport_ = cluster_.network().transport(process());
}

Status Server::start() {
  QUORATE_ASSERT(env_ == nullptr, "a host runs one process at a time", number_);
  Disk& active = *active_directory().disk;
  active.accept_writes();  // an operator repairs a failed or full disk before the restart
  active.behaviour.writes_in_order = cluster_.settings().writes_in_order;
  begin_process();
  const Status started = open();
  if (!started) {
    end(false);
  }
  return started;
}

void Server::end(bool loses_power) {
  ++incarnations_;
  close();
  has_stopped = false;
  transport_.reset();
  compressor_.reset();
  env_.reset();
  if (loses_power) {
    active_directory().disk->on_power_loss();
    cluster_.network().on_power_loss(number_);
  } else {
    active_directory().disk->on_process_crash();
    cluster_.network().on_process_crash(number_);
  }
  impostor_.reset();
}

void Server::renew_process() {
  end(false);
  begin_process();
}

peer::ProcessInstance Server::next_instance() {
  NodeDirectory& active = active_directory();
  active.incarnation = active.incarnation.next();
  return instance_ = {active.incarnation, active.data_dir_id, random_.next()};
}

group::Environment Server::environment(env::RecordStore& records) {
  return {*env_, *env_, *env_, *active_directory().disk, *transport_, records, *this, &*compressor_};
}

// ---- directories ----------------------------------------------------------------------------------------

NodeDirectory Server::new_directory() { return {cluster_.queue(), random_.split("disk")}; }

NodeDirectory Server::copy_directory() { return directory_->copy(cluster_.queue(), random_.split("copy")); }

std::function<void()> Server::snapshot_disk() {
  return [this, copy = std::make_shared<NodeDirectory>(copy_directory())] {
    former_directories_.push_back(std::exchange(directory_, std::make_unique<NodeDirectory>(std::move(*copy))));
  };
}

void Server::end_quarantine() {
  directory_->has_rejoined = true;
  directory_->records = std::make_unique<env::MemoryRecords>();
  bool is_done = true;
  for (const std::string& name : disk().list("log").value_or(std::vector<std::string>())) {
    is_done = is_done && disk().remove("log/" + name);
  }
  QUORATE_ASSERT(is_done && disk().sync_directory("log") && group::Host::end_quarantine(disk()), "the disk works");
}

void Server::copy_disk_of(Server& other) {
  directory_ = std::make_unique<NodeDirectory>(other.copy_directory());
  identity_ = other.identity_;
}

void Server::begin_impostor(NodeDirectory directory) {
  impostor_ = std::make_unique<NodeDirectory>(std::move(directory));
  (void)start();
}

void Server::end_impostor() {
  if (has_impostor()) {
    end(false);
  }
}

// ---- events ---------------------------------------------------------------------------------------------

void Server::on_notice(const node::Notice& notice) {
  if (!cluster_.is_verbose()) {
    return;
  }
  std::string text = name() + " says: " + std::string(notice.message);
  for (const auto& [field, value] : notice.fields) {
    text += field == "next" || field == "do" || field == "means" ? "" : "; " + std::string(field) + " " + value;
  }
  cluster_.log_detail(text);
}

void Server::on_failed(const Error& reason) {
  has_stopped = true;
  if (is_observed()) {
    cluster_.on_stopped(*this, reason);
  } else {
    last_error = reason.text;
  }
}

void Server::on_must_restart(const Error& reason) {
  has_stopped = true;
  if (!has_impostor()) {
    cluster_.on_must_restart(*this, reason);
  }
}

void Server::on_removed(std::string_view /*reason*/) {
  if (is_observed()) {
    cluster_.on_removed(*this);
  }
}

void Server::trace(const TraceEvent& event) {
  cluster_.trace(event);
  if (event.name == std::string_view(node::kReplicasDifferTrace)) {
    cluster_.fail_always("I-24: the consistency check of " + name() + " found different states in group " +
                         std::to_string(event.a) + " at log index " + std::to_string(event.b));
  }
  if (cluster_.is_verbose()) {
    if (const std::string text = history_event_text(event); !text.empty()) {
      cluster_.log_event(name() + text);
    }
    cluster_.log_detail(name() + " trace " + std::string(event.name) + " " + std::to_string(event.a) + " " +
                        std::to_string(event.b));
  }
}

}  // namespace quorate::sim
