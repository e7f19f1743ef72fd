#include "zookeeper/hosting/server_admission.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "server/members/identity.h"
#include "server/members/told_members.h"
#include "zookeeper/config/config.h"

namespace quorate::server {
namespace {

using group::Standing;
using service::MemberChange;

constexpr Duration kChangePatience = std::chrono::seconds(5);
constexpr Duration kTimeToConnect = std::chrono::seconds(3);  // a member that runs connects again in this time
constexpr Duration kCompareDelay = std::chrono::seconds(5);

std::string_view without_scheme(std::string_view url) {
  const std::size_t end = url.find("://");
  return end == std::string_view::npos ? url : url.substr(end + 3);
}

/// zoo.cfg has no schemes. If members use TLS, other flags say so.
bool has_common_url(std::string_view one, std::string_view other) {
  const std::vector<std::string> known = split_urls(one);
  return std::ranges::any_of(split_urls(other), [&known](const std::string& url) {
    return std::ranges::count(known, without_scheme(url), without_scheme) != 0;
  });
}

/// The line server.N with one of these URLs in zoo.cfg, as the file is now.
std::optional<InitialMember> find_line(const ServeOptions& options, std::string_view urls) {
  ServeOptions now;
  const Result<std::string> java_flags = read_java_flags(options.zookeeper_config);
  if (!java_flags || !apply_zookeeper_config(options.zookeeper_config, *java_flags, now)) {
    now.initial_cluster = options.initial_cluster;  // it is being written
  }
  const auto line = std::ranges::find_if(now.initial_cluster, [urls](const InitialMember& member) {
    return has_common_url(join(member.peer_urls), urls);
  });
  return line == now.initial_cluster.end() ? std::nullopt : std::optional(*line);
}

}  // namespace

ServerAdmission::ServerAdmission(const ServeOptions& options, NodeId self, service::KvService& members,
                                 const group::Replica& replica, std::function<bool(NodeId)> has_started,
                                 env::Transport& transport, env::Clock& clock, env::Loop& loop, EventLog& log)
    : options_(options),
      self_(self),
      members_(members),
      replica_(replica),
      has_started_(std::move(has_started)),
      transport_(transport),
      clock_(clock),
      loop_(loop),
      log_(log) {
  timer_ = loop_.arm(clock_.now() + kCompareDelay, Callback<>::to<&ServerAdmission::compare>(this));
}

ServerAdmission::~ServerAdmission() {
  loop_.cancel(timer_);
  if (changing_ != 0) {
    members_.abandon(changing_);
  }
}

std::vector<consensus::MemberUrls> ServerAdmission::present_members() const {
  std::vector<consensus::MemberUrls> members = members_.member_urls();
  std::erase_if(members,
                [now = members_.status().membership](const auto& member) { return !now.contains(member.node); });
  return members;
}

Standing ServerAdmission::consider(std::string_view urls) {
  const consensus::CoreStatus status = members_.status();
  if (status.last.is_none() && !status.membership.all_nodes().empty()) {
    return Standing::no_data;
  }
  const std::vector<consensus::MemberUrls> members = present_members();
  const auto known = std::ranges::find_if(
      members, [urls](const consensus::MemberUrls& member) { return has_common_url(member.urls, urls); });
  if (known != members.end() && !has_started_(known->node)) {
    return Standing::member;
  }
  const std::optional<InitialMember> line = find_line(options_, urls);
  if (!line) {
    return Standing::not_listed;
  }
  asked_ = clock_.now();
  if (status.role != consensus::Role::leader || changing_ != 0 || corrects_own_address(members)) {
    return Standing::awaited;
  }
  if (known == members.end()) {
    change({.kind = line->votes ? MemberChange::Kind::add : MemberChange::Kind::add_learner, .urls = std::string(urls)},
           line->name + " joins the cluster");
  } else if (replica_.linked_since(known->node)) {
    lost_.erase(known->node);
  } else if (const Instant since = lost_.emplace(known->node, clock_.now()).first->second;
             clock_.now() - since >= kTimeToConnect) {
    ask_whether_empty(*known, line->name);
  }
  return Standing::awaited;
}

/// Anybody can send a question with these URLs. Only the answer at the member's own address shows that it has no data.
void ServerAdmission::ask_whether_empty(const consensus::MemberUrls& member, const std::string& name) {
  if (asks_) {
    return;
  }
  asks_ = true;
  inquiry_ = std::make_unique<peer::Inquiry>(loop_, clock_, transport_,
                                             [this, node = member.node, name] { on_told(node, name); });
  inquiry_->join_as(own_peer_urls(options_));
  inquiry_->ask({group::address_of(member)}, kTimeToConnect);
}

void ServerAdmission::on_told(NodeId member, const std::string& name) {
  asks_ = false;
  const Result<Buffer>& bytes = inquiry_->outcomes().front().answer;
  const std::optional<group::MembersAnswer> answer = bytes ? group::decode_members_answer(bytes->view()) : std::nullopt;
  if (answer && answer->standing == Standing::no_data && changing_ == 0 && !replica_.linked_since(member)) {
    change({.kind = MemberChange::Kind::remove, .node = member},
           name + " has lost its data, and is replaced by a new member");
  }
}

/// A server alone needs no address. It gets the one of its new line server.N before others join.
bool ServerAdmission::corrects_own_address(const std::vector<consensus::MemberUrls>& members) {
  const std::string own = own_peer_urls(options_);
  if (members.size() != 1 || members.front().node != self_ || has_common_url(members.front().urls, own)) {
    return false;
  }
  change({.kind = MemberChange::Kind::update, .node = self_, .urls = own},
         "this server has the address in zoo.cfg now");
  return true;
}

void ServerAdmission::change(MemberChange wanted, std::string what) {
  changed_ = std::move(what);
  changing_ = members_.change_members(std::move(wanted), clock_.now() + kChangePatience,
                                      service::AnswerTo::to<&ServerAdmission::on_changed>(this));
}

/// The empty server asks again after a failure. Members that have just started count only after some seconds.
void ServerAdmission::on_changed(std::uint64_t, const service::Answer& answer) {
  changing_ = 0;
  if (answer.outcome == service::Outcome::ok) {
    log_.info("members changed, as zoo.cfg says", {{"change", changed_}});
  } else if (std::exchange(refused_, changed_) != changed_) {
    log_.warn("the members cannot change yet, as zoo.cfg says",
              {{"change", changed_},
               {"next",
                "it is tried again; if a server is gone for good, remove it first: quorate member remove, or "
                "reconfig"}});
  }
}

void ServerAdmission::compare(std::uint64_t) {
  timer_ = 0;
  const std::vector<consensus::MemberUrls> members = present_members();
  const bool is_growing = asked_ && clock_.now() - *asked_ < kCompareDelay;
  if (members_.status().leader.is_none() || is_growing || changing_ != 0 || corrects_own_address(members)) {
    timer_ = loop_.arm(clock_.now() + kCompareDelay, Callback<>::to<&ServerAdmission::compare>(this));
    return;
  }
  std::string missing;
  for (const InitialMember& line : options_.initial_cluster) {
    if (std::ranges::none_of(
            members, [urls = join(line.peer_urls)](const auto& one) { return has_common_url(one.urls, urls); })) {
      missing += (missing.empty() ? "" : ", ") + line.name;
    }
  }
  if (!missing.empty()) {
    log_.warn("servers of zoo.cfg are not in the cluster yet",
              {{"servers", missing},
               {"next", "start each of them with the same lines server.N, its myid and an empty dataDir: it joins"}});
  }
  for (const consensus::MemberUrls& member : members) {
    if (std::ranges::none_of(options_.initial_cluster, [&member](const auto& line) {
          return has_common_url(member.urls, join(line.peer_urls));
        })) {
      log_.warn("a server of the cluster is not in zoo.cfg, and remains a member",
                {{"server", member.urls},
                 {"next", "add its line, or remove it: quorate member --endpoints=" +
                              join(options_.listen_client_urls) + " remove " + hex_id(member.node.value())}});
    }
  }
}

}  // namespace quorate::server
