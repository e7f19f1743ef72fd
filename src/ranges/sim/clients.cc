#include "ranges/sim/clients.h"

#include <algorithm>
#include <array>
#include <utility>

#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::size_t kMaxOpenRequests = 16;
constexpr int kRequestsPerElectionTimeout = 30;

Buffer buffer_of(std::uint64_t key) { return Buffer::adopt(key_of(key)); }

}  // namespace

std::string key_of(std::uint64_t number) {
  if (number == 0) {
    return "";
  }
  return (number < 10 ? "k0" : "k") + std::to_string(number);
}

Clients::Clients(RangeObserver& ranges, sim::Random random) : ranges_(ranges), random_(random) {}

void Clients::start(Duration time) {
  end_ = cluster_.now() + time;
  cluster_.schedule(4 * cluster_.election_timeout(), Callback<>::to<&Clients::change_mode>(this));
  act(0);
}

void Clients::change_mode(std::uint64_t) {
  static constexpr std::array kModes = {Mode::mixed,    Mode::mixed, Mode::filling, Mode::emptying,
                                        Mode::emptying, Mode::hot,   Mode::idle};
  mode_ = kModes[random_.between(0, kModes.size() - 1)];
  key_count_ = mode_ == Mode::hot ? random_.between(2, 6) : random_.between(kKeys / 4, kKeys);
  first_key_ = random_.between(0, kKeys - key_count_);
  if (cluster_.now() < end_) {
    cluster_.schedule(static_cast<int>(mode_ == Mode::hot ? 8 : random_.between(2, 6)) * cluster_.election_timeout(),
                      Callback<>::to<&Clients::change_mode>(this));
  }
}

// ---- requests -------------------------------------------------------------------------------------------

void Clients::act(std::uint64_t) {
  if (cluster_.now() >= end_) {
    return;
  }
  const Duration mean = cluster_.election_timeout() / kRequestsPerElectionTimeout / (mode_ == Mode::hot ? 2 : 1);
  cluster_.schedule(mean * static_cast<int>(random_.between(0, 20)) / 10, Callback<>::to<&Clients::act>(this));
  if (mode_ == Mode::idle || open_.size() >= kMaxOpenRequests) {
    return;
  }
  if (random_.chance(1, 20)) {
    continue_backup();
    return;
  }
  const std::size_t client = routes_.any_client();
  const std::uint64_t key = first_key_ + random_.between(0, key_count_ - 1);
  const std::optional<Route> route = routes_.find(client, key_of(key));
  if (!route) {
    return;
  }
  Request request{route->range.id, route->range.version, draw_operation(key, route->range)};
  const bool is_routed = request.is_read() && random_.chance(1, 5);
  Server* server = route->leader.is_none() || is_routed ? nullptr : &cluster_.server(route->leader);
  if (server == nullptr || !server->is_member()) {
    server = cluster_.any_server(random_);
  }
  if (server != nullptr) {
    send({.request = std::move(request), .server = server->id(), .client = client}, is_routed);
  }
}

Operation Clients::draw_operation(std::uint64_t key, const Descriptor& range) {
  const std::uint64_t choice = random_.between(0, 99);
  if (choice < (mode_ == Mode::hot ? 60 : 35)) {
    return draw_read(key, range);
  }
  // The checker needs all writes to differ, so each erase request also names a unique key that is never written.
  const std::string unique = "#" + std::to_string(++numbers_);
  std::uint64_t erases_in_ten = 2;
  if (mode_ == Mode::emptying) {
    erases_in_ten = 9;
  } else if (mode_ == Mode::filling) {
    erases_in_ten = 0;
  }
  if (!random_.chance(erases_in_ten, 10)) {
    if (choice >= 85) {
      const auto seen = seen_.find(key_of(key));
      const bool expects = seen != seen_.end() && random_.chance(3, 4);
      return CompareAndSwap{draw_pair(buffer_of(key)), expects ? std::optional(seen->second) : std::nullopt};
    }
    Put put;
    for (Buffer& one : draw_keys(key, range)) {
      put.pairs.push_back(draw_pair(std::move(one)));
    }
    return put;
  }
  if (random_.chance(2, 3)) {
    Erase erase{draw_keys(key, range)};
    erase.keys.push_back(Buffer::adopt(key_of(key) + unique));
    return erase;
  }
  const Buffer end = draw_end(key);
  const bool is_cut =
      !range.end.empty() && end.view() > range.end && range.contains(key_of(key)) && !random_.chance(1, 10);
  return EraseRange{Buffer::adopt(key_of(key) + unique), is_cut ? Buffer::copy_of(range.end) : end};
}

Operation Clients::draw_read(std::uint64_t key, const Descriptor& range) {
  const auto limit = static_cast<std::uint32_t>(random_.between(1, 12));
  switch (random_.between(0, 5)) {
    case 0: return Scan{buffer_of(key), draw_end(key), limit, false, random_.chance(1, 4)};
    case 1: {
      const Buffer from = random_.chance(1, 2) ? Buffer() : buffer_of(random_.between(0, key));
      return Scan{from, random_.chance(1, 2) ? Buffer::copy_of(range.end) : Buffer::adopt(key_of(key) + "#"), limit,
                  true};
    }
    case 2: return Checksum{buffer_of(key), draw_end(key)};
    default: break;
  }
  Get get{draw_keys(key, range)};
  if (random_.chance(1, 8)) {  // the reply must keep the order of the request, and its duplicates
    std::ranges::reverse(get.keys);
    get.keys.push_back(get.keys.front());
  }
  return get;
}

/// Returns the key `first`, and often a few of the following keys. Occasionally a key is outside the range.
std::vector<Buffer> Clients::draw_keys(std::uint64_t first, const Descriptor& range) {
  std::vector<Buffer> keys{buffer_of(first)};
  for (std::uint64_t key = first + random_.between(1, 3); key < kKeys && random_.chance(1, 2);
       key += random_.between(1, 3)) {
    if (range.contains(key_of(key)) || random_.chance(1, 30)) {
      keys.push_back(buffer_of(key));
    }
  }
  return keys;
}

Buffer Clients::draw_end(std::uint64_t key) {
  const std::uint64_t end = key + random_.between(1, 16);
  return end < kKeys ? buffer_of(end) : Buffer::copy_of("l");
}

Pair Clients::draw_pair(Buffer key) {
  const std::string value = "v" + std::to_string(++numbers_) + std::string(random_.between(0, 24), '.');
  return {std::move(key), Buffer::copy_of(value), random_.chance(1, 10) ? random_.between(1, 4) : 0};
}

void Clients::send(Open open, bool is_routed) {
  const Server& server = cluster_.server(open.server);
  if (cluster_.is_paused(server) && open.pages.empty()) {
    return;
  }
  const auto* dump = std::get_if<Dump>(&open.request.operation);
  if (dump == nullptr || dump->view == 0) {
    open.call = ranges_.checker().on_request(open.request);
  }
  const std::uint64_t number = ++numbers_;
  if (cluster_.is_verbose()) {
    cluster_.log_event("request " + std::to_string(number) + " to " + text_of(server.id()) + ": " +
                       text_of(open.request));
  }
  Open& kept = open_[number] = std::move(open);
  const Instant deadline = server.now() + cluster_.election_timeout() * static_cast<int>(random_.between(1, 30)) / 10;
  const auto to = ReplyCallback::to<&Clients::on_reply>(this, number);
  is_sending_ = true;
  kept.ticket = is_routed ? key_space_of(server).route(kept.request, deadline, to)
                          : key_space_of(server).submit(kept.request, deadline, to);
  is_sending_ = false;
  if (kept.client && random_.chance(1, 100)) {
    key_space_of(server).abandon(kept.ticket);
    open_.erase(number);
  }
}

// ---- replies --------------------------------------------------------------------------------------------

void Clients::on_reply(std::uint64_t number, const Reply& reply) {
  if (cluster_.is_verbose()) {
    cluster_.log_event("reply " + std::to_string(number) + ": " + text_of(reply));
  }
  if (is_sending_ || !open_.contains(number) || reply.code == ReplyCode::invalid) {
    cluster_.fail("RG-2: request " + std::to_string(number) +
                  " is answered twice, inside its call, after it was abandoned, or as invalid: " + text_of(reply));
    return;
  }
  Open open = std::move(open_.extract(number).mapped());
  cluster_.result().acknowledged += reply.code == ReplyCode::done || reply.code == ReplyCode::mismatch ? 1 : 0;
  cluster_.result().unknown += reply.code == ReplyCode::unknown ? 1 : 0;
  if (!open.client) {
    on_page(std::move(open), reply);
    return;
  }
  cluster_.check(ranges_.checker().on_reply(open.call, reply));
  learn(open, reply);
}

void Clients::learn(const Open& open, const Reply& reply) {
  const ReplyCode code = reply.code;
  if (code == ReplyCode::done || code == ReplyCode::mismatch) {
    const auto* put = std::get_if<Put>(&open.request.operation);
    for (const Pair& pair : put != nullptr ? put->pairs : reply.pairs) {
      seen_[std::string(pair.key.view())] = pair.value;
    }
  } else {
    routes_.on_refused(*open.client, open.request.range, open.server, reply);
  }
}

void Clients::on_process_ended(const Server& server) {
  std::erase_if(open_, [&](const auto& open) { return open.second.server == server.id(); });
}

std::string Clients::any_open_request() const {
  return open_.empty() ? "" : text_of(open_.begin()->second.request) + " at " + text_of(open_.begin()->second.server);
}

// ---- backups --------------------------------------------------------------------------------------------

void Clients::begin_backup() {
  backup_from_.clear();
  has_backup_ = false;
}

void Clients::continue_backup() {
  const bool is_busy = std::ranges::any_of(open_, [](const auto& open) { return !open.second.client; });
  const Server* const server = is_busy ? nullptr : cluster_.any_server(random_);
  if (const std::optional<RangeView> view =
          server == nullptr ? std::nullopt : key_space_of(*server).locate(backup_from_)) {
    const Request request{view->descriptor->id, view->descriptor->version, Dump{Buffer::copy_of(backup_from_)}};
    send({.request = request, .server = server->id()}, true);
  }
}

void Clients::on_page(Open open, const Reply& reply) {
  if (reply.code != ReplyCode::done) {
    return;
  }
  open.pages.insert(open.pages.end(), reply.pairs.begin(), reply.pairs.end());
  if (reply.view != 0) {
    open.request.operation = Dump{.view = reply.view};
    send(std::move(open), true);
    return;
  }
  Reply whole = reply;
  whole.pairs = std::move(open.pages);
  cluster_.check(ranges_.checker().on_reply(open.call, whole));
  backup_from_ = reply.ranges.at(0).end;
  if (backup_from_.empty()) {
    has_backup_ = true;
    cluster_.trace({"sim.backup"});
  }
}

}  // namespace quorate::ranges::simulated
