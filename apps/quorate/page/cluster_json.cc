#include "page/cluster_json.h"

#include <algorithm>
#include <utility>

#include "cluster/health.h"
#include "server/command_line/json.h"

namespace quorate {
namespace {

std::string id_text(std::uint64_t id) { return json::text(id == 0 ? "" : hex_text(id)); }

std::string member_as_json(const MembershipView& view, const MemberLine& member, const NodeAnswer* answer) {
  json::Object out;
  out.add("id", id_text(member.id))
      .add("name", json::text(view.label(member.id)))
      .add("role", json::text(role_of(view, member)))
      .add("votes", json::boolean(view.votes(member.id)))
      .add("started", json::boolean(!member.name.empty()))
      .add("linked", json::boolean(!member.unreachable))
      .add("can_be_asked", json::boolean(can_be_asked(member)))
      .add("client_urls", json::texts(member.client_urls))
      .add("peer_urls", json::texts(member.peer_urls));
  if (const std::string role = tree_role_of(view, member.id); !role.empty()) {
    out.add("zookeeper", json::text(role));
  }
  if (view.told_by_leader) {
    out.add("match", std::to_string(member.match));
  }
  if (answer == nullptr) {
    return out.add("answers", "false").done();
  }
  const NodeView& node = answer->view->node;
  return out.add("answers", "true")
      .add("endpoint", json::text(answer->endpoint))
      .add("version", json::text(node.version))
      .add("not_ready", json::text(node.not_ready))
      .add("term", std::to_string(node.term))
      .add("commit", std::to_string(answer->view->commit))
      .add("applied", std::to_string(node.applied))
      .add("revision", std::to_string(node.revision))
      .add("keys", std::to_string(node.keys))
      .add("watchers", std::to_string(node.watchers))
      .add("database_bytes", std::to_string(node.database_bytes))
      .add("quota_bytes", std::to_string(node.quota_bytes))
      .add("disk_free_bytes", std::to_string(node.disk_free_bytes))
      .add("disk_bytes", std::to_string(node.disk_bytes))
      .add("warnings", json::texts(node.warnings))
      .done();
}

std::string event_as_json(const EventView& event) {
  return json::Object()
      .add("at", std::to_string(event.time_ms))
      .add("kind", json::text(event.kind))
      .add("text", json::text(event.text))
      .add("times", std::to_string(event.times))
      .add("leader", id_text(event.leader))
      .add("term", std::to_string(event.term))
      .done();
}

std::string sample_as_json(const SampleView& sample) {
  json::Object trips;
  for (const auto& [member, time] : sample.round_trips) {
    trips.add(hex_text(member), std::to_string(time));
  }
  return json::Object()
      .add("at", std::to_string(sample.time_ms))
      .add("mean_sync", std::to_string(sample.mean_sync))
      .add("longest_sync", std::to_string(sample.longest_sync))
      .add("committed", std::to_string(sample.committed))
      .add("round_trips", trips.done())
      .done();
}

std::string message_as_json(const SentView::Message& message) {
  return json::list(
      {std::to_string(message.number), id_text(message.to), std::to_string(message.time_ms), json::text(message.text)});
}

template <class Item>
std::string all_as_json(const std::vector<Item>& items, std::string (*as_json)(const Item&)) {
  std::vector<std::string> all;
  all.reserve(items.size());
  std::ranges::transform(items, std::back_inserter(all), as_json);
  return json::list(all);
}

}  // namespace

std::string cluster_as_json(const std::vector<NodeAnswer>& answers) {
  const MembershipView& view = *best_view(answers);
  std::vector<std::string> members;
  const ClusterHealth health = judge_health(answers);
  for (const MemberLine& member : view.members) {
    const NodeAnswer* answer = answer_of(answers, member.id);
    members.push_back(member_as_json(view, member, answer));
  }
  const NodeAnswer* leader = answer_of(answers, view.leader);  // it knows best since when and why
  const NodeView& told = leader == nullptr ? view.node : leader->view->node;
  const auto asked = std::ranges::find_if(answers, [](const NodeAnswer& answer) { return answer.view.has_value(); });
  return json::Object()
      .add("asked", id_text(asked->view->node.id))
      .add("leader", id_text(view.leader))
      .add("leader_since", std::to_string(told.leader_since_ms))
      .add("leader_cause", json::text(told.leader_cause))
      .add("term", std::to_string(view.node.term))
      .add("commit", std::to_string(view.commit))
      .add("voters", std::to_string(view.voters.size()))
      .add("reachable", std::to_string(health.survey.services().front().working.size()))
      .add("needed", std::to_string(view.quorum_sizes.larger_of(view.voters.size())))
      .add("services", services_as_json(health.survey))
      .add("problems", findings_as_json(health.findings))
      .add("members", json::list(members))
      .done();
}

std::string services_as_json(const health::Survey& survey) {
  std::vector<std::string> services;
  for (const health::ServiceState& service : survey.services()) {
    const health::ServiceReport& report = *service.report;
    services.push_back(json::Object()
                           .add("name", json::text(report.name))
                           .add("serves", json::boolean(service.is_available()))
                           .add("leader", json::text(report.leader.is_none() ? "" : survey.name_of(report.leader)))
                           .add("voters", std::to_string(report.membership.voters.size()))
                           .add("working", std::to_string(service.working.size()))
                           .add("survives_failure", json::boolean(service.survives_failure))
                           .done());
  }
  return json::list(services);
}

std::string history_as_json(const std::vector<NodeAnswer>& answers) {
  std::vector<std::string> members;
  for (const NodeAnswer& answer : answers) {
    if (answer.view) {
      const NodeView& node = answer.view->node;
      members.push_back(json::Object()
                            .add("id", id_text(node.id))
                            .add("name", json::text(answer.view->label(node.id)))
                            .add("leases", std::to_string(node.leases))
                            .add("events", all_as_json(node.events, event_as_json))
                            .add("samples", all_as_json(node.samples, sample_as_json))
                            .done());
    }
  }
  return json::Object().add("members", json::list(members)).done();
}

std::string messages_as_json(const std::vector<NodeAnswer>& answers) {
  std::vector<std::string> members;
  for (const NodeAnswer& answer : answers) {
    if (answer.view) {
      const SentView& sent = answer.view->node.sent;
      members.push_back(json::Object()
                            .add("id", id_text(answer.view->node.id))
                            .add("sent", json::Object()
                                             .add("count", std::to_string(sent.count))
                                             .add("now", std::to_string(sent.now_ms))
                                             .add("messages", all_as_json(sent.messages, message_as_json))
                                             .done())
                            .done());
    }
  }
  return json::Object().add("members", json::list(members)).done();
}

}  // namespace quorate
