// libcurl is loaded only when it is needed. Linked, it and the libraries that it uses would add a
// third to the start of every kvctl command.
#ifndef TOOLS_KVCTL_BACKUP_S3_LIBCURL_H_
#define TOOLS_KVCTL_BACKUP_S3_LIBCURL_H_

#include <curl/curl.h>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// The functions of libcurl that S3 needs, under their names without "curl_".
struct Libcurl {
  decltype(&curl_easy_init) easy_init;
  decltype(&curl_easy_cleanup) easy_cleanup;
  decltype(&curl_easy_setopt) easy_setopt;
  decltype(&curl_easy_perform) easy_perform;
  decltype(&curl_easy_getinfo) easy_getinfo;
  decltype(&curl_easy_reset) easy_reset;
  decltype(&curl_easy_strerror) easy_strerror;
  decltype(&curl_slist_append) slist_append;
  decltype(&curl_slist_free_all) slist_free_all;
};

// Loads the library for the rest of the process. Fails if it is not installed.
absl::StatusOr<Libcurl> LoadLibcurl();

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_LIBCURL_H_
