// A repository in an S3 bucket. Objects are small, so each takes one request.

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <thread>
#include <utility>

#include <openssl/evp.h>

#include "backup/storage/aws.h"
#include "backup/storage/aws_credentials.h"
#include "backup/storage/read_ahead.h"
#include "backup/storage/repository.h"
#include "base/text.h"
#include "codec/base64.h"
#include "codec/sha256.h"
#include "env/posix/entropy.h"
#include "terminal/interruption.h"
#include "terminal/progress.h"

namespace quorate::backup {
namespace {

constexpr int kBucketTimeoutMs = 15'000;
constexpr int kMinBucketAttempts = 2;
/// A page has 1000 names, but may have fewer in a bucket with many deleted versions.
constexpr std::size_t kMaxListedPages = kMaxListedNames / 100;
constexpr std::size_t kMaxPageBytes = 16U << 20;

/// In base64. Empty if OpenSSL does not offer the algorithm.
std::string encoded_digest(const EVP_MD* algorithm, ByteView bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr) != 1) {
    return "";
  }
  return codec::to_base64({reinterpret_cast<const char*>(digest.data()), size});
}

/// Object Lock requires a checksum. Every S3 server knows MD5, but OpenSSL lacks it in FIPS mode.
std::string checksum_header_of(ByteView bytes) {
  const std::string md5 = encoded_digest(EVP_md5(), bytes);
  return md5.empty() ? "x-amz-checksum-sha256: " + encoded_digest(EVP_sha256(), bytes) : "Content-MD5: " + md5;
}

/// Asks for the page after `previous`. libcurl 7 signs the parameters as they are, so they must be in alphabetical
/// order.
std::string listing_query(const std::string& prefix, const ListingPage& previous) {
  const std::string last = "prefix=" + client::percent_encoded(prefix);
  if (!previous.next_token.empty()) {
    return "?continuation-token=" + client::percent_encoded(previous.next_token) + "&delimiter=%2F&list-type=2&" + last;
  }
  if (!previous.next_marker.empty()) {
    return "?delimiter=%2F&marker=" + client::percent_encoded(previous.next_marker) + "&" + last;
  }
  return "?delimiter=%2F&list-type=2&" + last;
}

class BucketStore final : public ObjectStore {
 public:
  /// `bucket` has what all requests share. `prefix` is empty, or ends with a slash.
  BucketStore(client::HttpCall bucket, std::string prefix, AwsCredentials::Source source,
              std::chrono::seconds retry_timeout)
      : bucket_(std::move(bucket)), prefix_(std::move(prefix)), retry_timeout_(retry_timeout), credentials_(source) {}

  Status put_object(const std::string& name, ByteView bytes) override {
    QUORATE_TRY(send("PUT", prefix_ + name, bytes));
    return {};
  }
  Result<std::string> get_object(const std::string& name) override { return send("GET", prefix_ + name); }
  NextObject read_objects(std::vector<std::string> names) override {
    if (names.size() <= 1) {
      return ObjectStore::read_objects(std::move(names));
    }
    const auto fetch = [this](const std::string& name, std::size_t max_bytes) {
      client::HttpCall call = request("GET", prefix_ + name, {});
      call.max_response_bytes = max_bytes;
      return attempt(std::move(call));
    };
    return std::bind_front(&ReadAhead::next, std::make_shared<ReadAhead>(*this, std::move(names), fetch));
  }
  Status remove_object(const std::string& name) override {
    const Result<std::string> done = send("DELETE", prefix_ + name);
    return done || done.error().code == ErrorCode::not_found ? Status() : std::unexpected(done.error());
  }

  Result<std::vector<std::string>> list_folder(const std::string& folder) override {
    const std::string prefix = prefix_ + folder + "/";
    std::vector<std::string> names;
    std::string query = listing_query(prefix, {});
    for (std::size_t pages = 0; pages < kMaxListedPages && names.size() <= kMaxListedNames; ++pages) {
      const Result<std::string> page = send("GET", query);
      QUORATE_TRY(page);
      const std::optional<ListingPage> listed = parse_listing(*page, prefix);
      if (!listed) {
        return fail(ErrorCode::invalid, bucket_.url + " does not respond like an S3 bucket", "check AWS_ENDPOINT_URL");
      }
      names.insert(names.end(), listed->names.begin(), listed->names.end());
      if (!listed->is_truncated) {
        return names;
      }
      if (listed->next_token.empty() && listed->next_marker.empty()) {
        return fail(ErrorCode::invalid,
                    "the listing of " + bucket_.url + prefix + " is cut off after " + std::to_string(names.size()) +
                        " names, and the server does not say how to continue it",
                    "use a server that supports ListObjectsV2");
      }
      if (const std::string next = listing_query(prefix, *listed); std::exchange(query, next) == next) {
        break;
      }
    }
    return fail(ErrorCode::io, "the listing of " + bucket_.url + prefix + " does not end within " +
                                   std::to_string(kMaxListedNames) + " names");
  }

 private:
  [[nodiscard]] client::HttpCall request(const std::string& method, const std::string& path,
                                         std::optional<ByteView> body) const {
    client::HttpCall call = bucket_;
    call.method = method;
    call.url += path;
    call.max_response_bytes = path.starts_with('?') ? kMaxPageBytes : kMaxObjectBytes;
    call.body = body;
    call.headers.push_back("x-amz-content-sha256: " + bytes_to_hex(codec::sha256(body.value_or(""))));
    if (body) {
      call.headers.push_back(checksum_header_of(*body));
    }
    return call;
  }

  Result<std::string> attempt(client::HttpCall call) {
    const Result<AwsKeys> keys = credentials_.keys();
    QUORATE_TRY(keys);
    call.aws_credentials = keys->id + ":" + keys->secret;
    if (!keys->token.empty()) {
      call.headers.push_back("x-amz-security-token: " + keys->token);
    }
    Result<std::string> body = aws_call(call);
    if (!body && body.error().lacks_rights()) {
      credentials_.note_refused(*keys);
    }
    return body;
  }

  /// All requests are idempotent, so even one without a response can be repeated.
  Result<std::string> send(const std::string& method, const std::string& path, std::optional<ByteView> body = {}) {
    const client::HttpCall call = request(method, path, body);
    const auto deadline = std::chrono::steady_clock::now() + (is_down_ ? std::chrono::seconds() : retry_timeout_);
    Progress progress;
    bool was_refused = false;
    for (int attempts = 1;; ++attempts) {
      Result<std::string> result = attempt(call);
      if (!result && result.error().lacks_rights() && !std::exchange(was_refused, true)) {
        continue;  // with new credentials
      }
      const bool is_transient = !result && result.error().code == ErrorCode::io;
      const bool has_time = attempts < kMinBucketAttempts || std::chrono::steady_clock::now() < deadline;
      if (!is_transient || !has_time || is_interrupted()) {
        is_down_ = is_transient;
        return result;
      }
      progress.report("retrying: " + result.error().text);
      std::this_thread::sleep_for(retry_pause(attempts, posix::SystemEntropy().next()));
    }
  }

  const client::HttpCall bucket_;
  const std::string prefix_;
  const std::chrono::seconds retry_timeout_;
  AwsCredentials credentials_;
  /// The last request has given up. Later ones, such as those that clean up, do not wait for the same outage again.
  std::atomic<bool> is_down_ = false;
};

}  // namespace

Result<StorePointer> open_bucket(std::string_view bucket_and_prefix, std::chrono::seconds retry_timeout) {
  const std::vector<std::string_view> words = split_items(bucket_and_prefix, '/');
  if (words.empty() || client::percent_encoded(join(words, "")).contains('%')) {
    return fail(ErrorCode::invalid, "s3://BUCKET/PREFIX needs a bucket, and may have only letters, digits and -._~/");
  }
  // libcurl resolves these in a path, so objects would be stored under other names than those that are listed.
  if (std::ranges::any_of(words, [](std::string_view word) { return word == "." || word == ".."; })) {
    return fail(ErrorCode::invalid, "s3://BUCKET/PREFIX must not have . or .. between its slashes");
  }
  const Result<AwsCredentials::Source> source = AwsCredentials::select_source();
  QUORATE_TRY(source);
  const std::string bucket(words.front());
  const std::string aws = aws_host_of("s3") + "/";
  // AWS has no certificate for the host name of a bucket with a dot.
  const std::string endpoint =
      variable_or("AWS_ENDPOINT_URL_S3", variable_or("AWS_ENDPOINT_URL", bucket.contains('.') ? "https://" + aws : ""));
  client::HttpCall call{
      .url = endpoint.empty() ? "https://" + bucket + "." + aws : std::string(trim(endpoint, "/")) + "/" + bucket + "/",
      .headers = {"Content-Type: application/octet-stream"},
      .timeout_ms = kBucketTimeoutMs,
      .ca_file = variable_or("AWS_CA_BUNDLE"),
      .aws_scope = aws_region() + ":s3"};
  return std::make_unique<BucketStore>(
      std::move(call), join(std::span(words).subspan(1), "/") + (words.size() > 1 ? "/" : ""), *source, retry_timeout);
}

}  // namespace quorate::backup
