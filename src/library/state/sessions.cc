#include "library/state/sessions.h"

namespace quorate::library {
namespace {

/// The memory charged for a cached reply. It includes a fixed overhead, because even an empty reply takes memory.
std::uint64_t cost_of_reply(const std::string& reply) { return reply.size() + 8; }

}  // namespace

std::uint64_t Sessions::open(std::uint64_t random, std::uint64_t timeout_ms, std::uint64_t now_ms) {
  std::uint64_t id = random >> 1;  // 63 bits, so that users can store it as a signed integer
  while (id == 0 || sessions_.contains(id)) {
    ++id;
  }
  if (sessions_.size() >= kMaxSessions) {
    close(by_expiry_.begin()->second);
  }
  sessions_.emplace(id, Session{.timeout_ms = timeout_ms, .expires_ms = now_ms + timeout_ms});
  by_expiry_.emplace(now_ms + timeout_ms, id);
  note_change(id, sessions_.at(id));
  return id;
}

void Sessions::close(std::uint64_t id) {
  auto closed = sessions_.extract(id);
  if (closed.empty()) {
    return;
  }
  note_change(id, closed.mapped());
  by_expiry_.erase({closed.mapped().expires_ms, id});
  set_reply_bytes(id, closed.mapped(), 0);
}

void Sessions::expire(std::uint64_t now_ms) {
  while (!by_expiry_.empty() && by_expiry_.begin()->first < now_ms) {
    close(by_expiry_.begin()->second);
  }
}

Sessions::Known Sessions::look_up(std::uint64_t id, std::uint64_t number, std::uint64_t now_ms, std::uint64_t after) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) {
    return {Known::Kind::no_session};
  }
  Session& session = found->second;
  if (const std::uint64_t expires_ms = now_ms + session.timeout_ms; expires_ms != session.expires_ms) {
    auto place = by_expiry_.extract({session.expires_ms, id});
    place.value().first = session.expires_ms = expires_ms;
    by_expiry_.insert(std::move(place));
    note_change(id, session);
  }
  if (const auto reply = session.replies.find(number); reply != session.replies.end()) {
    return {Known::Kind::completed, &reply->second};
  }
  const std::uint64_t highest = session.replies.empty() ? 0 : session.replies.rbegin()->first;
  if (highest < after) {
    return {Known::Kind::too_early};
  }
  return {number < highest && highest - number >= kWindow ? Known::Kind::forgotten : Known::Kind::is_new};
}

void Sessions::remember(std::uint64_t id, std::uint64_t number, std::string reply) {
  Session& session = sessions_.at(id);
  note_change(id, session);
  std::map<std::uint64_t, std::string>& replies = session.replies;
  std::uint64_t bytes = session.reply_bytes + cost_of_reply(reply);
  replies.emplace(number, std::move(reply));
  while (replies.rbegin()->first - replies.begin()->first >= kWindow) {
    bytes -= cost_of_reply(replies.begin()->second);
    replies.erase(replies.begin());
  }
  set_reply_bytes(id, session, bytes);
  while (reply_bytes_ > kMaxReplyBytes) {
    close(large_.empty() ? by_expiry_.begin()->second : large_.rbegin()->second);
  }
}

void Sessions::set_reply_bytes(std::uint64_t id, Session& session, std::uint64_t bytes) {
  large_.erase({session.reply_bytes, id});
  if (bytes > kLargeBytes) {
    large_.emplace(bytes, id);
  }
  reply_bytes_ = reply_bytes_ - session.reply_bytes + bytes;
  session.reply_bytes = bytes;
}

void Sessions::note_change(std::uint64_t id, Session& session) {
  if (!std::exchange(session.is_changed, true)) {
    changed_.push_back(id);
  }
}

void Sessions::forget_changes() {
  for (const std::uint64_t id : std::exchange(changed_, {})) {
    if (const auto found = sessions_.find(id); found != sessions_.end()) {
      found->second.is_changed = false;
    }
  }
}

void Sessions::write_session(codec::Writer& out, std::uint64_t id, const Session& session) {
  out.u64(id);
  out.varint(session.timeout_ms);
  out.varint(session.expires_ms);
  out.varint(session.replies.size());
  for (const auto& [number, reply] : session.replies) {
    out.varint(number);
    out.sized_bytes(reply);
  }
}

void Sessions::write(codec::Writer& out) const {
  out.varint(sessions_.size());
  for (const auto& [id, session] : sessions_) {
    write_session(out, id, session);
  }
}

void Sessions::write_changes(codec::Writer& out) const {
  std::set<std::uint64_t> ids(changed_.begin(), changed_.end());
  out.varint(ids.size());
  for (const std::uint64_t id : ids) {
    out.u64(id);
  }
  std::erase_if(ids, [this](std::uint64_t id) { return !sessions_.contains(id); });
  out.varint(ids.size());
  for (const std::uint64_t id : ids) {
    write_session(out, id, sessions_.at(id));
  }
}

void Sessions::read_changes(codec::Reader& in) {
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    close(in.u64());
  }
  read(in);
  forget_changes();
}

void Sessions::read(codec::Reader& in) {
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const std::uint64_t id = in.u64();
    Session session{.timeout_ms = in.varint(), .expires_ms = in.varint()};
    for (std::uint64_t replies = in.varint(); replies > 0 && in.ok(); --replies) {
      const std::uint64_t number = in.varint();
      set_reply_bytes(id, session, session.reply_bytes + cost_of_reply(session.replies[number] = in.sized_bytes()));
    }
    by_expiry_.emplace(session.expires_ms, id);
    if (!sessions_.emplace(id, std::move(session)).second) {
      in.set_failed();
    }
  }
}

}  // namespace quorate::library
