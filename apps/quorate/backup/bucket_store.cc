// A repository in an S3 bucket. Objects are small, so each takes one request.

#include <chrono>
#include <cstdlib>
#include <thread>

#include "backup/repository.h"
#include "base/text.h"
#include "cluster/http_client.h"
#include "codec/sha256.h"

namespace quorate::backup_cli {
namespace {

constexpr int kBucketTimeoutMs = 30'000;
constexpr int kBucketAttempts = 5;

std::string variable_or(const char* name, const std::string& otherwise = "") {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != 0 ? value : otherwise;
}

/// The texts of all XML elements with this tag. Our names have no characters that XML escapes.
std::vector<std::string_view> elements_of(std::string_view xml, const std::string& tag) {
  const std::string open = "<" + tag + ">";
  std::vector<std::string_view> texts;
  for (std::size_t at = xml.find(open); at != std::string_view::npos; at = xml.find(open, at)) {
    at += open.size();
    texts.push_back(xml.substr(at, xml.find('<', at) - at));
  }
  return texts;
}

class BucketStore final : public archive::ObjectStore {
 public:
  /// `bucket` has the URL and the credentials. `prefix` is empty, or ends with a slash.
  BucketStore(HttpCall bucket, std::string prefix) : bucket_(std::move(bucket)), prefix_(std::move(prefix)) {}

  Status put(const std::string& name, ByteView bytes) override {
    QUORATE_TRY(send("PUT", prefix_ + name, bytes));
    return {};
  }
  Result<std::string> get(const std::string& name) override { return send("GET", prefix_ + name); }
  Status remove(const std::string& name) override {
    const Result<std::string> done = send("DELETE", prefix_ + name);
    return done || done.error().code == ErrorCode::not_found ? Status() : std::unexpected(done.error());
  }

  Result<std::vector<std::string>> list(const std::string& folder) override {
    const std::string prefix = prefix_ + folder + "/";
    std::vector<std::string> names;
    std::string token;
    do {  // the signature needs the parameters in alphabetical order
      const Result<std::string> page =
          send("GET", (token.empty() ? "?" : "?continuation-token=" + percent_encoded(token) + "&") +
                          "delimiter=%2F&list-type=2&prefix=" + percent_encoded(prefix));
      QUORATE_TRY(page);
      if (!page->contains("</ListBucketResult>")) {
        return fail(ErrorCode::invalid, bucket_.url + " does not respond like an S3 bucket", "check AWS_ENDPOINT_URL");
      }
      for (const char* tag : {"Key", "Prefix"}) {
        for (const std::string_view name : elements_of(*page, tag)) {
          if (name.starts_with(prefix) && name != prefix) {
            names.emplace_back(trim(name.substr(prefix.size()), "/"));
          }
        }
      }
      token = join(elements_of(*page, "NextContinuationToken"), "");
    } while (!token.empty());
    return names;
  }

 private:
  Result<std::string> send(const std::string& method, const std::string& path,
                           std::optional<ByteView> body = {}) const {
    HttpCall call = bucket_;
    call.method = method;
    call.url += path;
    call.body = body;
    call.headers.push_back("x-amz-content-sha256: " + bytes_to_hex(codec::sha256(body.value_or(""))));
    Result<HttpResult> result = http_call(call);
    for (int attempt = 1; attempt < kBucketAttempts && (!result || result->status >= 500 || result->status == 429);
         ++attempt) {
      std::this_thread::sleep_for(std::chrono::milliseconds(50 << attempt));
      result = http_call(call);
    }
    const std::string what = method + " " + call.url.substr(0, call.url.find('?')) + ": ";
    if (!result) {
      return fail(result.error().code, what + result.error().text);
    }
    if (result->status / 100 == 2) {
      return std::move(result->body);
    }
    const std::string code = join(elements_of(result->body, "Code"), "");
    return fail(
        code == "NoSuchKey"     ? ErrorCode::not_found
        : result->status <= 404 ? ErrorCode::invalid
                                : ErrorCode::io,
        what + std::to_string(result->status) + " " + code + ": " + join(elements_of(result->body, "Message"), ""));
  }

  const HttpCall bucket_;
  const std::string prefix_;
};

}  // namespace

Result<StorePointer> open_bucket(std::string_view bucket_and_prefix) {
  const std::vector<std::string_view> words = split_items(bucket_and_prefix, '/');
  if (words.empty() || percent_encoded(join(words, "")).contains('%')) {
    return fail(ErrorCode::invalid, "s3://BUCKET/PREFIX needs a bucket, and may have only letters, digits and -._~/");
  }
  const std::string key_id = variable_or("AWS_ACCESS_KEY_ID");
  const std::string secret = variable_or("AWS_SECRET_ACCESS_KEY");
  if (key_id.empty() || secret.empty()) {
    return fail(ErrorCode::invalid, "an S3 repository needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  const std::string bucket(words.front());
  const std::string region = variable_or("AWS_REGION", variable_or("AWS_DEFAULT_REGION", "us-east-1"));
  const std::string aws = "s3." + region + ".amazonaws.com/";
  // AWS has no certificate for the host name of a bucket with a dot.
  const std::string endpoint =
      variable_or("AWS_ENDPOINT_URL_S3", variable_or("AWS_ENDPOINT_URL", bucket.contains('.') ? "https://" + aws : ""));
  HttpCall call{
      .url = endpoint.empty() ? "https://" + bucket + "." + aws : std::string(trim(endpoint, "/")) + "/" + bucket + "/",
      .headers = {"Content-Type: application/octet-stream"},
      .timeout_ms = kBucketTimeoutMs,
      .max_response_bytes = kMaxObjectBytes,
      .ca_file = variable_or("AWS_CA_BUNDLE"),
      .aws_scope = region + ":s3",
      .aws_credentials = key_id + ":" + secret};
  if (const std::string token = variable_or("AWS_SESSION_TOKEN"); !token.empty()) {
    call.headers.push_back("x-amz-security-token: " + token);
  }
  return std::make_unique<BucketStore>(std::move(call),
                                       join(std::span(words).subspan(1), "/") + (words.size() > 1 ? "/" : ""));
}

}  // namespace quorate::backup_cli
