#include "backup/run/backup.h"

#include <algorithm>

#include "backup/audit.h"

namespace quorate::backup {
namespace {

/// More than the delay of any response.
constexpr auto kClockJump = std::chrono::minutes(1);

}  // namespace

Status Backup::take(const Catalog& catalog, const Backup* previous) {
  id_ = backup_id(began_ms_, cluster_.env.random());
  if (const Status saved = save_parts(catalog, previous); !saved) {
    stop_logs();
    static_cast<void>(remove_backup(cluster_.store, id_));
    return saved;
  }
  report_restorable();
  for (const Part& part : parts_) {
    cluster_.env.print_saved(part);
  }
  cluster_.env.print("created backup " + id_);
  return {};
}

bool Backup::resume(Catalog catalog) {
  const Window* const last = catalog.last_before(new_part(cluster_.services().front()));
  if (last == nullptr) {
    return false;
  }
  id_ = last->part.backup;
  began_ -= std::chrono::milliseconds(began_ms_ - last->part.time_ms);
  began_ms_ = last->part.time_ms;
  std::erase_if(catalog.windows, [this](const Window& one) { return one.part.backup != id_; });
  if (!catalog.list_logs(cluster_.store)) {
    return false;
  }
  check_snapshots(cluster_.store, catalog);
  for (const KnownService& service : cluster_.services()) {
    const Window* const window = catalog.find(id_, service.name);
    if (window == nullptr || !window->is_whole() || Present{cluster_.time_ms()}.is_future(window->end_ms)) {
      return false;
    }
    parts_.push_back(window->part);
    if (window->part.has_log()) {
      Archiver reader(cluster_.env.members(), cluster_.store, window->part);
      if (!reader.resume_log(*window)) {
        return false;
      }
      logs_.push_back(cluster_.env.start_log(window->part, reader.archived()));
    }
  }
  report_restorable();
  cluster_.env.print("continuing backup " + id_);
  return true;
}

bool Backup::has_clock_jumped() const {
  return std::chrono::abs(std::chrono::milliseconds(cluster_.time_ms() - began_ms_) - age()) > kClockJump;
}

LogState Backup::log_state() const {
  LogState worst;
  for (const auto& log : logs_) {
    if (const LogState state = log->state(); state.has_gap || worst.last_round) {
      worst = state;
    }
  }
  return worst;
}

Status Backup::check_log_marker() {
  const std::string name = "log/" + id_ + "/marker";
  if (!has_log_marker_) {
    has_log_marker_ = !logs_.empty() && cluster_.store.put(name, {}).has_value();
    return {};
  }
  const Result<std::string> marker = cluster_.store.get(name);
  if (!marker && marker.error().code == ErrorCode::not_found) {
    return fail(ErrorCode::not_found, "the log of backup " + id_ + " was deleted");
  }
  return {};
}

void Backup::set_logs_paused(bool is_paused) {
  for (const auto& log : logs_) {
    log->set_paused(is_paused);
  }
}

Part Backup::new_part(const KnownService& service) const {
  return {.backup = id_,
          .service = service.name,
          .timeline = cluster_.timeline(),
          .time_ms = cluster_.time_ms(),
          .is_continuous = cluster_.settings.is_continuous,
          .lacks_quorum = cluster_.settings.lacks_quorum};
}

/// Each part passes the promise on, so the loss of the oldest backups does not look like a young repository.
std::int64_t Backup::promised_from_ms(const Catalog& catalog, const Backup* previous, const Part& part) const {
  std::int64_t from_ms = part.time_ms;
  const auto inherit = [&](const Part& earlier) {
    if (earlier.is_in_series_of(part) && earlier.promised_from_ms != 0) {
      from_ms = std::min(from_ms, earlier.promised_from_ms);
    }
  };
  if (const Window* const last = catalog.last_before(part)) {
    inherit(last->part);
  }
  if (previous != nullptr) {
    std::ranges::for_each(previous->parts_, inherit);
  }
  return std::max(from_ms, part.time_ms - cluster_.settings.period_ms());
}

Status Backup::save_parts(const Catalog& catalog, const Backup* previous) {
  for (const KnownService& service : cluster_.services()) {
    if (service.is_key_space() && cluster_.settings.lacks_quorum) {
      cluster_.env.print(service.name + ": NOT saved, because ranges cannot be read without a quorum");
      continue;
    }
    Result<Part> part = service.is_key_space() ? save_key_space(catalog, service) : save_group(service);
    QUORATE_TRY(part);
    part->promised_from_ms = promised_from_ms(catalog, previous, *part);
    parts_.push_back(*part);
  }
  if (parts_.empty()) {
    return fail(ErrorCode::invalid, "no service was saved");
  }
  QUORATE_TRY(write_manifest(cluster_.store, parts_));
  for (const Part& part : parts_) {
    if (!part.parent.empty()) {  // until now, a prune could not see that the parent is needed
      QUORATE_TRY(read_part(cluster_.store, part.parent, part.service));
    }
  }
  return {};
}

/// The log begins before the snapshot, because the members would not keep it while a large snapshot is copied.
Result<Part> Backup::save_group(const KnownService& service) {
  const Part part = new_part(service);
  Archiver archiver(cluster_.env.members(), cluster_.store, part);
  const Result<Response> head = cluster_.head_of(archiver, cluster_.settings.wait);
  QUORATE_TRY(head);
  if (part.is_continuous) {
    logs_.push_back(cluster_.env.start_log(part, head->position));
  }
  return archiver.save_snapshot(service.version_in);
}

Result<Part> Backup::save_key_space(const Catalog& catalog, const KnownService& service) {
  const BackupSettings& settings = cluster_.settings;
  const Part* parent = settings.is_full ? nullptr : choose_parent(catalog, new_part(service), settings.period_ms());
  if (parent != nullptr && !is_restorable(cluster_.store, *parent)) {
    parent = nullptr;
  }
  Result<Part> part = cluster_.env.save_key_space(new_part(service), parent);
  if (!part && parent != nullptr && !read_back(cluster_.store, *parent)) {
    cluster_.env.warn(part.error().text + "; taking a full backup");
    part = cluster_.env.save_key_space(new_part(service), nullptr);
  }
  QUORATE_TRY(part);
  Archiver clock(cluster_.env.members(), cluster_.store, {.service = service.source, .timeline = part->timeline});
  const Result<Response> end = cluster_.head_of(clock, settings.wait);
  QUORATE_TRY(end);
  part->time_ms = end->time_ms;
  return part;
}

void Backup::report_restorable() {
  const BackupSettings& settings = cluster_.settings;
  for (const auto& log : logs_) {
    log->set_restorable();
  }
  if (settings.lacks_quorum) {
    return;
  }
  for (const Part& part : parts_) {
    const KnownService& service = *std::ranges::find(settings.known_services, part.service, &KnownService::name);
    std::chrono::milliseconds max_age = settings.max_age;
    if (part.is_continuous && service.is_key_space()) {
      max_age += 2 * settings.snapshot_interval;
    }
    cluster_.tell_all(service.source, {.kind = Request::Kind::report,
                                       .service = part.service,
                                       .time_ms = part.time_ms,
                                       .max_age_ms = max_age.count()});
  }
}

}  // namespace quorate::backup
