#include "tools/kvctl/admin/region_flags.h"

#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"
#include "proto/regions.h"

namespace quorate::kvctl {
namespace {

// `none` is the word for an empty list.
std::string ParseRegionList(const std::string& text, const char* none, kv::v1::RegionList* list) {
  list->Clear();
  const std::vector<std::string> parts = absl::StrSplit(text, ',');
  for (const std::string& part : text == none ? std::vector<std::string>() : parts) {
    const size_t equals = part.find('=');
    uint32_t replicas = 0;
    if (equals == std::string::npos || !IsRegionWord(part.substr(0, equals)) ||
        !absl::SimpleAtoi(part.substr(equals + 1), &replicas) || replicas == 0) {
      return fmt::format("{}, or the replicas in each region, such as eu=2,us=1", none);
    }
    kv::v1::RegionCount& region = *list->add_regions();
    region.set_name(part.substr(0, equals));
    region.set_replicas(replicas);
  }
  return "";
}

}  // namespace

void AddRegionFlags(Command& command, kv::v1::RegionChange* change) {
  const Option::Parse regions = [change](const std::string& text) {
    return ParseRegionList(text, "any", change->mutable_regions());
  };
  const Option::Parse home = [change](const std::string& text) -> std::string {
    change->set_home(IsRegionWord(text) ? text : "");
    return change->home().empty() ? "the name of a region, such as eu" : "";
  };
  const Option::Parse read_replicas = [change](const std::string& text) {
    return ParseRegionList(text, "none", change->mutable_read_replicas());
  };
  command.Flag("--regions LIST|any", regions, "store it only there, such as eu=2,us=2,ap=1")
      .NoEnvironment();
  command.Flag("--home REGION", home, "the region of its leaders; default: the first")
      .NoEnvironment();
  command
      .Flag("--read-replicas LIST|none", read_replicas,
            "copies in other regions that serve weak reads and do not vote, such as us=1")
      .NoEnvironment();
}

absl::Status ApplyRegionFlags(const kv::v1::RegionChange& change, uint32_t replicas,
                              kv::v1::KeyspacePolicy* policy) {
  if (!ChangeRegions(change, policy).ok()) {
    return UsageError("--home must be one of the keyspace's --regions");
  }
  policy->set_replicas(replicas != 0 ? replicas : policy->replicas());
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
