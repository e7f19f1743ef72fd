#include "node/first_start.h"

#include <algorithm>
#include <utility>

#include "net/peer/certificate_check.h"
#include "net/peer/handshake.h"

namespace quorate::node {
namespace {

using group::Standing;

// Times, in election timeouts.
constexpr int kTimeForHello = 1;  // the last hello of an earlier disk may still be on its way
constexpr int kTimeToAnswer = 2;
constexpr int kTimeToFound = 10;  // a server with data may just be restarting
constexpr int kTimeToJoin = 20;   // after this time something is wrong
constexpr int kRoundsPerElectionTimeout = 4;

}  // namespace

FirstStart::FirstStart(Surroundings around, std::string name, ServerList servers, std::set<NodeId> old_ids,
                       env::Transport& transport, std::function<void(Beginning)> ended)
    : around_(std::move(around)),
      name_(std::move(name)),
      servers_(std::move(servers)),
      old_ids_(std::move(old_ids)),
      transport_(transport),
      ended_(std::move(ended)),
      began_(around_.clock.now()),
      own_urls_(urls_of(servers_, name_)) {
  for (const ListedServer& server : servers_) {
    if (server.name != name_) {
      addresses_.push_back(group::address_of({NodeId(), server.urls}));
    }
  }
  next_round_.arm(began_);
}

// ---- asking -------------------------------------------------------------------------------------------------

void FirstStart::begin_round(std::uint64_t) {
  round_began_ = around_.clock.now();
  old_connections_ = std::exchange(connections_, {});
  ask(name_, urls_told_);
}

/// The next step runs from the timer `answered`, because it replaces the inquiry.
void FirstStart::ask(const std::string& question, env::Timer& answered) {
  inquiry_ = std::make_unique<peer::Inquiry>(around_.loop, around_.clock, transport_,
                                             [this, &answered] { answered.arm(around_.clock.now()); });
  inquiry_->join_as(question);
  inquiry_->ask(addresses_, kTimeToAnswer * around_.election_timeout);
}

/// The servers' files may differ while an operator edits them. This server's own entry wins if another file agrees.
void FirstStart::on_urls_told(std::uint64_t) {
  const std::string own = urls_of(servers_, name_);
  std::set<std::string> listed;
  for (const peer::Inquiry::Outcome& outcome : inquiry_->outcomes()) {
    const std::optional<group::MembersAnswer> answer = group::members_answer_in(outcome.answer);
    knows_own_urls_ = knows_own_urls_ || answer.has_value();
    if (answer && !answer->listed_urls.empty()) {
      listed.insert(has_common_url(answer->listed_urls, own) ? own : answer->listed_urls);
    }
  }
  if (!listed.empty()) {
    own_urls_ = listed.contains(own) ? own : *listed.begin();
  }
  ask(around_.self.is_none() ? own_urls_ : "", members_told_);
}

void FirstStart::on_members_told(std::uint64_t) {
  const std::vector<Told> answers = read_answers();
  if (std::optional<Beginning> beginning = around_.self.is_none() ? decide(answers) : decide_as_removed(answers)) {
    ended_(*std::move(beginning));
    return;
  }
  next_round_.arm(around_.clock.now() + around_.election_timeout / kRoundsPerElectionTimeout);
}

std::vector<FirstStart::Told> FirstStart::read_answers() {
  std::vector<Told> answers;
  silent_.clear();
  for (const peer::Inquiry::Outcome& outcome : inquiry_->outcomes()) {
    const std::optional<group::MembersAnswer> answer = group::members_answer_in(outcome.answer);
    if (!answer) {
      silent_ += (silent_.empty() ? "" : ", ") + outcome.address + " " +
                 (outcome.answer ? "gives an answer that this version cannot read" : outcome.answer.error().text);
      continue;
    }
    const consensus::Membership& members = answer->configuration.membership;
    Told& told =
        answers.emplace_back(Told{.outcome = &outcome, .standing = answer->standing, .voters = members.voters.size()});
    for (const consensus::MemberUrls& member : answer->configuration.member_urls) {
      if (!members.contains(member.node)) {
        continue;
      }
      if (has_common_url(member.urls, own_urls_)) {
        told.member = member.node;
        told.is_founder = members.is_voter(member.node) && !member.will_vote;
      } else {
        told.other_members.push_back(group::address_of(member));
      }
    }
    met_[outcome.address] = told.standing == Standing::awaited ? told.member : NodeId();
  }
  return answers;
}

// ---- deciding -----------------------------------------------------------------------------------------------

std::optional<Beginning> FirstStart::decide(const std::vector<Told>& answers) {
  note_old_ids(answers);
  if (!answers.empty() && !knows_own_urls_) {
    return std::nullopt;  // that server has started between the two questions
  }
  const Told* clearest = nullptr;
  for (const Told& told : answers) {
    if (told.standing == Standing::no_data) {
      empty_servers_.insert(told.outcome->address);
    } else if (told.standing == Standing::member && is_unused(told, answers)) {
      return Beginning{own_urls_, *told.outcome};
    } else if (clearest == nullptr ||
               std::pair(told.standing, told.member) > std::pair(clearest->standing, clearest->member)) {
      clearest = &told;
    }
  }
  if (clearest != nullptr && clearest->standing == Standing::unknown) {
    return Beginning{own_urls_, *clearest->outcome};
  }
  if (clearest != nullptr) {
    has_data_ = true;
    report(*clearest);
  }
  if (has_data_ || (empty_servers_.size() < addresses_.size() && !has_asked_for(kTimeToFound))) {
    return std::nullopt;
  }
  around_.notify({.message = "no other server of zoo.cfg has data",
                  .fields = {{"no answer from", silent_.empty() ? "none" : silent_}}});
  return Beginning{own_urls_, std::nullopt};
}

std::optional<Beginning> FirstStart::decide_as_removed(const std::vector<Told>& answers) const {
  const auto added = std::ranges::find_if(answers, [this](const Told& told) {
    return !told.member.is_none() && told.member != around_.self && !old_ids_.contains(told.member);
  });
  return added == answers.end() ? std::nullopt : std::optional(Beginning{own_urls_, *added->outcome});
}

/// Collects ids until a majority has answered in one round. A single server may be behind, and lack an old member.
void FirstStart::note_old_ids(const std::vector<Told>& answers) {
  if (knows_old_ids_) {
    return;
  }
  std::size_t with_data = 0;
  std::size_t voters = 0;
  for (const Told& told : answers) {
    old_ids_.insert(told.member);
    with_data += told.standing == Standing::no_data ? 0 : 1;
    voters = std::max(voters, told.voters);
  }
  knows_old_ids_ = voters > 0 && 2 * with_data > voters;
}

/// No earlier disk can have used a new id. For an old id, each member must confirm that it never had a link to it. A
/// founder's id is accepted after a wait instead, because the cluster may need its vote to make a new id.
bool FirstStart::is_unused(const Told& offer, const std::vector<Told>& answers) const {
  const auto has_met_it = [&](const auto& server) { return !server.second.is_none() && server.second == offer.member; };
  const auto has_answered = [&](const std::string& address) {
    return std::ranges::any_of(answers, [&](const Told& other) { return other.outcome->address == address; });
  };
  if (std::ranges::any_of(met_, has_met_it)) {
    return false;
  }
  const bool is_new = knows_old_ids_ && !old_ids_.contains(offer.member);
  if (answers.size() == addresses_.size() || std::ranges::all_of(offer.other_members, has_answered)) {
    return is_new || round_began_ - began_ >= kTimeForHello * around_.election_timeout;
  }
  return (is_new || offer.is_founder) && has_asked_for(kTimeToFound);
}

bool FirstStart::has_asked_for(int election_timeouts) const {
  return around_.clock.now() - began_ >= election_timeouts * around_.election_timeout;
}

void FirstStart::report(const Told& told) {
  const std::string own = urls_of(servers_, name_);
  std::string next = "nothing, if most servers of that cluster run: it adds this one within seconds";
  if (told.standing == Standing::not_listed) {
    next = "add the line of " + name_ + " (" + own + ") to the zoo.cfg of that server; it need not restart";
  } else if (own_urls_ != own && !is_wildcard(own)) {
    next = "the others have " + name_ + " at " + own_urls_ + ", and this server listens at " + own +
           "; unless both lead here, correct the line of " + name_ + " in their zoo.cfg";
  } else if (has_asked_for(kTimeToJoin) && told.standing == Standing::member && !silent_.empty()) {
    next = "start the servers that do not answer (" + silent_ +
           "): they may know an earlier disk of this one; if one is gone for good, run `quorate member remove NAME` "
           "on a server with data, delete its line, and start this server again";
  } else if (has_asked_for(kTimeToJoin)) {
    next = "the others must reach this server at " + own_urls_ +
           ", and need a majority without it; `quorate doctor` there says what is missing "
           "(docs/operating/disaster-recovery.md#quorum-loss-in-one-service)";
  }
  if (next != reported_) {
    around_.notify({.severity = Severity::warning,
                    .message = "waiting to join the cluster of the other servers, which has data",
                    .fields = {{"server", told.outcome->address}, {"next", next}}});
    reported_ = std::move(next);
  }
}

// ---- answering ----------------------------------------------------------------------------------------------

env::StreamEvents& FirstStart::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) {
  connections_.push_back(std::make_unique<peer::Connection>(static_cast<peer::ConnectionOwner&>(*this)));
  connections_.back()->accept(std::move(stream));
  return *connections_.back();
}

void FirstStart::on_frame(peer::Connection& connection, peer::Frame& frame) {
  const std::string_view question = peer::joining_urls(frame.body.view());
  if (frame.type != peer::FrameType::question || question.empty()) {
    return;
  }
  const env::MemberCertificate* const certificate = connection.certificate();
  if (const auto refusal = certificate == nullptr ? std::nullopt : peer::judge_certificate(*certificate)) {
    connection.send(peer::FrameType::refusal, Incarnation(1), peer::encode_refusal(*refusal));
    return;
  }
  const group::MembersAnswer answer{.cluster = ClusterId(1),  // there is none yet, but the format needs one
                                    .configuration = {},
                                    .standing = Standing::no_data,
                                    .listed_urls = urls_of(servers_, question)};
  connection.send(peer::FrameType::members, Incarnation(1), std::string(group::encode_members_answer(answer).view()));
}

}  // namespace quorate::node
