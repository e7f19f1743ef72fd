// `quorate backup history` and `quorate backup diff`.

#include "backup/restore/history.h"

#include <utility>

#include "backup/audit.h"
#include "backup/key_service.h"
#include "backup/restore/period.h"
#include "backup/storage/scratch_engine.h"
#include "base/quoting.h"
#include "base/utc_text.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"

namespace quorate::backup_cli {
namespace {

using backup::KeyEvent;

std::string kind_text(KeyEvent::Kind kind) {
  switch (kind) {
    case KeyEvent::Kind::existed: return "existed";
    case KeyEvent::Kind::created: return "created";
    case KeyEvent::Kind::changed: return "changed";
    case KeyEvent::Kind::deleted: return "deleted";
  }
  std::unreachable();
}

/// What `diff` shows of an event, and `history` shows first.
std::string summary_text(const KeyEvent& event) {
  return kind_text(event.kind) + " " + ranges::key_text(event.key) +
         (event.time_ms == 0 ? "" : " at " + precise_utc_text(event.time_ms)) +
         (event.user.empty() ? "" : " by " + ranges::key_text(event.user)) +
         (event.detail.empty() ? "" : " (" + std::string(event.detail) + ")");
}

json::Object summary_json(const KeyEvent& event) {
  return json::Object()
      .text("change", kind_text(event.kind))
      .text("key", ranges::key_text(event.key))
      .text("time", event.time_ms == 0 ? "" : precise_utc_text(event.time_ms))
      .text("user", ranges::key_text(event.user))
      .text("detail", event.detail);
}

/// True for UTF-8 without control characters, apart from tabs and line breaks.
bool is_text(std::string value) {
  std::erase_if(value, [](char c) { return c == '\t' || c == '\n' || c == '\r'; });
  return terminal_text(value) == value;
}

void print_change(const Options& options, const KeyEvent& event) {
  options.format == "json" ? print_data(summary_json(event).done()) : print_line(summary_text(event));
}

void print_event(const Options& options, const Service& service, const KeyEvent& event) {
  if (options.format != "json") {
    print_line(summary_text(event) + (event.version == 0 ? "" : ", " + service.version_text(event.version)) +
               (event.value ? ": " + shell_word(*event.value) : ""));
    return;
  }
  print_data(summary_json(event)
                 .number(options.path.empty() ? "revision" : "zxid", event.version)
                 .add("value", event.value && is_text(*event.value) ? json::text(*event.value) : "null")
                 .add("value_base64", event.value ? json::text(codec::to_base64(*event.value)) : "null")
                 .done());
}

std::string missing_log_text(const std::string& service, std::int64_t from_ms, std::int64_t to_ms) {
  return backup::gap_text(service, from_ms, to_ms, "no backup has the log, so changes may be missing");
}

void print_gap(const Options& options, const std::string& service, std::int64_t from_ms, std::int64_t to_ms) {
  if (options.format != "json") {
    print_line("gap: " + missing_log_text(service, from_ms, to_ms));
    return;
  }
  print_data(json::Object()
                 .text("change", "gap")
                 .text("from", precise_utc_text(from_ms))
                 .text("to", precise_utc_text(to_ms))
                 .done());
}

}  // namespace

Status show_changes(backup::ObjectStore& store, const Options& options) {
  const KeyService keys = key_service_of(options);
  const std::string name(keys.service.name);
  const Result<backup::Catalog> catalog = catalog_since(store, name, options.selection());
  QUORATE_TRY(catalog);
  const Result<backup::Period> period =
      backup::find_period(store, *catalog, name, options.target, options.until.value_or(Target()));
  QUORATE_TRY(period);
  print_format(stderr, "comparing %s at %s with %s\n", name.c_str(), precise_utc_text(period->first.time_ms).c_str(),
               precise_utc_text(period->last.time_ms).c_str());

  // Scripts expect only changes on stdout.
  const auto warn = [&name](std::int64_t from_ms, std::int64_t to_ms) {
    print_text("warning: " + missing_log_text(name, from_ms, to_ms) + "\n", stderr);
  };
  backup::ScratchEngine engine;
  QUORATE_TRY(engine.open());
  backup::History history(store, *catalog, engine,
                          {.service = keys.service,
                           .trace = keys.trace,
                           .scope = keys.scope,
                           .on_event = [&options](const KeyEvent& event) { print_change(options, event); },
                           .on_gap = warn});
  QUORATE_TRY(history.begin_at(period->first));
  return history.advance_to(period->last);
}

Status show_history(backup::ObjectStore& store, const Options& options) {
  const KeyService keys = key_service_of(options);
  const std::string name(keys.service.name);
  const Target until = options.until.value_or(Target());
  backup::Selection wanted = options.selection();
  if (!wanted.target.time_ms && wanted.target.backup.empty()) {
    wanted.target.time_ms = 0;  // before the oldest backup
  }
  const Result<backup::Catalog> catalog = catalog_since(store, name, wanted);
  QUORATE_TRY(catalog);
  const Result<backup::Period> period = backup::find_period_within(store, *catalog, name, wanted.target, until);
  QUORATE_TRY(period);
  const auto& [first, last] = *period;

  bool has_event = false;
  const auto show_event = [&](const KeyEvent& event) {
    has_event = true;
    print_event(options, keys.service, event);
  };
  const auto show_gap = [&](std::int64_t from_ms, std::int64_t to_ms) { print_gap(options, name, from_ms, to_ms); };
  backup::ScratchEngine engine;
  QUORATE_TRY(engine.open());
  backup::History history(
      store, *catalog, engine,
      {.service = keys.service, .trace = keys.trace, .scope = keys.scope, .on_event = show_event, .on_gap = show_gap});
  print_format(stderr, "history of %s from %s to %s%s\n", name.c_str(), precise_utc_text(first.time_ms).c_str(),
               precise_utc_text(last.time_ms).c_str(), options.until ? "" : "; the repository has no later changes");
  if (const std::optional<std::int64_t> since_ms = options.target.time_ms; since_ms && *since_ms < first.time_ms) {
    show_gap(*since_ms, first.time_ms);
  }
  QUORATE_TRY(history.begin_at(first));
  QUORATE_TRY(history.report_existing());
  QUORATE_TRY(history.advance_to(last));
  if (until.time_ms && last.time_ms < *until.time_ms) {
    show_gap(last.time_ms, *until.time_ms);
  }
  if (!has_event) {
    print_text(options.path.empty() ? "the backups have no such key in this period; for a znode, use --znode\n"
                                    : "the backups have no such znode in this period\n",
               stderr);
  }
  return {};
}

}  // namespace quorate::backup_cli
