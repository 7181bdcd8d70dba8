#include "tools/kvctl/backup/s3_store.h"

#include <tinyxml2.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/libcurl.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr int kS3AttemptsMax = 8;
constexpr std::chrono::milliseconds kS3BackoffFirst(200);
constexpr long kS3ConnectSeconds = 10;
// A transfer that moves nothing for this long is given up and tried again.
constexpr long kS3SilentSeconds = 60;
constexpr size_t kListedFilesMax = 1'000'000;
constexpr size_t kS3MessageWidth = 200;

size_t AppendBody(char* bytes, size_t /*one*/, size_t size, void* body) {
  auto& text = *static_cast<std::string*>(body);
  if (text.size() + size > FileStore::kFileBytesMax) {
    return 0;  // ends the transfer
  }
  text.append(bytes, size);
  return size;
}

std::string ChildText(const tinyxml2::XMLElement* parent, const char* name) {
  const tinyxml2::XMLElement* const child =
      parent == nullptr ? nullptr : parent->FirstChildElement(name);
  return child == nullptr || child->GetText() == nullptr ? "" : child->GetText();
}

// UNAVAILABLE is worth a retry.
absl::Status StatusOfAnswer(long code, const std::string& body) {
  if (code / 100 == 2) {
    return absl::OkStatus();
  }
  tinyxml2::XMLDocument xml;
  xml.Parse(body.data(), body.size());
  const std::string name = ChildText(xml.RootElement(), "Code");
  std::string why = fmt::format("the server answered {}", code);
  if (!name.empty()) {
    const std::string message(absl::StripSuffix(ChildText(xml.RootElement(), "Message"), "."));
    why += " " + Printable(Cut(name + ": " + message, kS3MessageWidth));
  }
  if (code == 507 || name.find("Quota") != std::string::npos ||
      name.find("StorageFull") != std::string::npos) {
    return absl::ResourceExhaustedError(why + "; the storage is full");
  }
  if (code == 401 || code == 403) {
    return absl::PermissionDeniedError(why + "; check the keys and their rights");
  }
  if (code == 404 && name != "NoSuchBucket") {
    return absl::NotFoundError(why);
  }
  if (code / 100 == 5 || code == 408 || code == 429 || name == "RequestTimeout") {
    return absl::UnavailableError(why);
  }
  return absl::FailedPreconditionError(
      code / 100 == 3 ? why + "; redirects are not followed, so check the region and endpoint"
                      : why);
}

class S3Store final : public FileStore {
 public:
  S3Store(const Libcurl& lib, S3Settings settings, std::function<void(const std::string&)> on_retry)
      : lib_(lib), settings_(std::move(settings)), on_retry_(std::move(on_retry)) {}

  absl::Status Put(const std::string& path, const std::string& bytes) override {
    S3Request request = RequestFor("PUT", settings_.prefix + path);
    request.body = bytes;
    return Send(request, "write " + Locate(path)).status();
  }

  absl::StatusOr<std::string> Get(const std::string& path) override {
    return Send(RequestFor("GET", settings_.prefix + path), "read " + Locate(path));
  }

  absl::StatusOr<FileSizes> List(const std::string& folder) override {
    S3Request request = RequestFor("GET", "");
    request.query = {{"list-type", "2"},
                     {"prefix", settings_.prefix + (folder.empty() ? "" : folder + "/")}};
    FileSizes files;
    for (size_t listed = 0; listed < kListedFilesMax;) {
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
      listed += 1 + AddListed(*root, &files);
      if (!truncated) {
        return files;
      }
      request.query["continuation-token"] = next;
    }
    return absl::FailedPreconditionError(
        fmt::format("{} has more than {} files: use a prefix for backups alone", Locate(folder),
                    kListedFilesMax));
  }

  absl::Status Delete(const std::string& path) override {
    const auto sent = Send(RequestFor("DELETE", settings_.prefix + path), "delete " + Locate(path));
    return absl::IsNotFound(sent.status()) ? absl::OkStatus() : sent.status();
  }

  [[nodiscard]] std::string Locate(const std::string& path) const override {
    return Printable(fmt::format("s3://{}/{}{}", settings_.bucket, settings_.prefix, path));
  }

 private:
  [[nodiscard]] S3Request RequestFor(const char* method, const std::string& key) const {
    return {.method = method,
            .host = settings_.host,
            .path = "/" + settings_.bucket + (key.empty() ? "" : "/" + key)};
  }

  // Keeps only the files of backups. Returns how many the page has in all.
  size_t AddListed(const tinyxml2::XMLElement& page, FileSizes* files) const {
    size_t count = 0;
    for (const auto* file = page.FirstChildElement("Contents"); file != nullptr;
         file = file->NextSiblingElement("Contents"), ++count) {
      const std::string key = ChildText(file, "Key");
      const std::string path = key.substr(std::min(key.size(), settings_.prefix.size()));
      if (key.starts_with(settings_.prefix) && IsBackupName(path.substr(0, path.find('/')))) {
        (*files)[path] = std::strtoull(ChildText(file, "Size").c_str(), nullptr, 10);
      }
    }
    return count;
  }

  absl::StatusOr<std::string> Send(const S3Request& request, const std::string& what) {
    for (int attempt = 1;; ++attempt) {
      std::string body;
      const absl::Status status = SendOnce(request, &body);
      if (status.ok()) {
        return body;
      }
      const std::string message = fmt::format("cannot {} at {}://{}: {}", what, settings_.scheme,
                                              settings_.host, std::string(status.message()));
      if (!absl::IsUnavailable(status)) {
        return absl::Status(status.code(), message);
      }
      if (attempt == kS3AttemptsMax) {
        // Some servers report a full disk as an internal error.
        return absl::UnavailableError(
            fmt::format("{}; {} attempts failed{}", message, attempt,
                        request.method == "PUT" && !body.empty() ? ". Is the storage full?" : ""));
      }
      if (attempt == 2) {
        on_retry_(message + "; trying again");
      }
      std::this_thread::sleep_for(kS3BackoffFirst * (1 << (attempt - 1)));
    }
  }

  absl::Status SendOnce(const S3Request& request, std::string* body) {
    std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
        lib_.slist_append(nullptr, "Content-Type: application/octet-stream"), lib_.slist_free_all);
    for (const std::string& line :
         SignedHeaders(request, settings_.keys, settings_.region, absl::Now())) {
      lib_.slist_append(headers.get(), line.c_str());
    }
    const std::string url =
        fmt::format("{}://{}{}", settings_.scheme, settings_.host, TargetOf(request));
    std::array<char, CURL_ERROR_SIZE> error{};
    CURL* const curl = curl_.get();
    lib_.easy_setopt(curl, CURLOPT_URL, url.c_str());
    lib_.easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
    lib_.easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
    lib_.easy_setopt(curl, CURLOPT_WRITEFUNCTION, AppendBody);
    lib_.easy_setopt(curl, CURLOPT_WRITEDATA, body);
    lib_.easy_setopt(curl, CURLOPT_ERRORBUFFER, error.data());
    lib_.easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kS3ConnectSeconds);
    lib_.easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    lib_.easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, kS3SilentSeconds);
    if (!settings_.ca_file.empty()) {
      lib_.easy_setopt(curl, CURLOPT_CAINFO, settings_.ca_file.c_str());
    }
    if (request.method == "PUT") {
      lib_.easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                       static_cast<curl_off_t>(request.body.size()));
      lib_.easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.data());
    }
    const CURLcode ended = lib_.easy_perform(curl);
    long code = 0;
    lib_.easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
    lib_.easy_reset(curl);  // keeps the connection
    // A server may refuse an upload, and close the connection, before it has all of it.
    if (ended == CURLE_OK || code >= 300) {
      return StatusOfAnswer(code, *body);
    }
    const std::string why = ended == CURLE_WRITE_ERROR ? "it is larger than any file of a backup"
                            : error[0] != '\0'         ? error.data()
                                                       : lib_.easy_strerror(ended);
    const bool is_final = ended == CURLE_WRITE_ERROR || ended == CURLE_URL_MALFORMAT ||
                          ended == CURLE_PEER_FAILED_VERIFICATION ||
                          ended == CURLE_SSL_CACERT_BADFILE;
    return is_final ? absl::FailedPreconditionError(why) : absl::UnavailableError(why);
  }

  const Libcurl lib_;
  const S3Settings settings_;
  const std::function<void(const std::string&)> on_retry_;
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{lib_.easy_init(),
                                                                  lib_.easy_cleanup};
};

}  // namespace

absl::StatusOr<std::unique_ptr<FileStore>> OpenS3(
    S3Settings settings, std::function<void(const std::string&)> on_retry) {
  const auto lib = LoadLibcurl();
  if (!lib.ok()) {
    return lib.status();
  }
  return std::make_unique<S3Store>(*lib, std::move(settings), std::move(on_retry));
}

}  // namespace quorate::kvctl
