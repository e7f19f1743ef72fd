#include "group/snapshot/sender.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "group/conditions/condition_monitor.h"
#include "group/range_groups.h"
#include "group/snapshot/silence.h"
#include "group/state_machine/record_space.h"

namespace quorate::group {

using consensus::SnapshotSent;

namespace {

/// Enough to keep a slow link busy while the next chunks are read.
constexpr std::size_t kMinWindowChunks = 4;
/// A session ends if the same chunk is lost this often, for example because the receiver lacks the memory for it.
constexpr std::uint32_t kMaxFruitlessRounds = 16;
/// The pause after a refusal for lack of space, in stall timeouts.
constexpr int kFirstPauseForSpace = 3;
constexpr int kLongestPauseForSpace = 60;

bool is_file(const SnapshotSender::Source& source) {
  return std::holds_alternative<std::shared_ptr<SnapshotFile>>(source);
}

}  // namespace

bool SnapshotSender::claim_slot(NodeId to, Callback<> granted) {
  replace_session(to);
  std::unique_ptr<SnapshotSlots::Claim>& claim = claims_[to];
  if (claim == nullptr) {
    claim = node_.sending_slots->claim(granted);
  }
  if (!claim->is_held()) {
    node_.traces.trace({"group.snapshot_waits_for_sender", group_.value(), to.value()});
  }
  return claim->is_held();
}

void SnapshotSender::cancel_claim(NodeId node) {
  if (claims_.erase(node) > 0) {
    ended_({.to = node, .delivered = false, .index = LogIndex()});
  }
}

void SnapshotSender::replace_session(NodeId to) {
  for (const auto& session : sessions_) {
    if (session->to == to) {
      send(to, SnapshotEnd{.session = session->number});  // the receiver has restarted, or never began
      erase(*session);
      break;
    }
  }
}

void SnapshotSender::begin(NodeId to, SnapshotOffer content, Source records) {
  replace_session(to);
  const Instant now = node_.clock.now();
  const SnapshotSession number = first_session_ + ++(is_range(group_) ? node_.snapshot_sessions : sessions_begun_);
  auto session = std::make_unique<Session>(*this, number);
  if (!content.replaces_payloads && claims_.contains(to)) {
    session->slot = std::move(claims_.extract(to).mapped());
  }
  session->to = to;
  session->id = content.id;
  session->membership = std::move(content.membership);
  session->replaces_payloads = content.replaces_payloads;
  session->lineage = std::move(content.lineage);
  session->size_bytes = content.size_bytes;
  session->records = std::move(records);
  session->began = now;
  session->heard = now;
  Session& begun = *sessions_.emplace_back(std::move(session));
  node_.traces.trace({"group.snapshot_offered", group_.value(), to.value()});
  notify(begun, SnapshotEvent::What::sending);
  offer(begun);
  begun.timer.arm(now + limits_.repeat_after);
  read_ahead(begun);
}

SnapshotSender::Session* SnapshotSender::find(SnapshotSession number) {
  for (const auto& session : sessions_) {
    if (session->number == number) {
      return session.get();
    }
  }
  return nullptr;
}

std::optional<LogIndex> SnapshotSender::oldest() const {
  std::optional<LogIndex> oldest;
  for (const auto& session : sessions_) {
    oldest = std::min(oldest.value_or(session->id.index), session->id.index);
  }
  return oldest;
}

std::optional<LogIndex> SnapshotSender::index_for(NodeId node) const {
  const auto found = std::ranges::find_if(sessions_, [node](const auto& session) { return session->to == node; });
  return found == sessions_.end() ? std::nullopt : std::optional((*found)->id.index);
}

Duration SnapshotSender::sending_time() const {
  Duration longest{};
  for (const auto& session : sessions_) {
    if (session->has_response) {
      longest = std::max(longest, node_.clock.now() - session->began);
    }
  }
  return longest;
}

Duration SnapshotSender::last_delivery_time(NodeId node) const {
  const auto found = delivery_times_.find(node);
  return found == delivery_times_.end() ? Duration() : found->second;
}

// ---- the session --------------------------------------------------------------------------------------------

void SnapshotSender::offer(Session& session) {
  session.offered = node_.clock.now();
  send(session.to, SnapshotOffer{.session = session.number,
                                 .id = session.id,
                                 .membership = session.membership,
                                 .replaces_payloads = session.replaces_payloads,
                                 .lineage = session.lineage,
                                 .size_bytes = session.size_bytes});
}

/// The receiver responds to the offer with its position, also if it has restarted, and to the probe if chunks are lost.
void SnapshotSender::ask(Session& session) {
  offer(session);
  if (session.next > session.window.first()) {
    const SnapshotProbe message{.session = session.number, .round = session.round, .sent = session.next};
    node_.mesh->send(session.to, peer::Channel::snapshot, group_, encode_snapshot_message(message));
  }
}

void SnapshotSender::on_peer_up(NodeId node) {
  refusals_.erase(node);  // it may have restarted on another disk
  for (const auto& session : sessions_) {
    if (session->to == node) {
      ask(*session);
    }
  }
}

void SnapshotSender::on_chunk_request(NodeId from, const SnapshotChunkRequest& want) {
  Session* session = find(want.session);
  if (session == nullptr || session->to != from) {
    send(from, SnapshotEnd{.session = want.session});
    return;
  }
  if (want.next < session->window.first()) {
    // The receiver has restarted the transfer. A cursor cannot go back, so end this session; a new snapshot is needed.
    send(from, SnapshotEnd{.session = want.session});
    end(*session, false);
    return;
  }
  if (want.next > session->sent_end) {
    return;  // ignore a request that acknowledges chunks which were never sent
  }
  acknowledge(*session, want.next);
  if (!session->has_response) {
    on_first_response(*session, want);
  }
  session->heard = node_.clock.now();
  session->wanted_end = want.end;
  // Several probes may report one loss. After the first report, the repeated chunks are on their way.
  const bool is_new_loss = want.again && want.round == session->round;
  if (is_new_loss && session->next > want.next) {
    if (++session->fruitless_rounds > kMaxFruitlessRounds) {
      give_up(*session);
      return;
    }
    node_.traces.trace({"group.snapshot_chunks_repeated", group_.value(), session->next - want.next});
    session->next = want.next;
    ++session->round;
  }
  pump(*session);
}

void SnapshotSender::acknowledge(Session& session, std::uint64_t next) {
  for (std::uint64_t number = session.window.first(); number < next; ++number) {
    session.fruitless_rounds = 0;
    session.acknowledged_at.push_back(node_.clock.now());
    if (session.acknowledged_at.size() > limits_.far_window_chunks()) {
      session.acknowledged_at.pop_front();
    }
  }
  session.window.acknowledge(next);
  session.next = std::max(session.next, next);
  if (session.is_read && session.window.size() == 0) {
    session.slot.reset();  // all chunks have arrived, and the receiver is only waiting for its disk
  }
}

void SnapshotSender::on_first_response(Session& session, const SnapshotChunkRequest& want) {
  session.has_response = true;
  session.resume_at = node_.clock.now();
  session.round_trip = node_.clock.now() - session.offered;
  const std::chrono::duration<double> round_trip = session.round_trip;
  session.is_far = round_trip.count() * limits_.pacing.min_bytes_per_second >
                   static_cast<double>(limits_.window_chunks * limits_.pacing.slice_bytes);
  if (want.accepts_compressed && node_.compressor != nullptr) {
    session.window.compress_with(*node_.compressor);
  }
}

void SnapshotSender::on_end(NodeId from, const SnapshotEnd& message) {
  Session* session = find(message.session);
  if (session == nullptr || session->to != from) {
    return;
  }
  session->missing_bytes = message.missing_bytes;
  if (message.missing_bytes == 0) {
    refusals_.erase(from);
  } else {
    Refusal& refusal = refusals_[from];
    refusal.needed_free_bytes = free_bytes_of(from) + message.missing_bytes;
    refusal.pause = std::clamp(2 * refusal.pause, kFirstPauseForSpace * limits_.stall_timeout,
                               kLongestPauseForSpace * limits_.stall_timeout);
    refusal.expires = node_.clock.now() + refusal.pause;
  }
  end(*session, message.outcome == SnapshotEnd::Outcome::succeeded);
}

bool SnapshotSender::waits_for_space(NodeId node) const {
  const auto refusal = refusals_.find(node);
  return refusal != refusals_.end() && node_.clock.now() < refusal->second.expires &&
         free_bytes_of(node) < refusal->second.needed_free_bytes;
}

std::uint64_t SnapshotSender::free_bytes_of(NodeId node) const {
  const NodeCondition* const condition = node_.conditions == nullptr ? nullptr : node_.conditions->find(node);
  if (condition == nullptr) {
    return 0;
  }
  return condition->disk.total_bytes == 0 ? UINT64_MAX / 2 : condition->disk.free_bytes;
}

bool SnapshotSender::is_paced(const Session& session) const {
  return !node_.pacer.has_snapshot_rate() && node_.pacer.is_pacing() &&
         !owner_.is_urgent(session.to, session.id.index.next());
}

void SnapshotSender::pump(Session& session) {
  // A busy loop gets here late. It then sends several chunks without a pause, or the transfer would miss its rate.
  const std::size_t overdue_bytes = node_.pacer.slice_bytes(session.resume_at) - limits_.pacing.slice_bytes;
  std::size_t sent_bytes = 0;
  while (session.next < session.wanted_end && session.window.find_ready(session.next) != nullptr) {
    const Instant pause_end = sent_bytes < overdue_bytes ? Instant() : session.resume_at;
    if (const Instant due = std::max(pause_end, node_.pacer.next_chunk_at()); due > node_.clock.now()) {
      session.timer.arm(std::min(due, node_.clock.now() + limits_.repeat_after));
      break;
    }
    const SendWindow::Chunk& chunk = *session.window.find_ready(session.next);
    if (node_.mesh == nullptr || !node_.mesh->send(session.to, peer::Channel::snapshot, group_, chunk.parts)) {
      break;  // the link is down or its queue is full; the next request or the timer tries again
    }
    session.wire_bytes += chunk.wire_bytes;
    // Rates count the uncompressed size, because the work of both nodes depends on it.
    node_.pacer.on_chunk_sent(chunk.plain_bytes);
    sent_bytes += chunk.plain_bytes;
    if (is_paced(session)) {
      session.resume_at = node_.pacer.on_slice_sent(chunk.plain_bytes, owner_.has_redundancy_without(session.to));
    }
    session.sent_end = std::max(session.sent_end, ++session.next);
  }
  read_ahead(session);
}

/// A paced chunk takes about one slice on the wire, so that appends never queue behind more.
std::size_t SnapshotSender::next_chunk_bytes(const Session& session) const {
  if (!is_paced(session) || session.is_far) {
    return limits_.chunk_bytes;
  }
  const std::uint64_t slice_bytes = limits_.pacing.slice_bytes;
  return static_cast<std::size_t>(
      std::min<std::uint64_t>(limits_.chunk_bytes, slice_bytes * session.window.compression_ratio()));
}

/// The window follows the rate of acknowledgements. So a slow link's queue has room for other groups, and a fast link
/// with a long round trip stays full. Snapshots in slots need no larger window: several are sent at once.
std::size_t SnapshotSender::window_chunks(const Session& session) const {
  const Instant since = node_.clock.now() - limits_.repeat_after - 2 * session.round_trip;
  const auto recent = session.acknowledged_at.end() - std::ranges::lower_bound(session.acknowledged_at, since);
  const std::size_t max = session.is_far && !is_range(group_) ? limits_.far_window_chunks() : limits_.window_chunks;
  return std::min(kMinWindowChunks + static_cast<std::size_t>(recent), max);
}

void SnapshotSender::read_ahead(Session& session) {
  const std::size_t window = window_chunks(session);
  const bool is_full = session.window.size() >= window ||
                       session.window.plain_bytes() >= limits_.far_window_chunks() * limits_.chunk_bytes;
  if (session.is_reading || session.is_read || is_full) {
    return;
  }
  session.is_reading = true;
  const std::size_t bytes = next_chunk_bytes(session);
  const auto done = Callback<Result<env::RecordPage>>::to<&SnapshotSender::on_page>(this, session.number);
  if (is_file(session.records)) {
    std::get<std::shared_ptr<SnapshotFile>>(session.records)->read_page(bytes, done);
  } else {
    // Each read takes a loop iteration, which is long under load. So one read fills up to half of the window.
    const std::size_t room = window - session.window.size();
    const std::size_t chunks = std::min(room, (window + 1) / 2);
    node_.records.read_page_async(std::get<std::shared_ptr<env::RecordCursor>>(session.records), chunks * bytes, done);
  }
}

void SnapshotSender::on_page(std::uint64_t number, Result<env::RecordPage> page) {
  Session* session = find(number);
  if (session == nullptr) {
    return;
  }
  session->is_reading = false;
  if (!page && is_file(session->records)) {
    send(session->to, SnapshotEnd{.session = number});
    end(*session, false);
    return;
  }
  if (!page) {
    node_.owner.on_fatal(page.error());
    return;
  }
  add_page(*session, *page);
  pump(*session);
}

/// Splits the page into chunks.
void SnapshotSender::add_page(Session& session, const env::RecordPage& page) {
  // Group and generation differ on the receiver, so the keys are sent without them.
  const std::uint32_t prefix = is_file(session.records) ? 0 : kSpaceBytes;
  const std::size_t chunk_bytes = next_chunk_bytes(session);
  ByteView rest = page.bytes;
  auto record = page.sizes.begin();
  do {
    env::RecordPage part;
    part.bytes.reserve(std::min(rest.size(), chunk_bytes + chunk_bytes / 8));
    for (std::size_t taken = 0; record != page.sizes.end() && taken < chunk_bytes; ++record) {
      QUORATE_ASSERT(record->key > prefix, "a record lies in its group's space", group_, record->key);
      const std::size_t size = record->key + record->value;
      part.bytes.append(rest.substr(prefix, size - prefix));
      part.sizes.push_back({record->key - prefix, record->value});
      rest.remove_prefix(size);
      taken += size;
    }
    part.is_last = page.is_last && record == page.sizes.end();
    add_chunk(session, std::move(part));
  } while (record != page.sizes.end());
}

void SnapshotSender::add_chunk(Session& session, env::RecordPage page) {
  session.sent_records += page.sizes.size();
  session.sent_bytes += page.bytes.size();
  session.is_read = page.is_last;
  session.sum = extend_checksum(session.sum, chunk_checksum(page.sizes, page.bytes));
  SnapshotChunk chunk{.session = session.number,
                      .number = session.window.end(),
                      .sizes = std::move(page.sizes),
                      .bytes = Buffer::adopt(std::move(page.bytes))};
  if (page.is_last) {
    chunk.whole = SnapshotChunk::Trailer{.sum = session.sum, .records = session.sent_records};
    session.records = {};
  }
  session.window.add(chunk);
}

bool SnapshotSender::has_timed_out(const Session& session) const {
  const Instant now = node_.clock.now();
  // Time out sooner if the receiver has never responded: it may no longer have a replica of the range, and other ranges
  // may be waiting for this transfer slot.
  if (!session.has_response) {
    return now - session.began > (session.slot != nullptr ? 4 * limits_.repeat_after : limits_.stall_timeout);
  }
  const Silence silence{.heard = session.heard,
                        .linked_since = node_.mesh->up_since(session.to),
                        .blocks_others = session.slot != nullptr && session.slot->blocks_others()};
  return silence.is_too_long(now, limits_);
}

void SnapshotSender::on_timer(std::uint64_t number) {
  Session* session = find(number);
  if (session == nullptr) {
    return;
  }
  if (has_timed_out(*session)) {
    give_up(*session);
    return;
  }
  const Instant now = node_.clock.now();
  if (now - session->reported_at >= limits_.report_interval) {
    notify(*session, SnapshotEvent::What::sending);
  }
  const auto ask_at = [&] { return std::max(session->heard, session->offered) + limits_.repeat_after; };
  if (now >= ask_at() && node_.mesh != nullptr && node_.mesh->is_up(session->to)) {
    ask(*session);
  }
  session->timer.arm(ask_at() > now ? ask_at() : now + limits_.repeat_after);
  pump(*session);
}

void SnapshotSender::send(NodeId to, const SnapshotMessage& message) {
  if (node_.mesh != nullptr) {
    node_.mesh->send_urgent(to, peer::Channel::snapshot, group_, encode_snapshot_message(message));
  }
}

void SnapshotSender::notify(Session& session, SnapshotEvent::What what) {
  session.reported_at = node_.clock.now();
  on_event_({.what = what,
             .peer = session.to,
             .index = session.id.index,
             .records = session.sent_records,
             .bytes = session.sent_bytes,
             .wire_bytes = session.wire_bytes,
             .took = session.reported_at - session.began,
             .missing_bytes = session.missing_bytes});
}

// ---- ending a session --------------------------------------------------------------------------------------

void SnapshotSender::give_up(Session& session) {
  node_.traces.trace({"group.snapshot_given_up", group_.value(), session.to.value()});
  send(session.to, SnapshotEnd{.session = session.number});
  end(session, false);
}

void SnapshotSender::end(Session& session, bool delivered) {
  const SnapshotSent outcome{.to = session.to, .delivered = delivered, .index = session.id.index};
  node_.traces.trace(
      {delivered ? "group.snapshot_sent" : "group.snapshot_not_sent", group_.value(), session.to.value()});
  notify(session, delivered ? SnapshotEvent::What::sent : SnapshotEvent::What::not_sent);
  if (delivered && session.has_response) {
    delivery_times_[session.to] = node_.clock.now() - session.began;
  }
  const bool is_for_core = !session.replaces_payloads;
  erase(session);
  if (is_for_core) {
    ended_(outcome);
  }
}

void SnapshotSender::erase(Session& session) {
  std::erase_if(sessions_, [&session](const auto& one) { return one.get() == &session; });
}

void SnapshotSender::cancel_all() {
  claims_.clear();
  while (!sessions_.empty()) {
    Session& session = *sessions_.back();
    send(session.to, SnapshotEnd{.session = session.number});
    notify(session, SnapshotEvent::What::not_sent);
    erase(session);
  }
}

void SnapshotSender::stop() {
  claims_.clear();
  while (!sessions_.empty()) {
    erase(*sessions_.back());
  }
}

}  // namespace quorate::group
