#include "tools/kvctl/backup/s3/libcurl.h"

#include <dlfcn.h>

namespace quorate::kvctl {

absl::StatusOr<Libcurl> LoadLibcurl() {
  void* const library = dlopen("libcurl.so.4", RTLD_NOW);
  bool has_all = library != nullptr;
  const auto find = [&]<class Function>(const char* name, Function* function) {
    *function = has_all ? reinterpret_cast<Function>(dlsym(library, name)) : nullptr;
    has_all = *function != nullptr;
  };
  Libcurl curl{};
  find("curl_easy_init", &curl.easy_init);
  find("curl_easy_cleanup", &curl.easy_cleanup);
  find("curl_easy_setopt", &curl.easy_setopt);
  find("curl_easy_perform", &curl.easy_perform);
  find("curl_easy_getinfo", &curl.easy_getinfo);
  find("curl_easy_reset", &curl.easy_reset);
  find("curl_easy_strerror", &curl.easy_strerror);
  find("curl_slist_append", &curl.slist_append);
  find("curl_slist_free_all", &curl.slist_free_all);
  if (!has_all) {
    return absl::FailedPreconditionError(
        "S3 needs libcurl.so.4, which cannot be loaded: install the package libcurl4");
  }
  return curl;
}

}  // namespace quorate::kvctl
