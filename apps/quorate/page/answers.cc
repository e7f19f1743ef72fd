#include "page/answers.h"

#include <algorithm>
#include <charconv>
#include <future>
#include <utility>
#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "doctor/diagnosis.h"
#include "etcd/rpc.pb.h"
#include "net/client/rpc_client.h"
#include "page/cluster_json.h"
#include "page/key_change.h"
#include "page/key_history.h"
#include "page/member_answers.h"
#include "ranges/admin/messages.h"
#include "server/metrics/load.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

constexpr int kAskTimeoutMs = 1500;     // a member that does not answer must not stop the page
constexpr int kOnceTimeoutMs = 10'000;  // for logins and keys, which go to one member only

const ui::Answer kNoSuchQuestion{.status = 404, .json = R"({"error":"there is no such question"})"};

/// The error of the node, without the address and without advice for command lines.
std::string reason_of(const Error& error) {
  constexpr std::string_view kRefused = " refused: ";
  const std::size_t at = error.text.find(kRefused);
  const std::string text = at == std::string::npos ? error.text : error.text.substr(at + kRefused.size());
  return text.substr(0, text.find(';'));
}

std::int64_t number_in(const ui::Question& question, std::string_view name) {
  return parse_number<std::int64_t>(question.parameter(name)).value_or(0);
}

ui::Answer failure(const Error& error) {
  const std::string why = reason_of(error);
  const bool needs_login = why == "etcdserver: user name is empty" || why == "etcdserver: invalid auth token" ||
                           why == "etcdserver: revision of auth store is old";
  return {.status = needs_login ? 401 : 503, .json = json::Object().text("error", why).done()};
}

/// If no member answered, returns the error of the first. For example, the user may lack permission.
ui::Answer from_members(const std::vector<NodeAnswer>& answers,
                        std::string (*as_json)(const std::vector<NodeAnswer>&)) {
  return best_view(answers) != nullptr ? ui::Answer{.json = as_json(answers)} : failure(answers.front().view.error());
}

ui::Answer log_in(const std::string& endpoint, client::Security security, const ui::Question& question) {
  client::Login login(std::string(question.parameter("name")), std::string(question.parameter("password")));
  security.login = client::Login::forwarded("");
  const Result<std::string> answer =
      client::call_node(endpoint, "/etcdserverpb.Auth/Authenticate", login.request(), kOnceTimeoutMs, security);
  if (!answer) {
    return {.status = 403, .json = json::Object().text("error", reason_of(answer.error())).done()};
  }
  login.take(*answer);
  return {.json = json::Object().text("token", login.token()).done()};
}

ui::Answer find_problems(ClusterClient& cluster) {
  std::vector<NodeAnswer> answers = cluster.ask_all();
  if (best_view(answers) == nullptr) {
    return failure(answers.front().view.error());
  }
  const Diagnosis diagnosis = examine_answers(cluster, std::move(answers));
  return {.json = json::Object()
                      .add("findings", findings_as_json(diagnosis.findings))
                      .add("not_seen", json::texts(diagnosis.not_seen))
                      .add("not_looked_at", json::texts(diagnosis.not_looked_at))
                      .done()};
}

/// A member of an older version reports no load, and gets null.
ui::Answer collect_load(ClusterClient& cluster) {
  const std::vector<NodeAnswer> answers = cluster.ask_all();
  if (best_view(answers) == nullptr) {
    return failure(answers.front().view.error());
  }
  const auto ask = [&cluster](const NodeAnswer* member) {
    const Result<std::string> sent =
        client::call_node(member->endpoint, service::kInspectMethod,
                          service::encode_operator_request(server::kLoadCall, ""), kAskTimeoutMs, cluster.security());
    const Result<std::string> load = sent ? service::decode_operator_answer(*sent) : sent;
    return json::Object().text("id", hex(member->view->node.id())).add("load", load.value_or("null")).done();
  };
  std::vector<std::shared_future<std::string>> members;
  for (const NodeAnswer& answer : answers) {
    if (answer.view) {
      members.push_back(std::async(std::launch::async, ask, &answer).share());
    }
  }
  return {.json = json::Object().add("members", json::list(members, [](const auto& one) { return one.get(); })).done()};
}

/// Gives null if the member does not serve the key space.
ui::Answer map_ranges(const std::string& endpoint, const client::Security& security, const ui::Question& question) {
  const auto number = [&question](std::string_view name) { return parse_number(question.parameter(name)).value_or(0); };
  const ranges::MapQuery query{.first = number("first"), .count = number("count"), .columns = number("columns")};
  const ranges::KeySpaceKind kind = question.parameter("space") == ranges::label_of(ranges::KeySpaceKind::transactional)
                                        ? ranges::KeySpaceKind::transactional
                                        : ranges::KeySpaceKind::raw;
  const std::string request =
      service::encode_operator_request(ranges::call_name(kind, ranges::kMapCall), ranges::encode_call(query));
  const Result<std::string> sent =
      client::call_node(endpoint, service::kInspectMethod, request, kOnceTimeoutMs, security);
  const Result<std::string> map = sent ? service::decode_operator_answer(*sent) : sent;
  if (!map && (map.error().code == ErrorCode::foreign || map.error().text.contains("unknown service"))) {
    return {.json = "null"};
  }
  return map ? ui::Answer{.json = *map} : failure(map.error());
}

}  // namespace

client::Security PageAnswers::security_for(const ui::Question& question) const {
  client::Security security = source_.security;
  if (!question.token.empty() || (security.login == nullptr && !source_.certificate_counts)) {
    security.login = client::Login::forwarded(question.token);
  }
  return security;
}

/// Tells the page of `quorate ui` what it may offer. Only a member's own page shows the nodes of ZooKeeper's tree.
ui::Answer PageAnswers::describe_page() const {
  const ui::Answer member = ask_page_of_member(first_endpoint(), source_.security, kAskTimeoutMs, {.name = "page"});
  return {.json = json::Object()
                      .flag("writes", source_.may_write)
                      .flag("znodes", member.json.contains(R"("znodes":true)"))
                      .done()};
}

/// The messages that each member has sent. The parameter `after` gives the last known message of each member, as
/// "ID:NUMBER,...".
ui::Answer PageAnswers::collect_messages(const ui::Question& question) const {
  v1::DescribeRequest request;
  auto& seen = *request.mutable_seen_messages()->mutable_numbers();
  for (const std::string_view pair : split_items(question.parameter("after"))) {
    const char* const end = pair.data() + pair.size();
    std::uint64_t member = 0;
    const char* const colon = std::from_chars(pair.data(), end, member, 16).ptr;
    if (colon != end) {
      std::from_chars(colon + 1, end, seen[member]);
    }
  }
  ClusterClient cluster(source_.endpoints, security_for(question), kAskTimeoutMs);
  return from_members(cluster.ask_all(request), messages_as_json);
}

/// "put" and "delete" take `key`, `revision` and `value`, with bytes in hexadecimal. "lead" takes `member`.
ui::Answer PageAnswers::change(const ui::Question& question) const {
  const client::Security security = security_for(question);
  if (question.name == "lead") {
    etcdserverpb::MoveLeaderRequest request;
    request.set_targetid(parse_number(question.parameter("member"), 16).value_or(0));
    ClusterClient cluster(source_.endpoints, security, kAskTimeoutMs);
    if (const Result<MembershipView> view = cluster.look(); !view) {  // finds the leader, which gets the request
      return failure(view.error());
    }
    const Result<std::string> moved = cluster.change("/etcdserverpb.Maintenance/MoveLeader", request);
    return moved ? ui::Answer{.json = "{}"} : failure(moved.error());
  }
  if (question.name != "put" && question.name != "delete") {
    return kNoSuchQuestion;
  }
  KeyChange wanted{.key = bytes_from_hex(question.parameter("key")), .revision = number_in(question, "revision")};
  if (question.name == "put") {
    wanted.value = bytes_from_hex(question.parameter("value"));
  }
  const ClusterClient cluster(source_.endpoints, security);
  const Result<bool> changed = change_key(first_endpoint(), cluster.security(), kOnceTimeoutMs, wanted);
  if (!changed) {
    return failure(changed.error());
  }
  return *changed
             ? ui::Answer{.json = "{}"}
             : ui::Answer{.status = 409, .json = R"({"error":"somebody else has changed this key: look at it again"})"};
}

ui::Answer PageAnswers::answer(const ui::Question& question) const {
  if (question.is_change) {
    return change(question);
  }
  if (question.name == "page") {
    return describe_page();
  }
  if (question.name == "znode") {
    return ask_page_of_member(first_endpoint(), source_.security, kAskTimeoutMs, question);
  }
  if (question.name == "messages") {
    return collect_messages(question);
  }
  ClusterClient cluster(source_.endpoints, security_for(question), kAskTimeoutMs);
  if (question.name == "cluster") {
    return from_members(cluster.ask_all(), cluster_as_json);
  }
  if (question.name == "history") {
    v1::DescribeRequest request;
    request.set_history_since_ms(std::max<std::int64_t>(number_in(question, "since"), 1));
    return from_members(cluster.ask_all(request), history_as_json);
  }
  if (question.name == "load") {
    return collect_load(cluster);
  }
  if (question.name == "findings") {
    return find_problems(cluster);
  }
  if (question.name == "ranges") {
    return map_ranges(first_endpoint(), cluster.security(), question);
  }
  if (question.name == "login") {
    return log_in(first_endpoint(), source_.security, question);
  }
  if (question.name == "keys" || question.name == "key") {
    KeyReader reader(first_endpoint(), cluster.security(), kOnceTimeoutMs);
    const Result<std::string> found =
        question.name == "keys"
            ? reader.list({.prefix = bytes_from_hex(question.parameter("prefix")),
                           .from = bytes_from_hex(question.parameter("from")),
                           .revision = number_in(question, "revision")})
            : reader.history(bytes_from_hex(question.parameter("key")), number_in(question, "revision"));
    return found ? ui::Answer{.json = *found} : failure(found.error());
  }
  return kNoSuchQuestion;
}

}  // namespace quorate
