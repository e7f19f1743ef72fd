#include "server/members/other_data.h"

#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "base/quoting.h"
#include "env/posix/file_replacement.h"
#include "env/posix/input/text_file.h"
#include "server/data/unused_directory.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

std::string superseded_file(const std::string& data_dir) { return data_dir + "/superseded"; }

/// Also true for a directory that this user cannot read, and for a link to a volume that is not mounted.
bool may_have_files(const std::string& directory) {
  std::error_code error;
  if (!fs::exists(directory, error) && !error) {
    return fs::is_symlink(directory, error);
  }
  fs::directory_iterator at(directory, error);
  while (!error && at != fs::directory_iterator() && at->path().filename() == "lost+found") {
    at.increment(error);
  }
  return error || at != fs::directory_iterator();
}

bool has_etcd_database(const std::string& directory) {
  std::error_code error;
  return fs::exists(directory + "/member/snap", error) || error;
}

cluster::OtherData other_data(std::string what, const std::string& advice, bool is_configured) {
  return {Error{ErrorCode::foreign, std::move(what)}.with_advice(advice), is_configured};
}

}  // namespace

void set_default_data_dir(MemberOptions& options, std::string_view suffix) {
  options.data_dir = options.name + std::string(suffix);
  options.other_default_dir = options.name + (suffix == ".etcd" ? ".quorate" : ".etcd");
  if (!may_have_files(options.data_dir) && may_have_files(options.other_default_dir)) {
    std::swap(options.data_dir, options.other_default_dir);
  }
}

std::vector<cluster::OtherData> find_other_data(const MemberOptions& options) {
  std::vector<cluster::OtherData> found;
  const std::string& own = options.data_dir;
  if (const std::string& other = options.other_default_dir; !other.empty()) {
    if (has_etcd_database(other) || (is_bootstrapped(other) && !is_bootstrapped(own))) {
      found.push_back(other_data("--data-dir is not set, and both '" + own + "' and '" + other + "' have data",
                                 "choose one: --data-dir=" + shell_word(other) + " or --data-dir=" + shell_word(own),
                                 /*is_configured=*/true));
    }
  }
  if (const Result<std::string> reason = posix::read_text_file(superseded_file(own))) {
    found.push_back(other_data(*reason,
                               "if the other members are gone for good, delete " + shell_word(superseded_file(own)),
                               /*is_configured=*/true));
  }
  if (const std::string& ignored = options.ignored_data_dir;
      !ignored.empty() && (has_etcd_database(ignored) || is_bootstrapped(ignored))) {
    found.push_back(other_data(
        "'" + ignored + "' has data, but --data-dir and ETCD_DATA_DIR are ignored beside a configuration file",
        "set data-dir in the file; or, to begin without that data, remove the flag or the variable",
        /*is_configured=*/false));
  }
  if (std::error_code error; fs::exists(own + "/snap/db", error)) {
    found.push_back(other_data("'" + own + "' is the folder `member` of etcd's data directory",
                               "give its parent as --data-dir", /*is_configured=*/false));
  }
  if (const std::string inner = own + "/quorate"; is_bootstrapped(inner)) {
    found.push_back(other_data("'" + own + "' has no data, but '" + inner + "' has that of a server with a zoo.cfg",
                               "start with that file's --zookeeper-config, and without --data-dir",
                               /*is_configured=*/false));
  }
  if (const std::string& replaced = options.replaced_data_dir; !replaced.empty() && may_have_files(replaced)) {
    found.push_back(other_data(
        "'" + replaced + "' may have the data of the etcd that this member replaces, so no empty store is created",
        "import it into " + shell_word(own) +
            " with `quorate import etcd` (docs/etcd/moving-from-etcd.md); or, to begin without it, move it away",
        /*is_configured=*/false));
  }
  return found;
}

Status mark_superseded(const std::string& data_dir, const Error& reason) {
  return posix::replace_file(superseded_file(data_dir), reason.text);
}

}  // namespace quorate::server
