#include "net/peer/members_query.h"

#include <algorithm>
#include <utility>

#include "net/peer/handshake.h"

namespace quorate::peer {

MembersQuery::MembersQuery(env::Loop& loop, const env::Clock& clock, env::Transport& transport,
                           std::function<void()> done)
    : clock_(clock),
      transport_(transport),
      done_(std::move(done)),
      timer_(loop, Callback<>::to<&MembersQuery::on_timer>(this)) {}

/// Closes the connections in a fixed order. Standard libraries destroy a vector's elements in different orders, and a
/// simulated run must not depend on that.
MembersQuery::~MembersQuery() {
  for (std::unique_ptr<Connection>& connection : ended_) {
    connection.reset();
  }
  for (Pending& one : pending_) {
    one.connection.reset();
  }
}

void MembersQuery::send_query(std::vector<std::string> addresses, Duration timeout) {
  timeout_ = timeout;
  for (std::string& address : addresses) {
    pending_.push_back({std::move(address), std::make_unique<Connection>(static_cast<ConnectionOwner&>(*this)),
                        clock_.now() + timeout});
    pending_.back().connection->allow_messages(kMaxResponseBytes);
  }
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    pending_[i].connection->connect(transport_, pending_[i].address);
  }
  arm_timer();
}

void MembersQuery::on_connected(Connection& connection) {
  for (Pending& one : pending_) {
    if (one.connection.get() == &connection) {
      one.deadline = clock_.now() + connection.response_timeout(timeout_);
    }
  }
  // The requester has no incarnation in the cluster yet; any number but 0 is valid.
  connection.send(FrameType::members_request, Incarnation(1), encode_members_request(joining_));
}

void MembersQuery::on_frame(Connection& connection, Frame& frame) {
  if (frame.type == FrameType::members) {
    end(connection, std::move(frame.body));
  } else if (const Result<Refusal> refusal = decode_refusal(frame.body.view())) {
    end(connection, fail(ErrorCode::invalid, "refuses this node: " + refusal->text));
  } else {
    end(connection, fail(ErrorCode::invalid, "did not send the member list"));
  }
}

void MembersQuery::on_lost(Connection& connection, const Loss& loss) {
  const bool refused = loss.reason == env::CloseReason::refused && !loss.by_damage;
  std::string cause;
  if (refused) {
    cause = "refused";
  } else if (loss.detail.empty()) {
    cause = "closed the connection";
  } else {
    cause = loss.detail;
  }
  end(connection, fail(ErrorCode::io, std::move(cause)));
}

void MembersQuery::end(const Connection& connection, Result<Buffer> response) {
  const auto found =
      std::ranges::find_if(pending_, [&](const Pending& one) { return one.connection.get() == &connection; });
  if (found == pending_.end()) {
    return;
  }
  found->connection->close();
  ended_.push_back(std::move(found->connection));
  outcomes_.push_back({std::move(found->address), std::move(response)});
  pending_.erase(found);
  if (pending_.empty()) {
    timer_.cancel();
    done_();
  }
}

void MembersQuery::arm_timer() {
  if (!pending_.empty()) {
    const Instant first = std::ranges::min_element(pending_, {}, &Pending::deadline)->deadline;
    timer_.arm(first);
  }
}

void MembersQuery::on_timer(std::uint64_t) {
  std::vector<const Connection*> late;
  for (Pending& one : pending_) {
    if (one.deadline <= clock_.now()) {
      one.deadline = clock_.now() + timeout_;
      if (!one.connection->is_opening_within_limits()) {
        late.push_back(one.connection.get());
      }
    }
  }
  arm_timer();
  for (const Connection* connection : late) {
    end(*connection, fail(ErrorCode::io, "timed out"));
  }
}

}  // namespace quorate::peer
