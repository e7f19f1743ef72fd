// The flags of logs, metrics and checks.

#include "net/client/tcp_connect.h"
#include "server/config/flag_setters.h"
#include "server/config/flag_table.h"

namespace quorate::server {
namespace {

Status set_metrics(ServeOptions& options, std::string_view value) {
  if (value != "basic" && value != "extensive") {
    return bad_value("metrics", value, "must be basic or extensive");
  }
  options.has_extensive_metrics = value == "extensive";
  return {};
}

Status set_logger(ServeOptions& /*options*/, std::string_view value) {
  return value == "zap" ? Status() : bad_value("logger", value, "must be zap");
}

Status set_log_rotation(ServeOptions& options, std::string_view value) {
  const Result<LogRotation> rotation = parse_log_rotation(value);
  if (!rotation) {
    return std::unexpected(rotation.error());
  }
  options.log_rotation = *rotation;
  return {};
}

Status set_feature_gates(ServeOptions& options, std::string_view value) { return options.features.parse(value); }

/// The name of a feature gate before etcd 3.6.
auto set_feature(std::string_view flag, std::string_view gate) {
  return [flag, gate](ServeOptions& options, std::string_view value) -> Status {
    const std::optional<bool> is_on = parse_bool(value);
    if (!is_on) {
      return bad_value(flag, value, "must be true or false");
    }
    options.features.set(gate, *is_on);
    return {};
  };
}

Status set_tracing_address(ServeOptions& options, std::string_view value) {
  options.tracing_address = std::string(value);
  return client::Endpoint::parse(value) ? Status()
                                        : bad_value("distributed-tracing-address", value, "must be HOST:PORT");
}

Status set_sampling_rate(ServeOptions& options, std::string_view value) {
  constexpr std::string_view kName = "distributed-tracing-sampling-rate";
  QUORATE_TRY(set_number(kName, &ServeOptions::tracing_samples_per_million)(options, value));
  return options.tracing_samples_per_million <= 1'000'000 ? Status()
                                                          : bad_value(kName, value, "must be at most 1000000");
}

}  // namespace

std::vector<FlagSpec> monitoring_flags() {
  constexpr FlagForm kBoolean = FlagForm::boolean;
  constexpr FlagForm kDuration = FlagForm::duration;
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view meaning, auto set,
                       FlagForm form = FlagForm::text) {
    return FlagSpec{std::string(name), std::string(default_text), std::string(meaning), form, FlagEffect::acts,
                    std::move(set)};
  };
  return {
      flag("metrics", "basic", "`extensive`: also histograms of the times of all gRPC calls", set_metrics),
      flag("feature-gates", "", "etcd's features to switch on or off: Name=true,Name=false", set_feature_gates),
      flag("experimental-initial-corrupt-check", "false", "the older name of the feature gate InitialCorruptCheck",
           set_feature("experimental-initial-corrupt-check", "InitialCorruptCheck"), kBoolean),
      flag("experimental-compact-hash-check-enabled", "false", "the older name of the feature gate CompactHashCheck",
           set_feature("experimental-compact-hash-check-enabled", "CompactHashCheck"), kBoolean),
      flag("corrupt-check-time", "0s",
           "how often the leader compares all members' data; a difference raises the alarm CORRUPT; 0: never",
           set_duration("corrupt-check-time", &ServeOptions::corrupt_check_interval), kDuration),
      flag("compact-hash-check-time", "1m",
           "how often the leader compares them at the compacted revision, with the feature gate CompactHashCheck",
           set_duration("compact-hash-check-time", &ServeOptions::compacted_check_interval), kDuration),
      flag("enable-distributed-tracing", "false", "send a span of each sampled call to an OpenTelemetry collector",
           set_boolean("enable-distributed-tracing", &ServeOptions::has_tracing), kBoolean),
      flag("distributed-tracing-address", "localhost:4317",
           "HOST:PORT of the collector, which gets the spans over OTLP and gRPC", set_tracing_address),
      flag("distributed-tracing-service-name", "etcd", "the attribute service.name of the traces",
           set_text(&ServeOptions::tracing_service_name)),
      flag("distributed-tracing-instance-id", "", "the attribute service.instance.id, different on each member",
           set_text(&ServeOptions::tracing_instance_id)),
      flag("distributed-tracing-sampling-rate", "0",
           "how many of a million calls are sampled; for a call with the header traceparent, that header decides",
           set_sampling_rate),
      flag("logger", "zap", "there is one logger; its lines have zap's form", set_logger),
      flag("log-outputs", "default", "where the log goes: stderr (the default), stdout or files, separated by commas",
           set_list(&ServeOptions::log_outputs)),
      flag("enable-log-rotation", "false", "replace the one file of --log-outputs when it is full",
           set_boolean("enable-log-rotation", &ServeOptions::rotates_log), kBoolean),
      flag("log-rotation-config-json",
           R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})",
           "when a log file is full (megabytes), how long old ones are kept (days, number), and how", set_log_rotation),
      flag("warning-apply-duration", "100ms", "a read, or the execution of a write, that takes longer is logged",
           set_duration("warning-apply-duration", &ServeOptions::warning_apply), kDuration),
      flag("warning-unary-request-duration", "300ms",
           "a request that takes longer is logged, with the stages in which the time went",
           set_duration("warning-unary-request-duration", &ServeOptions::warning_unary), kDuration),
      flag("grpc-keepalive-interval", "2h", "time without data after which the server pings a client; 0: never",
           set_duration("grpc-keepalive-interval", &ServeOptions::keepalive_interval), kDuration),
      flag("grpc-keepalive-timeout", "20s", "time for the answer to that ping, before the connection is closed",
           set_duration("grpc-keepalive-timeout", &ServeOptions::keepalive_timeout), kDuration),
  };
}

}  // namespace quorate::server
