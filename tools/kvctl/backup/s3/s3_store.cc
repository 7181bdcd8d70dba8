#include "tools/kvctl/backup/s3/s3_store.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <span>
#include <thread>
#include <utility>

#include "absl/functional/function_ref.h"
#include "common/backoff.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/s3/aws_credentials.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

constexpr int kS3AttemptsMax = 8;
constexpr Backoff kS3Backoff{.first = std::chrono::milliseconds(200),
                             .max = std::chrono::seconds(30)};
constexpr size_t kListedEntriesMax = 5'000'000;
constexpr size_t kDeletesAtOnceMax = 1000;

class S3Store final : public FileStore {
 public:
  S3Store(const Libcurl& lib, S3Settings settings, std::function<void(const std::string&)> on_retry)
      : settings_(std::move(settings)),
        on_retry_(std::move(on_retry)),
        connection_(lib, &settings_),
        credentials_(&settings_, &connection_) {}

  absl::Status Put(const std::string& path, const std::string& bytes) override {
    return Send({.method = "PUT",
                 .path = settings_.prefix + path,
                 .body = bytes,
                 .content_type = "application/octet-stream"},
                "write " + Locate(path))
        .status();
  }

  absl::StatusOr<std::string> Get(const std::string& path) override {
    return Send({.method = "GET", .path = settings_.prefix + path}, "read " + Locate(path));
  }

  absl::StatusOr<std::set<std::string>> ListFolders() override {
    std::set<std::string> folders;
    const absl::Status status =
        ForEachListed("", {}, [&](const std::string& name, uint64_t /*size*/) {
          if (const size_t slash = name.find('/');
              slash != std::string::npos && IsBackupName(name.substr(0, slash))) {
            folders.insert(name.substr(0, slash));
          }
        });
    if (!status.ok()) {
      return status;
    }
    return folders;
  }

  absl::StatusOr<FileSizes> List(const std::string& folder, const NameFilter& filter) override {
    FileSizes files;
    const absl::Status status =
        ForEachListed(folder + "/", filter, [&](const std::string& name, uint64_t size) {
          if (filter.Matches(name) && !name.contains('/')) {
            files[name] = size;
          }
        });
    if (!status.ok()) {
      return status;
    }
    return files;
  }

  absl::Status Delete(const std::string& folder, const std::vector<std::string>& names) override {
    for (size_t done = 0; done < names.size(); done += kDeletesAtOnceMax) {
      const auto batch =
          std::span(names).subspan(done, std::min(kDeletesAtOnceMax, names.size() - done));
      if (batch.size() > 1 && TryDeleteAtOnce(folder, batch)) {
        continue;
      }
      for (const std::string& name : batch) {
        const std::string path = PathIn(folder, name);
        const auto sent =
            Send({.method = "DELETE", .path = settings_.prefix + path}, "delete " + Locate(path));
        if (!sent.ok() && !absl::IsNotFound(sent.status())) {
          return sent.status();
        }
      }
    }
    return absl::OkStatus();
  }

  [[nodiscard]] std::string Locate(const std::string& path) const override {
    return Printable(fmt::format("s3://{}/{}{}", settings_.bucket, settings_.prefix, path));
  }

 private:
  // Some servers lack this call. Single deletions then also tell what else is wrong.
  bool TryDeleteAtOnce(const std::string& folder, std::span<const std::string> names) {
    std::string body = "<Delete><Quiet>true</Quiet>";
    for (const std::string& name : names) {
      tinyxml2::XMLPrinter escaped;
      escaped.PushText((settings_.prefix + PathIn(folder, name)).c_str());
      body += fmt::format("<Object><Key>{}</Key></Object>", escaped.CStr());
    }
    body += "</Delete>";
    const AwsAnswer answer = SendOnce({.method = "POST",
                                       .query = {{"delete", ""}},
                                       .body = body,
                                       .content_type = "application/xml"});
    return answer.status.ok() && answer.body.contains("<DeleteResult") &&
           !answer.body.contains("<Error");
  }

  // Passes on the files and subfolders of a folder, whose name is empty or ends in "/".
  absl::Status ForEachListed(const std::string& folder, const NameFilter& filter,
                             absl::FunctionRef<void(const std::string&, uint64_t)> visit) {
    const std::string start = settings_.prefix + folder;
    S3Request request{
        .method = "GET",
        .query = {{"list-type", "2"}, {"delimiter", "/"}, {"prefix", start + filter.prefix}}};
    if (!filter.after.empty()) {
      request.query["start-after"] = start + filter.after;
    }
    for (size_t listed = 0; listed < kListedEntriesMax;) {
      const auto page = Send(request, "list " + Locate(folder));
      if (!page.ok()) {
        return absl::IsNotFound(page.status())
                   ? absl::FailedPreconditionError(page.status().message())
                   : page.status();
      }
      tinyxml2::XMLDocument xml;
      xml.Parse(page->data(), page->size());
      const tinyxml2::XMLElement* const root = xml.FirstChildElement("ListBucketResult");
      const std::string next = ChildText(root, "NextContinuationToken");
      const bool truncated = ChildText(root, "IsTruncated") == "true";
      if (xml.Error() || root == nullptr ||
          (truncated && (next.empty() || next == request.query["continuation-token"]))) {
        return absl::FailedPreconditionError(
            fmt::format("cannot list {}: the answer is not a listing of S3", Locate(folder)));
      }
      for (const auto* entry = root->FirstChildElement(); entry != nullptr;
           entry = entry->NextSiblingElement(), ++listed) {
        const std::string key = ChildText(entry, "Key") + ChildText(entry, "Prefix");
        if (key.starts_with(start)) {
          visit(key.substr(start.size()),
                std::strtoull(ChildText(entry, "Size").c_str(), nullptr, 10));
        }
      }
      if (!truncated) {
        return absl::OkStatus();
      }
      request.query.erase("start-after");
      request.query["continuation-token"] = next;
    }
    return absl::FailedPreconditionError(
        fmt::format("{} has more than {} entries: use a prefix for backups alone", Locate(folder),
                    kListedEntriesMax));
  }

  [[nodiscard]] HttpEndpoint endpoint() const {
    HttpEndpoint server = S3Endpoint(settings_, region_);
    server.host.insert(0, settings_.bucket_in_host ? settings_.bucket + "." : "");
    return server;
  }

  // The request's path is the object's key, or empty for the bucket.
  AwsAnswer SendOnce(S3Request request) {
    AwsAnswer unsent;
    const auto keys = credentials_.Get();
    if (!keys.ok()) {
      unsent.status = keys.status();
      return unsent;
    }
    const HttpEndpoint server = endpoint();
    request.region = region_;
    request.host = server.host;
    request.path.insert(0, settings_.bucket_in_host
                               ? "/"
                               : "/" + settings_.bucket + (request.path.empty() ? "" : "/"));
    return connection_.Send(server.scheme, request, *keys);
  }

  // Sends it again at once if the bucket turns out to be in another region, or there are new keys.
  AwsAnswer SendAdapting(const S3Request& request) {
    AwsAnswer answer = SendOnce(request);
    if ((answer.code == 301 || answer.code == 400) && IsRegionName(answer.region) &&
        answer.region != region_) {
      region_ = answer.region;
      answer = SendOnce(request);
    }
    if (answer.code != 0 && absl::IsPermissionDenied(answer.status)) {
      const absl::StatusOr<bool> renewed = credentials_.Renew();
      if (renewed.value_or(false)) {
        return SendOnce(request);
      }
      if (!renewed.ok()) {
        answer.status = absl::Status(
            (absl::IsUnavailable(renewed.status()) ? renewed.status() : answer.status).code(),
            fmt::format("{}; {}", std::string(answer.status.message()),
                        std::string(renewed.status().message())));
      }
    }
    return answer;
  }

  absl::StatusOr<std::string> Send(const S3Request& request, const std::string& what) {
    auto deadline = std::chrono::steady_clock::time_point::max();
    for (int attempt = 1;; ++attempt) {
      AwsAnswer answer = SendAdapting(request);
      if (answer.status.ok()) {
        return std::move(answer.body);
      }
      const std::string message =
          fmt::format("cannot {} at {}://{}: {}", what, endpoint().scheme, endpoint().host,
                      std::string(answer.status.message()));
      if (!absl::IsUnavailable(answer.status)) {
        return absl::IsInvalidArgument(answer.status) ? answer.status
                                                      : absl::Status(answer.status.code(), message);
      }
      deadline = std::min(deadline, answer.moved_at + settings_.timeout);
      const auto next = std::chrono::steady_clock::now() + kS3Backoff.Delay(attempt - 1);
      if (attempt == kS3AttemptsMax || next >= deadline) {
        // Some servers report a full disk as an internal error.
        return absl::UnavailableError(fmt::format(
            "{}; {} attempts failed{}", message, attempt,
            request.method == "PUT" && answer.code == 500 ? ". Is the storage full?" : ""));
      }
      if (attempt == 2) {
        on_retry_(message + "; trying again");
      }
      std::this_thread::sleep_until(next);
    }
  }

  S3Settings settings_;
  std::string region_ = settings_.region;  // of the bucket; STS stays where it was
  const std::function<void(const std::string&)> on_retry_;
  AwsConnection connection_;
  AwsCredentials credentials_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<FileStore>> OpenS3(
    S3Settings settings, std::function<void(const std::string&)> on_retry) {
  ASSIGN_OR_RETURN(const auto lib, LoadLibcurl());
  return std::make_unique<S3Store>(lib, std::move(settings), std::move(on_retry));
}

}  // namespace quorate::kvctl
