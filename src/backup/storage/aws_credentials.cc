#include "backup/storage/aws_credentials.h"

#include <algorithm>
#include <utility>

#include <google/protobuf/util/time_util.h>

#include "backup/bucket_policy.h"
#include "backup/object_store.h"
#include "backup/storage/aws.h"
#include "base/text.h"
#include "codec/json_value.h"
#include "env/posix/input/text_file.h"

namespace quorate::backup {
namespace {

constexpr std::string_view kSpaceAroundToken = " \r\n";

bool fits_in_header(std::string_view value) { return value.find_first_of("\r\n") == std::string_view::npos; }

/// Kubernetes replaces such files, so each renewal reads them again.
Result<std::string> read_token_file(const char* variable) {
  const Result<std::string> text = posix::read_text_file(variable_or(variable));
  const std::vector<posix::TextLine> lines = text ? posix::content_lines(*text) : std::vector<posix::TextLine>();
  if (lines.empty()) {
    return fail(ErrorCode::io, std::string(variable) + ": cannot read a token from '" + variable_or(variable) + "'");
  }
  return std::string(lines.front().text);
}

Result<AwsKeys> checked_keys(AwsKeys keys, const client::HttpCall& call) {
  if (keys.id.empty() || keys.secret.empty() || !fits_in_header(keys.id + keys.token)) {
    return fail(ErrorCode::io, call.url + " sent no valid credentials");
  }
  return keys;
}

Result<AwsKeys> fetch_json_keys(const client::HttpCall& call) {
  const Result<std::string> body = aws_call(call);
  QUORATE_TRY(body);
  const json::Value object = json::parse(*body).value_or(json::Value());
  const auto field = [&object](std::string_view name) { return object[name].string().value_or(""); };
  return checked_keys({field("AccessKeyId"), field("SecretAccessKey"), field("Token"), field("Expiration")}, call);
}

Result<AwsKeys> keys_of_variables() {
  return AwsKeys{variable_or("AWS_ACCESS_KEY_ID"), variable_or("AWS_SECRET_ACCESS_KEY"),
                 variable_or("AWS_SESSION_TOKEN")};
}

Result<AwsKeys> keys_of_web_identity() {
  const Result<std::string> token = read_token_file("AWS_WEB_IDENTITY_TOKEN_FILE");
  QUORATE_TRY(token);
  const std::string role = variable_or("AWS_ROLE_ARN");  // MinIO may take the policy from the token instead
  const std::string form = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=" +
                           client::percent_encoded(variable_or("AWS_ROLE_SESSION_NAME", "quorate-backup")) +
                           (role.empty() ? "" : "&RoleArn=" + client::percent_encoded(role)) +
                           "&WebIdentityToken=" + client::percent_encoded(*token);
  const client::HttpCall call{
      .method = "POST",
      .url = variable_or("AWS_ENDPOINT_URL_STS", variable_or("AWS_ENDPOINT_URL", "https://" + aws_host_of("sts"))),
      .body = form,
      .ca_file = variable_or("AWS_CA_BUNDLE")};
  const Result<std::string> xml = aws_call(call);
  QUORATE_TRY(xml);
  const auto field = [&xml](const char* tag) { return std::string(trim(element_of(*xml, tag), kSpaceAroundToken)); };
  return checked_keys({field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken"), field("Expiration")},
                      call);
}

/// True for loopback, and for the addresses of the agents of ECS and EKS.
bool is_local_agent(const std::string& host) {
  constexpr std::string_view kHosts[] = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"};
  const bool is_loopback = host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos;
  return is_loopback || std::ranges::count(kHosts, std::string_view(host)) > 0;
}

std::string container_url() {
  const std::string path = variable_or("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  return variable_or("AWS_CONTAINER_CREDENTIALS_FULL_URI", path.empty() ? "" : "http://169.254.170.2" + path);
}

Result<AwsKeys> keys_of_container() {
  constexpr const char* kTokenFile = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
  client::HttpCall call{.url = container_url(), .ca_file = variable_or("AWS_CA_BUNDLE")};
  call.bypasses_proxy = is_local_agent(client::host_in_url(call.url));
  if (!call.bypasses_proxy && !call.url.starts_with("https://")) {
    return fail(ErrorCode::invalid,
                "the container endpoint needs https, unless it is on loopback or an agent of ECS or EKS");
  }
  const Result<std::string> token =
      variable_or(kTokenFile).empty() ? variable_or("AWS_CONTAINER_AUTHORIZATION_TOKEN") : read_token_file(kTokenFile);
  QUORATE_TRY(token);
  if (!fits_in_header(*token)) {
    return fail(ErrorCode::invalid, "the container's authorization token has a line break");
  }
  if (!token->empty()) {
    call.headers.push_back("Authorization: " + *token);
  }
  return fetch_json_keys(call);
}

/// IMDSv2.
Result<AwsKeys> keys_of_instance() {
  const std::string endpoint(trim(variable_or("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254"), "/"));
  const Result<std::string> token = aws_call({.method = "PUT",
                                              .url = endpoint + "/latest/api/token",
                                              .headers = {"X-aws-ec2-metadata-token-ttl-seconds: 60"},
                                              .body = "",
                                              .bypasses_proxy = true});
  QUORATE_TRY(token);
  client::HttpCall call{.url = endpoint + "/latest/meta-data/iam/security-credentials/",
                        .headers = {"X-aws-ec2-metadata-token: " + token->substr(0, token->find_first_of("\r\n"))},
                        .bypasses_proxy = true};
  const Result<std::string> role = aws_call(call);
  QUORATE_TRY(role);
  call.url += trim(*role, kSpaceAroundToken);
  return fetch_json_keys(call);
}

std::chrono::seconds lifetime_of(const AwsKeys& keys) {
  using google::protobuf::util::TimeUtil;
  google::protobuf::Timestamp end;
  if (!TimeUtil::FromString(keys.expiration, &end)) {
    return std::chrono::seconds::max();
  }
  return std::chrono::seconds(end.seconds() - TimeUtil::GetCurrentTime().seconds());
}

}  // namespace

Result<AwsCredentials::Source> AwsCredentials::select_source() {
  const AwsKeys given = *keys_of_variables();
  if (given.id.empty() != given.secret.empty()) {
    return fail(ErrorCode::invalid, "set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither");
  }
  if (!given.id.empty()) {
    return &keys_of_variables;
  }
  if (!variable_or("AWS_WEB_IDENTITY_TOKEN_FILE").empty()) {
    return &keys_of_web_identity;
  }
  if (!container_url().empty()) {
    return &keys_of_container;
  }
  if (variable_or("QUORATE_S3_INSTANCE_ROLE") == "true" && variable_or("AWS_EC2_METADATA_DISABLED") != "true") {
    return &keys_of_instance;
  }
  return fail(ErrorCode::invalid, "an S3 repository needs credentials",
              "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_WEB_IDENTITY_TOKEN_FILE, "
              "AWS_CONTAINER_CREDENTIALS_FULL_URI, or QUORATE_S3_INSTANCE_ROLE=true");
}

Result<AwsKeys> AwsCredentials::keys() {
  const std::scoped_lock lock(mutex_);
  if (!keys_ || std::chrono::steady_clock::now() >= renew_at_) {
    Result<AwsKeys> fresh = source_();
    if (fresh) {
      keys_ = std::move(*fresh);
    } else if (!keys_) {
      Error error = fresh.error().with_context("no credentials for S3");
      error.code = is_damage(error) ? ErrorCode::io : error.code;  // it says nothing about an object
      return std::unexpected(error);
    }
    renew_at_ = std::chrono::steady_clock::now() + renewal_delay(lifetime_of(*keys_));
  }
  return *keys_;
}

void AwsCredentials::note_refused(const AwsKeys& refused) {
  if (const std::scoped_lock lock(mutex_); keys_ == refused) {
    keys_.reset();
  }
}

}  // namespace quorate::backup
