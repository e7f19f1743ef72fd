#pragma once
// A cluster, a store and a process in virtual time, for the real code of src/backup/run.
//
// The cluster is a model: its state is the index of its last write. So a month takes seconds.

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <set>

#include "backup/run/environment.h"
#include "group/state_machine/command.h"

namespace quorate::backup::model {

inline constexpr std::int64_t kMinute = 60'000;
inline constexpr std::int64_t kHour = 60 * kMinute;
inline constexpr std::int64_t kDay = 24 * kHour;
inline constexpr std::size_t kSnapshotBytes = 1000;

class Store final : public ObjectStore {
 public:
  Status put_object(const std::string& name, ByteView bytes) override {
    QUORATE_TRY(check(name));
    if (used_ + bytes.size() >= capacity) {
      return fail(ErrorCode::no_space, "the store is full");
    }
    erase(name);
    objects[name] = bytes;
    used_ += bytes.size();
    return check(name);
  }
  Result<std::string> get_object(const std::string& name) override {
    QUORATE_TRY(check(name));
    if (!objects.contains(name)) {
      return fail(ErrorCode::not_found, name + " is missing");
    }
    if (rotten.contains(name)) {
      return fail(ErrorCode::corrupt, name + " is damaged");
    }
    return objects[name];
  }
  Result<std::vector<std::string>> list_folder(const std::string& folder) override {
    QUORATE_TRY(check(folder));
    const std::string prefix = folder + "/";
    std::vector<std::string> names;
    for (auto at = objects.lower_bound(prefix); at != objects.end() && at->first.starts_with(prefix);) {
      const std::size_t slash = at->first.find('/', prefix.size());
      names.push_back(at->first.substr(prefix.size(), slash - prefix.size()));
      at = slash == std::string::npos ? std::next(at) : objects.lower_bound(prefix + names.back() + "/~");
    }
    return names;
  }
  Status remove_object(const std::string& name) override {
    QUORATE_TRY(check(name));
    if (objects.contains(name)) {
      before_removal(name);
    }
    erase(name);
    return {};
  }
  void erase(const std::string& name) {
    if (const auto object = objects.extract(name)) {
      used_ -= object.mapped().size();
    }
  }

  std::map<std::string, std::string> objects;
  std::size_t capacity = SIZE_MAX;
  std::string unreadable;  ///< a part of the names that cannot be accessed
  std::set<std::string> rotten;
  std::function<bool()> is_down;
  std::function<void(const std::string&)> before_removal;

 private:
  Status check(const std::string& name) const {
    const bool is_unreadable = !unreadable.empty() && name.contains(unreadable);
    return is_unreadable || (is_down && is_down()) ? fail(ErrorCode::io, "cannot access " + name) : Status();
  }

  std::size_t used_ = 0;
};

struct World {
  struct Write {
    std::int64_t true_ms;
    std::int64_t cluster_ms;
    std::size_t bytes = 0;
  };

  [[nodiscard]] std::int64_t cluster_ms() const { return now_ms + cluster_error_ms; }

  Result<Response> serve(health::BackupStatus& status, const Request& request) {
    Response response{.timeline = "1-1", .position = {LogIndex(writes.size())}, .time_ms = cluster_ms()};
    codec::Writer out;
    if (request.kind == Request::Kind::page) {
      out.sized_bytes(std::to_string(writes.size()));
      out.sized_bytes(std::string(kSnapshotBytes, 'x'));
      response.is_last = true;
    } else if (request.kind == Request::Kind::log) {
      if (request.position.index.value() + retained_entries < writes.size()) {
        return fail(ErrorCode::not_found, "the member has discarded the log");
      }
      for (std::uint64_t index = request.position.index.value(); index < writes.size(); ++index) {
        const Buffer command =
            group::encode_command({.time = {writes[index].cluster_ms}}, std::string(writes[index].bytes, 'x'));
        Entry{{LogIndex(index + 1)}, consensus::EntryKind::command, command.view()}.write(out);
      }
    } else if (!request.reporter.empty()) {
      status.on_failures(request.reporter, request.failures, request.max_age_ms, cluster_ms());
    } else if (request.time_ms > 0 && request.service == "etcd") {
      status.on_restorable(std::min(request.time_ms, cluster_ms()), request.max_age_ms, cluster_ms());
    }
    response.bytes = out.take();
    return response;
  }

  std::uint32_t backups = 0;
  std::int64_t now_ms = 20'000 * kDay;
  std::int64_t cluster_error_ms = 0;
  std::int64_t local_error_ms = 0;
  int password = 0;
  std::uint64_t retained_entries = 20;
  std::map<std::string, health::BackupStatus> members{{"a", {}}, {"b", {}}, {"c", {}}};
  std::vector<Write> writes{{now_ms, now_ms}};
  Store store{};
  std::function<void(const Part&)> on_saved{};
  std::function<void(const std::string&)> trace{};
};

class Process final : public Environment, private Members {
 public:
  Process(World& world, BackupSettings its_settings) : settings(std::move(its_settings)), world_(world) {}

  void run_logs() {
    for (Log* log : logs_) {
      log->round();
    }
  }

  Instant now() const override { return Instant(std::chrono::milliseconds(world_.now_ms)); }
  std::int64_t wall_ms() const override { return world_.now_ms + world_.local_error_ms; }
  void sleep(Duration time) override { world_.now_ms += time / std::chrono::milliseconds(1); }
  bool is_interrupted() const override { return false; }
  std::uint32_t random() override { return ++world_.backups; }

  Result<Discovery> discover(const std::vector<std::string>& endpoints) override {
    if (std::ranges::none_of(endpoints, [this](const std::string& one) { return connect(one).has_value(); })) {
      return fail(ErrorCode::busy, "no member is available");
    }
    known_.clear();
    for (const auto& [name, status] : world_.members) {
      known_.push_back(name);
    }
    return Discovery{known_, {"etcd", "transactions"}};
  }
  Members& members() override { return *this; }

  Result<Part> save_key_space(const Part& part, const Part* parent) override {
    PartWriter out(world_.store, part);
    out.part.version = std::ssize(world_.writes);
    if (parent != nullptr) {
      QUORATE_TRY(PartReader(world_.store, *parent).next());
      out.part.parent = parent->backup;
    }
    const std::size_t value_bytes = parent == nullptr ? kSnapshotBytes : 10;
    QUORATE_TRY(out.add("key", std::string(value_bytes, 'x')));
    QUORATE_TRY(out.flush());
    return out.part;
  }
  std::unique_ptr<RunningLog> start_log(const Part& part, LogPoint after) override {
    return std::make_unique<Log>(*this, part, after);
  }

  void print(const std::string& line) override { world_.trace(line); }
  void print_saved(const Part& part) override { world_.on_saved(part); }
  void warn(const std::string& line) override { world_.trace(line); }

  const BackupSettings settings;
  bool is_killed = false;

 private:
  class Log final : public RunningLog {
   public:
    Log(Process& process, const Part& part, LogPoint after)
        : process_(process),
          job_(process, process.world_.store, part, after, process.idle_uploads_, process.settings.max_age) {
      process_.logs_.push_back(this);
      round();
    }
    ~Log() override {
      process_.logs_.remove(this);
      if (!process_.is_killed) {
        job_.last_round();
      }
    }
    void set_restorable() override { is_restorable_ = true; }
    void set_paused(bool is_paused) override { is_paused_ = is_paused; }
    LogState state() const override { return job_.state(); }

    void round() {
      const std::optional<Request> report = state().has_gap || is_paused_ ? std::nullopt : job_.round(is_restorable_);
      for (std::size_t member = 0; report && member < process_.size(); ++member) {
        static_cast<void>(process_.call(member, report->service, *report));
      }
    }

   private:
    Process& process_;
    LogJob job_;
    bool is_restorable_ = false;
    bool is_paused_ = false;
  };

  Status connect(const std::string& endpoint) const {
    if (!world_.members.contains(endpoint)) {
      return fail(ErrorCode::busy, endpoint + " is unreachable");
    }
    return password_ == world_.password ? Status() : fail(ErrorCode::wrong_password, "wrong password");
  }
  std::size_t size() const override { return known_.size(); }
  Result<Response> call(std::size_t member, const std::string&, Request request) override {
    QUORATE_TRY(connect(known_[member]));
    return world_.serve(world_.members[known_[member]], request);
  }

  World& world_;
  const int password_ = world_.password;
  UploadPace idle_uploads_{settings.interval, settings.max_age};
  std::vector<std::string> known_;
  std::list<Log*> logs_;
};

}  // namespace quorate::backup::model
