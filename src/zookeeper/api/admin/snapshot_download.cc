#include "zookeeper/api/admin/snapshot_download.h"

#include <string>
#include <utility>

#include "codec/json.h"
#include "zookeeper/api/admin/commands.h"
#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {

void SnapshotDownload::begin(std::shared_ptr<rpc::HttpResponder> client, std::optional<Instant> quorum_deadline) {
  client_ = std::move(client);
  client_->set_producer(this);
  client_->set_long_lived();
  ++number_;
  if (quorum_deadline) {
    service_.read({}, *quorum_deadline,
                  service::ResponseCallback::to<&SnapshotDownload::on_quorum_read>(this, number_));
  } else {
    pin();
  }
}

void SnapshotDownload::on_quorum_read(std::uint64_t number, const service::Response& response) {
  if (number != number_ || !is_running()) {
    return;
  }
  if (response.outcome != service::Outcome::ok) {
    fail("this server reaches no quorum, so it may lack acknowledged writes; to save anyway, add accept=lost-writes",
         503);
    return;
  }
  pin();
}

void SnapshotDownload::pin() {
  service_.pin_records(Callback<group::PinnedRecords>::to<&SnapshotDownload::on_pinned>(this, number_));
}

void SnapshotDownload::on_pinned(std::uint64_t number, group::PinnedRecords records) {
  if (number != number_ || !is_running()) {
    return;
  }
  if (!records.first->valid()) {
    fail("there is no tree yet");
    return;
  }
  store_ = records.store;
  file_ = std::make_shared<files::SnapshotCursor>(*records.store, std::move(records.first));
  resume();
}

void SnapshotDownload::resume() {
  constexpr std::size_t kMaxUnsentBytes = 256U << 10;
  if (file_ == nullptr || is_reading_ || client_->unsent_bytes() > kMaxUnsentBytes) {
    return;
  }
  is_reading_ = true;
  store_->read_page_in_background(file_, 1,
                                  Callback<Result<env::RecordPage>>::to<&SnapshotDownload::on_page>(this, number_));
}

void SnapshotDownload::on_page(std::uint64_t number, Result<env::RecordPage> page) {
  if (number != number_ || !is_running()) {
    return;
  }
  is_reading_ = false;
  if (!page) {
    fail("cannot create a snapshot: " + page.error().text);
    return;
  }
  if (content_ == Content::file && page->sizes.front().value > 0) {
    send(page->bytes.substr(page->sizes.front().key));
  }
  if (page->is_last) {
    content_ == Content::file ? forget()->end() : send_digest();
    return;
  }
  resume();
}

void SnapshotDownload::send_digest() {
  const std::string digest = json::Object()
                                 .number("zxid", file_->zxid())
                                 .number("digest_version", files::kDigestVersion)
                                 .number("digest", file_->digest())
                                 .done();
  const std::string response =
      json::Object().text("command", "hash").add("error", "null").add("digests", json::list({digest})).done();
  forget()->respond({.content_type = "application/json", .body = response + "\n"});
}

void SnapshotDownload::send(std::string chunk) {
  if (std::exchange(has_begun_, true)) {
    client_->add(std::move(chunk));
    return;
  }
  const std::int64_t zxid = file_->zxid();
  client_->begin({.content_type = "application/octet-stream",
                  .body = std::move(chunk),
                  .headers = {{"last_zxid", in_hex(zxid)},
                              {"Content-Disposition", "attachment; filename=" + files::snapshot_name(zxid)}}});
}

void SnapshotDownload::fail(const std::string& reason, int status) {
  if (has_begun_) {
    forget()->abort();
  } else {
    const std::string_view command = content_ == Content::file ? "snapshot" : "hash";
    forget()->respond(
        {.status = status, .content_type = "application/json", .body = refuse_admin_command(command, reason)});
  }
}

std::shared_ptr<rpc::HttpResponder> SnapshotDownload::forget() {
  if (client_ != nullptr) {
    client_->set_producer(nullptr);
  }
  file_.reset();
  is_reading_ = has_begun_ = false;
  return std::exchange(client_, nullptr);
}

}  // namespace quorate::zookeeper
