#include "library/service/member/joiner.h"

#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cluster/start/start_decision.h"
#include "library/service/member_options.h"

namespace quorate::library {

Joiner::Joiner(const v1::Options& options, env::Loop& loop, const env::Clock& clock, env::Transport& transport,
               Done<cluster::ClusterIdentity> done)
    : loop_(loop),
      clock_(clock),
      transport_(transport),
      election_timeout_(options.election_timeout),
      deadline_(clock.now() + options.timeout),
      done_(std::move(done)),
      facts_{.settings = start_settings_of(options)} {
  decide(0);
}

void Joiner::decide(std::uint64_t) {
  facts_.may_ask_again = clock_.now() < deadline_;
  Result<cluster::StartPlan> plan = cluster::decide_start(facts_);
  if (!plan) {
    const bool may_succeed_later = plan.error().code == ErrorCode::io || plan.error().code == ErrorCode::busy;
    done_(v1::Error{may_succeed_later ? v1::ErrorCode::not_done : v1::ErrorCode::refused, plan.error().text});
  } else if (plan->step == cluster::StartStep::ask_peers) {
    members_query_ = std::make_unique<peer::MembersQuery>(loop_, clock_, transport_, [this] { on_responses(); });
    members_query_->join_as(std::move(plan->question));
    members_query_->send_query(std::move(plan->addresses), election_timeout_);
  } else if (plan->step == cluster::StartStep::wait) {
    facts_.peers.reset();
    timer_.arm(clock_.now() + election_timeout_ / 10);
  } else {
    done_(std::move(plan->opening.identity));
  }
}

void Joiner::on_responses() {
  const auto name_at = [](const std::vector<std::string>& urls) { return member_at(join(urls, ",")).name; };
  facts_.peers = cluster::read_reports(members_query_->outcomes(), facts_.settings.name, name_at);
  decide(0);
}

}  // namespace quorate::library
