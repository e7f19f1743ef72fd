// The service's connections: how they begin and end, and how their requests reach the request engine.

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"
#include "zookeeper/service/group_znode_service.h"

namespace quorate::service {

using znode::CommandKind;

/// Most messages of clients are pings of quiet sessions. Their renewals share a message to the leader and its read
/// round. ZooKeeper's servers wait for up to half a tick.
constexpr Duration kRenewalDelay = std::chrono::milliseconds(100);

// ---- connections ----------------------------------------------------------------------------------------------

ZnodeConnection& GroupZnodeService::connect(const ZnodeConnect& request, std::vector<znode::Identity> identities,
                                            ZnodeClient& client) {
  if (ZnodeConnection* const reader = connect_read_only(request, identities, client)) {
    return *reader;
  }
  const std::uint64_t number = ++last_connection_;
  std::string password = request.session == 0 ? new_password() : request.password;
  password.resize(znode::kPasswordBytes);
  auto& place = connections_[number];
  place = std::make_unique<ClientConnection>(static_cast<ConnectionHost&>(*this), number, request, std::move(password),
                                             identities, client);
  return *place;
}

bool GroupZnodeService::may_welcome(std::uint64_t connection) {
  if (!config_node_.must_client_wait()) {
    return true;
  }
  to_welcome_.push_back(connection);
  return false;
}

void GroupZnodeService::welcome_clients(std::uint64_t) {
  for (const std::uint64_t number : std::exchange(to_welcome_, {})) {
    if (ClientConnection* const connection = find(number)) {
      connection->welcome();
    }
  }
}

bool GroupZnodeService::is_read_only() const {
  return !parts_.leadership.has_leader() && !lacks_votes() && now() - attached_ >= config_.read_only_after &&
         parts_.leadership.time_without_leader(now()) >= config_.read_only_after;
}

ZnodeConnection* GroupZnodeService::connect_read_only(const ZnodeConnect& request,
                                                      const std::vector<znode::Identity>& identities,
                                                      ZnodeClient& client) {
  const znode::Session* const known = store_.find_session(request.session);
  const bool is_welcome =
      request.session == 0 || (known != nullptr && std::ranges::equal(known->password, request.password));
  const bool is_behind = request.last_zxid_seen > store_.zxid() && !QUORATE_INJECTED_BUG(znode_reader_goes_back);
  if (!request.may_be_read_only || !is_read_only() || !is_welcome || is_behind) {
    return nullptr;
  }
  const auto timeout = std::clamp(std::chrono::milliseconds(request.timeout_ms), config_.min_session_timeout,
                                  config_.max_session_timeout);
  ZnodeSession session{.id = request.session,
                       .timeout_ms = static_cast<std::int32_t>(timeout.count()),
                       .password = request.password,
                       .is_read_only = true};
  if (request.session == 0) {
    session.id = static_cast<std::int64_t>(config_.entropy->next() >> 2U) + 1;
    session.password = new_password();
  }
  const std::uint64_t number = ++last_connection_;
  auto& place = read_only_[number];
  place =
      std::make_unique<ReadOnlyConnection>(parts_, store_, config_.skips_acl, std::move(session), identities, client,
                                           Callback<>::to<&GroupZnodeService::release_read_only>(this, number));
  return place.get();
}

void GroupZnodeService::end_read_only() {
  while (!read_only_.empty()) {
    read_only_.begin()->second->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::release_read_only(std::uint64_t number) {
  const auto found = read_only_.find(number);
  destroy_later(std::move(found->second));
  read_only_.erase(found);
}

void GroupZnodeService::on_group_changed() {
  if (parts_.replica != nullptr) {
    const consensus::CoreStatus status = parts_.replica->status();
    leadership_record_.look(parts_.leadership, status.last, status.commit, now());
  }
  cleaner_.look();
  config_node_.look();
  mark_.look();
  if (parts_.leadership.has_leader()) {
    end_read_only();
  }
}

/// ZooKeeper computes it from the session's id, which everybody can see.
std::string GroupZnodeService::new_password() {
  std::string password;
  while (password.size() < znode::kPasswordBytes) {
    password += znode::session_key(static_cast<std::int64_t>(config_.entropy->next()));
  }
  return password;
}

ClientConnection* GroupZnodeService::find(std::uint64_t connection) {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? nullptr : found->second.get();
}

ClientConnection* GroupZnodeService::find_session(std::int64_t session) {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? nullptr : find(found->second);
}

void GroupZnodeService::end_all(ZnodeClosed why) {
  end_read_only();
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, connection] : connections_) {
    numbers.push_back(number);
  }
  std::ranges::sort(numbers);  // the order of a hash table must not reach a client
  for (const std::uint64_t number : numbers) {
    if (ClientConnection* const connection = find(number)) {
      connection->end(why);
    }
  }
}

void GroupZnodeService::release(std::uint64_t number) {
  const auto found = connections_.find(number);
  if (const auto session = sessions_.find(found->second->session());
      session != sessions_.end() && session->second == number) {
    sessions_.erase(session);
  }
  destroy_later(std::move(found->second));
  connections_.erase(found);
}

void GroupZnodeService::destroy_later(std::unique_ptr<ZnodeConnection> connection) {
  if (released_.empty()) {
    parts_.loop.defer(Callback<>::to<&GroupZnodeService::destroy_released>(this));
  }
  released_.push_back(std::move(connection));
}

void GroupZnodeService::destroy_released(std::uint64_t) { released_.clear(); }

bool GroupZnodeService::may_read(std::uint64_t connection) {
  if (store_.is_readable()) {
    return true;
  }
  paused_.push_back(connection);
  return false;
}

bool GroupZnodeService::has_time_to_read(std::uint64_t connection) {
  constexpr std::uint64_t kWorkAtOnce = 20'000;  // some 10 ms; then everything else has its turn
  if (read_work_ < kWorkAtOnce) {
    return true;
  }
  if (read_timer_ == 0) {
    read_timer_ = parts_.loop.arm(now(), Callback<>::to<&GroupZnodeService::read_again>(this));
  }
  paused_.push_back(connection);
  return false;
}

void GroupZnodeService::read_again(std::uint64_t) {
  read_timer_ = 0;
  read_work_ = 0;
  if (store_.is_readable()) {
    resume_readers();
  }
}

void GroupZnodeService::resume_readers() {
  for (const std::uint64_t number : std::exchange(paused_, {})) {
    if (ClientConnection* const connection = find(number)) {
      connection->resume();
    }
  }
  for (const Ticket ticket : std::exchange(paused_reads_, {})) {
    if (Request* const read = parts_.requests.find_waiting(ticket)) {
      serve(*read);
    }
  }
}

// ---- requests of connections ----------------------------------------------------------------------------------

Ticket GroupZnodeService::write(std::uint64_t connection, CommandKind kind, Buffer command) {
  if (kind == CommandKind::write_batch) {
    parts_.trace(TracePoint::writes_batched, command.size());
  }
  const auto to = AnswerTo::to<&GroupZnodeService::on_written>(this, connection);
  if (kind == CommandKind::connect && lacks_votes()) {
    return engine_.refuse(Outcome::catching_up, {}, to);
  }
  const Instant deadline = kind == CommandKind::connect ? now() + config_.time_to_connect : Instant::max();
  return engine_.write(std::to_underlying(kind), std::move(command), deadline, to);
}

void GroupZnodeService::send_soon(std::uint64_t connection) {
  parts_.loop.defer(Callback<>::to<&GroupZnodeService::on_send_due>(this, connection));
}

void GroupZnodeService::on_send_due(std::uint64_t number) {
  if (ClientConnection* const connection = find(number)) {
    connection->send_collected();
  }
}

bool GroupZnodeService::allows_batches() const {
  return parts_.knows_command(std::to_underlying(CommandKind::write_batch), {}, parts_.replica->cluster_version());
}

Ticket GroupZnodeService::sync(std::uint64_t connection) {
  const auto from =
      QUORATE_INJECTED_BUG(znode_sync_without_leader) ? RequestEngine::ReadFrom::here : RequestEngine::ReadFrom::newest;
  return engine_.barrier_read(from, Instant::max(), AnswerTo::to<&GroupZnodeService::on_synced>(this, connection));
}

Ticket GroupZnodeService::renew(std::uint64_t connection, std::int64_t session, Duration patience) {
  return engine_.ask_expiry(RequestKind::renew, Buffer::adopt(znode::session_key(session)), now() + patience,
                            AnswerTo::to<&GroupZnodeService::on_renewed>(this, connection));
}

void GroupZnodeService::renew_soon(std::uint64_t connection) {
  to_renew_.push_back(connection);
  if (renewal_timer_ == 0) {
    renewal_timer_ = parts_.loop.arm(now() + kRenewalDelay, Callback<>::to<&GroupZnodeService::on_renewals_due>(this));
  }
}

void GroupZnodeService::on_renewals_due(std::uint64_t) {
  renewal_timer_ = 0;
  for (const std::uint64_t number : std::exchange(to_renew_, {})) {
    if (ClientConnection* const connection = find(number)) {
      connection->renew_if_due();
    }
  }
}

bool GroupZnodeService::has_failed(Ticket ticket) const {
  const Request* const request = parts_.requests.find(ticket);
  return request != nullptr && request->stage == Stage::answered && request->result.outcome != Outcome::ok;
}

void GroupZnodeService::abandon_for_client(Ticket ticket) { engine_.abandon(ticket); }

/// Successful writes were reported by on_reply().
void GroupZnodeService::on_written(std::uint64_t number, const Answer& answer) {
  if (ClientConnection* const connection = find(number); connection != nullptr && answer.outcome != Outcome::ok) {
    connection->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::on_synced(std::uint64_t number, const Answer& answer) {
  if (ClientConnection* const connection = find(number)) {
    answer.outcome == Outcome::ok ? connection->on_synced() : connection->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::on_reconfigured(std::uint64_t number, const Reconfiguration::Result& result) {
  if (ClientConnection* const connection = find(number)) {
    result ? connection->on_reconfigured(result->error, Buffer::copy_of(result->body))
           : connection->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::on_renewed(std::uint64_t number, const Answer& answer) {
  if (ClientConnection* const connection = find(number)) {
    const bool is_answer = answer.outcome == Outcome::ok && !answer.body.empty();
    connection->on_renewed(is_answer ? std::optional(static_cast<ExpiryTimes::State>(answer.body.view().front()))
                                     : std::nullopt);
  }
}

}  // namespace quorate::service
