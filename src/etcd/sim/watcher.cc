#include "etcd/sim/watcher.h"

#include <algorithm>
#include <utility>

#include "etcd/sim/store_service.h"

namespace quorate::sim {
namespace {

constexpr Duration kReadingMin = std::chrono::milliseconds(20);
constexpr Duration kReadingMax = std::chrono::milliseconds(300);

}  // namespace

Watcher::Watcher(std::uint32_t number, const ClientSettings& settings, Cluster& cluster, Random random,
                 std::map<GroupId, History>& histories, std::uint32_t groups)
    : number_(number), settings_(settings), cluster_(cluster), random_(random.split("watcher")), histories_(histories) {
  group_ = GroupId(random_.between(1, groups));
  switch (random_.between(0, 2)) {
    case 0: key_ = "k" + std::to_string(random_.between(1, settings.keys)); break;
    case 1:
      key_ = "k";
      end_ = "l";
      break;
    default: key_ = "k" + std::to_string(random_.between(1, settings.keys)); end_ = std::string(1, '\0');
  }
}

void Watcher::start() {
  watch_from(1);
  toggle_full(0);
}

void Watcher::toggle_full(std::uint64_t) {
  const auto spread = static_cast<std::uint64_t>((kReadingMax - kReadingMin).count());
  const Duration pause = kReadingMin + Duration(static_cast<std::int64_t>(random_.between(0, spread)));
  cluster_.schedule(pause, Callback<>::to<&Watcher::toggle_full>(this));
  set_full(!reads_on_ && random_.chance(1, 4));
}

void Watcher::set_full(bool full) {
  const bool was_full = full_;
  full_ = full;
  if (was_full && !full_ && active_) {
    kv_service_of(cluster_.server(record_.node), group_).watches().on_sink_ready(*this);
  }
}

void Watcher::read_on() {
  reads_on_ = true;
  set_full(false);
}

/// W-08: a watch that ended resumes after the last revision that it received, on any node that is serving.
void Watcher::watch_from(std::int64_t revision) {
  const Server* const server = cluster_.any(random_, [this](const Server& one) {
    return one.is_member() && kv_service_of(one, group_).serving().is_serving();
  });
  if (server == nullptr) {
    return;
  }
  record_ = {.client = number_, .node = server->number(), .key = key_, .end = end_, .from = revision};
  if (settings_.has_watch_options) {
    record_.prev_kv = random_.chance(2, 3);
    record_.no_put = random_.chance(1, 6);
    record_.no_delete = random_.chance(1, 6);
  }
  active_ = true;
  etcd::KvService& service = kv_service_of(*server, group_);
  note_shown(service.store().revision());  // the `created` response has this revision in its header
  watch_ = service.watches().create({.key = Buffer::copy_of(key_),
                                     .range_end = Buffer::copy_of(end_),
                                     .start_revision = revision,
                                     .prev_kv = record_.prev_kv,
                                     .no_put = record_.no_put,
                                     .no_delete = record_.no_delete,
                                     .progress_notify = true,
                                     .client = settings_.client(Instant::max())},
                                    *this);
}

void Watcher::revive() {
  if (active_) {
    const Server& server = cluster_.server(record_.node);
    if (etcd::KvService& service = kv_service_of(server, group_); service.serving().sends_clients_away(server.now())) {
      service.watches().cancel(watch_);
      file_record(false);
    }
  }
  if (!active_) {
    watch_from(next_);
  }
}

void Watcher::note_shown(std::int64_t revision) {
  histories_[group_].shown_to_watchers.push_back({record_.node, number_, cluster_.now(), revision});
}

void Watcher::on_events(etcd::WatcherId watcher, std::int64_t header_revision,
                        std::span<const etcd::WatchEvent> events) {
  if (!active_ || watcher != watch_) {
    return;
  }
  note_shown(header_revision);
  const std::int64_t compacted = kv_service_of(cluster_.server(record_.node), group_).store().compact_revision();
  for (const etcd::WatchEvent& reported : events) {
    record_.reported.push_back({reported.event->mod_revision, change_of(*reported.event),
                                read_previous_of_event(reported.encoded.view()),
                                reported.event->mod_revision <= compacted});
    next_ = reported.event->mod_revision + 1;
  }
}

/// A client sees a response only when it is complete.
void Watcher::on_part(etcd::WatcherId watcher, std::int64_t header_revision, const etcd::RevisionPart& part) {
  const std::int64_t next = next_;
  on_events(watcher, header_revision, part.events);
  if (part.is_last) {
    incomplete_events_ = 0;
  } else {
    incomplete_events_ += part.events.size();
    next_ = next;
  }
}

void Watcher::on_compacted(etcd::WatcherId watcher, std::int64_t compact_revision) {
  if (!active_ || watcher != watch_) {
    return;
  }
  record_.compacted = true;
  record_.compact_revision = compact_revision;
  next_ = std::max(next_, compact_revision);
  file_record(false);
}

void Watcher::on_progress(etcd::WatcherId watcher, std::int64_t revision) {
  if (active_ && watcher == watch_) {
    record_.progress.emplace_back(record_.reported.size(), revision);
    next_ = std::max(next_, revision + 1);
  }
}

void Watcher::on_process_ended(std::uint32_t node) {
  if (active_ && record_.node == node) {
    file_record(false);
  }
}

void Watcher::finish() {
  if (active_) {
    file_record(true);
  }
}

void Watcher::file_record(bool alive) {
  record_.reported.resize(record_.reported.size() - std::exchange(incomplete_events_, 0));
  record_.alive_at_end = alive;
  histories_[group_].watches.push_back(std::move(record_));
  record_ = WatchRecord{};
  active_ = false;
  watch_ = 0;
}

}  // namespace quorate::sim
