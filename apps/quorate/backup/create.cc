// `quorate backup create` and `quorate backup run`: the process around src/backup/run.

#include <filesystem>
#include <mutex>
#include <thread>

#include "backup/log_thread.h"
#include "backup/run/reserving_store.h"
#include "backup/run/runner.h"
#include "backup/run/single_backup.h"
#include "backup/services.h"
#include "backup/storage/repository.h"
#include "base/size_text.h"
#include "base/utc_text.h"
#include "env/posix/entropy.h"
#include "range/backup.h"
#include "range/client.h"
#include "server/command_line/output.h"
#include "terminal/interruption.h"

namespace quorate::backup_cli {
namespace {

constexpr auto kStepInterval = std::chrono::milliseconds(250);

/// The directory need not exist yet.
env::DiskSpace disk_space_at(const std::string& directory) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(directory, error);
  while (!std::filesystem::exists(path, error) && path.has_relative_path()) {
    path = path.parent_path();
  }
  const std::filesystem::space_info space = std::filesystem::space(path, error);
  return error ? env::DiskSpace() : env::DiskSpace{.free_bytes = space.available, .total_bytes = space.capacity};
}

class ProcessEnvironment final : public backup::Environment {
 public:
  ProcessEnvironment(backup::ObjectStore& repository, const Options& options)
      : options_(options),
        directory_(repository, std::bind_front(disk_space_at, options.repository), options.disk_reserve_bytes),
        store_(backup::names_directory(options.repository) ? directory_ : repository) {}

  [[nodiscard]] backup::ObjectStore& store() { return store_; }

  Instant now() const override { return Instant(std::chrono::steady_clock::now().time_since_epoch()); }
  std::int64_t wall_ms() const override { return now_ms(); }
  void sleep(Duration time) override { std::this_thread::sleep_for(time); }
  bool is_interrupted() const override { return quorate::is_interrupted(); }
  std::uint32_t random() override { return static_cast<std::uint32_t>(posix::SystemEntropy().next()); }

  Result<backup::Discovery> discover(const std::vector<std::string>& endpoints) override {
    const Result<MemberClient> found = MemberClient::discover(options_, join(endpoints, ","));
    QUORATE_TRY(found);
    for (const health::DiskReport& disk : found->disks()) {
      directory_.on_member_disk(disk);
    }
    const std::scoped_lock lock(mutex_);
    members_.emplace(*found);
    return backup::Discovery{found->advertised(), found->services()};
  }
  backup::Members& members() override { return *members_; }

  Result<backup::Part> save_key_space(const backup::Part& part, const backup::Part* parent) override {
    const range_cli::ClusterTime time(part.time_ms);
    range_cli::RangeClient client(join(members_->endpoints(), ","), members_->security(),
                                  std::chrono::seconds(options_.wait_s));
    QUORATE_TRY(client.connect(ranges::key_space_of(part.service)));
    const auto read = [&](ranges::BackupSink& sink) { return range_cli::read_key_space(client, time, sink); };
    return ranges::save_key_space(read, store_, part, parent);
  }

  std::unique_ptr<backup::RunningLog> start_log(const backup::Part& part, backup::LogPoint after) override {
    const auto latest = [this] {
      const std::scoped_lock lock(mutex_);
      return *members_;
    };
    return std::make_unique<LogThread>(latest, store_, part, after, idle_uploads_, options_);
  }

  void print(const std::string& line) override { print_line(line); }
  void print_saved(const backup::Part& part) override {
    print_line(part.service + ": " + size_text(part.bytes) + (part.parent.empty() ? ", " : " of changes, ") +
               version_text(part.service, part.version));
  }
  void warn(const std::string& line) override {
    print_format(stderr, "%s %s\n", utc_text(now_ms()).c_str(), line.c_str());
  }

 private:
  const Options& options_;
  backup::ReservingStore directory_;
  backup::ObjectStore& store_;
  backup::UploadPace idle_uploads_{options_.interval, options_.max_age};
  std::mutex mutex_;  ///< held to replace `members_`, and to copy it on another thread
  std::optional<MemberClient> members_;
};

backup::BackupSettings backup_settings_of(const Options& options) {
  backup::BackupSettings settings{.services = options.services,
                                  .endpoints = copies_of(split_items(options.endpoints)),
                                  .repository = backup::repository_identity(options.repository),
                                  .retention = options.retention(),
                                  .interval = options.interval,
                                  .snapshot_interval = options.snapshot_interval,
                                  .max_age = options.max_age,
                                  .wait = std::chrono::seconds(options.wait_s),
                                  .is_full = options.is_full,
                                  .lacks_quorum = options.lacks_quorum};
  for (const Service& service : kServices) {
    const std::string name(service.name);
    settings.known_services.push_back({name, service.has_log() ? name : kEtcd, service.version_in});
  }
  return settings;
}

/// True if no member reaches a quorum for one of the wanted services.
bool has_lost_quorum(backup::ObjectStore& store, const Options& options) {
  Result<MemberClient> members = MemberClient::discover(options);
  if (!members) {
    return true;  // a restarted survivor describes nothing
  }
  return std::ranges::any_of(kServices, [&](const Service& service) {
    const std::string name(service.name);
    const bool is_wanted = options.services.empty() || std::ranges::count(options.services, name) != 0;
    if (!service.has_log() || !is_wanted || !members->services().contains(name)) {
      return false;
    }
    const Result<backup::Response> head = backup::Archiver(*members, store, {.service = name}).head();
    return !head && head.error().code == ErrorCode::busy;
  });
}

}  // namespace

Status create_backup(backup::ObjectStore& store, const Options& given) {
  Options options = given;
  options.lacks_quorum = given.lacks_quorum || (given.accepts_lost_writes && has_lost_quorum(store, given));
  if (options.lacks_quorum) {
    print_line("saving from the best survivor, which may lack acknowledged writes");
  }
  ProcessEnvironment process(store, options);
  return backup::take_single_backup(process, process.store(), backup_settings_of(options));
}

Status run_archiver(backup::ObjectStore& store, const Options& options) {
  ProcessEnvironment process(store, options);
  backup::BackupSettings settings = backup_settings_of(options);
  settings.is_continuous = true;
  backup::Runner runner(process, process.store(), settings);
  while (!process.is_interrupted()) {
    QUORATE_TRY(runner.step());
    process.sleep(kStepInterval);
  }
  return {};
}

}  // namespace quorate::backup_cli
