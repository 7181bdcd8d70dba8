// Names that programs, scripts and dashboards go by are there as long as api_names.txt has them,
// and mean what it says: calls, fields and numbers of proto/kv, what kvctl and kvd can be told with
// its defaults, exit codes, metrics, the routes and parameters of the HTTP API, and the fields of a
// backup's manifest.
//
// Oracle: the parser's own tables, the descriptors that are compiled in, and
// docs/operating/metrics.md, which another test holds to a live node. Prints what is new; a release
// adds that to the file.
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "fmt/format.h"
#include "internal/v1/manifest.pb.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"
#include "kv/v1/rpc_status.pb.h"
#include "server/front/http/http_request.h"
#include "server/options/kvd_options.h"
#include "tools/kvctl/cli/cli.h"
#include "tools/kvctl/cli/exit_code.h"

namespace quorate {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::FileDescriptor;
using google::protobuf::MethodDescriptor;
using google::protobuf::ServiceDescriptor;
using Names = std::set<std::string>;

void AddEnum(const EnumDescriptor& all, Names* names) {
  for (int i = 0; i < all.value_count(); ++i) {
    names->insert(fmt::format("enum {} {} = {}", all.full_name(), all.value(i)->name(),
                              all.value(i)->number()));
  }
}

void AddMessage(const Descriptor& message, Names* names) {
  for (int i = 0; i < message.field_count(); ++i) {
    const FieldDescriptor& field = *message.field(i);
    std::string type = field.type_name();
    if (field.message_type() != nullptr) {
      type = field.message_type()->full_name();
    }
    if (field.enum_type() != nullptr) {
      type = field.enum_type()->full_name();
    }
    names->insert(fmt::format("field {} {}{} {} = {}", message.full_name(),
                              field.is_repeated() ? "repeated " : "", type, field.name(),
                              field.number()));
  }
  for (int i = 0; i < message.nested_type_count(); ++i) {
    AddMessage(*message.nested_type(i), names);
  }
  for (int i = 0; i < message.enum_type_count(); ++i) {
    AddEnum(*message.enum_type(i), names);
  }
}

// With the files that it imports.
void AddProto(const FileDescriptor& file, Names* names) {
  for (int i = 0; i < file.dependency_count(); ++i) {
    AddProto(*file.dependency(i), names);
  }
  for (int i = 0; i < file.message_type_count(); ++i) {
    AddMessage(*file.message_type(i), names);
  }
  for (int i = 0; i < file.enum_type_count(); ++i) {
    AddEnum(*file.enum_type(i), names);
  }
  for (int i = 0; i < file.service_count(); ++i) {
    const ServiceDescriptor& service = *file.service(i);
    for (int j = 0; j < service.method_count(); ++j) {
      const MethodDescriptor& call = *service.method(j);
      names->insert(
          fmt::format("call {} ({}{}) returns ({}{})", call.full_name(),
                      call.client_streaming() ? "stream " : "", call.input_type()->full_name(),
                      call.server_streaming() ? "stream " : "", call.output_type()->full_name()));
    }
  }
}

// Words that stand for a value are for people.
std::string ValueOf(const std::string& word) { return word.empty() ? "" : " VALUE"; }

// One of several words is for people, too.
void AddDefault(const std::string& name, const std::string& standard, Names* names) {
  if (standard.empty() || standard.find(' ') != std::string::npos) {
    return;
  }
  names->insert(name + " is by default " + standard);
}

void AddFlag(const kvctl::FlagInfo& flag, const std::string& command, Names* names) {
  const std::string name = command + " " + flag.name;
  names->insert(name + ValueOf(flag.value));
  if (!flag.short_name.empty()) {
    names->insert(name + " is " + flag.short_name);
  }
  AddDefault(name, flag.standard, names);
  for (const std::string& choice : flag.choices) {
    names->insert(name + " " + choice);
  }
}

void AddCommand(const kvctl::CommandInfo& command, const std::string& name, Names* names) {
  std::string line = name;
  for (const kvctl::ArgumentInfo& argument : command.arguments) {
    if (!argument.required) {
      names->insert(line);
    }
    line += argument.repeated ? " VALUES" : argument.required ? " VALUE" : " [VALUE]";
  }
  names->insert(line);
  for (const kvctl::FlagInfo& flag : command.flags) {
    if (!flag.name.starts_with("--help")) {
      AddFlag(flag, name, names);
    }
  }
  for (const kvctl::CommandInfo& each : command.commands) {
    AddCommand(each, name + " " + each.name, names);
  }
}

void AddExitCodes(Names* names) {
  for (uint8_t i = 0; i <= static_cast<uint8_t>(client::Reason::kCancelled); ++i) {
    const auto reason = static_cast<client::Reason>(i);
    names->insert(fmt::format("exit code {}: {}",
                              int{kvctl::ExitCodeOf(client::Outcome::kNotDone, reason)},
                              client::ReasonName(reason)));
  }
  names->insert(
      fmt::format("exit code {}: unknown",
                  int{kvctl::ExitCodeOf(client::Outcome::kUnknown, client::Reason::kNone)}));
  for (const auto& [code, meaning] :
       {std::pair{kvctl::kExitLockHeld, "lock held"}, std::pair{kvctl::kExitLockLost, "lock lost"},
        std::pair{kvctl::kExitDegraded, "degraded"}, std::pair{kvctl::kExitCannotRun, "cannot run"},
        std::pair{kvctl::kExitInterrupted, "interrupted"}}) {
    names->insert(fmt::format("exit code {}: {}", int{code}, meaning));
  }
}

Names SplitAtCommas(std::string_view list) {
  std::istringstream stream{std::string(list)};
  Names words;
  for (std::string word; std::getline(stream >> std::ws, word, ',');) {
    words.insert(word);
  }
  return words;
}

// The refusal of an unknown parameter lists the known ones.
void AddHttpRoute(const std::string& path, Names* names) {
  constexpr std::string_view kBeforeList = "it takes ";
  for (const std::string& method : SplitAtCommas(HttpMethodsOf(path))) {
    names->insert(fmt::format("http {} {}", method, path));
    const HttpHead head{.method = method,
                        .target = path + "?unknown",
                        .headers = {{"content-type", "application/json"}}};
    const std::string refusal(TranslateHttpRequest(head).status().message());
    const size_t list = refusal.find(kBeforeList);
    ASSERT_NE(list, std::string::npos) << refusal;
    for (const std::string& parameter : SplitAtCommas(refusal.substr(list + kBeforeList.size()))) {
      names->insert(fmt::format("http {} {}?{}", method, path, parameter));
    }
  }
}

Names LinesOf(const std::string& path) {
  std::ifstream file(path);
  Names lines;
  for (std::string line; std::getline(file, line);) {
    lines.insert(line);
  }
  return lines;
}

Names Today() {
  Names names;
  AddProto(*kv::v1::GetRequest::descriptor()->file(), &names);
  AddProto(*kv::v1::InitRequest::descriptor()->file(), &names);
  AddProto(*internal::v1::Manifest::descriptor()->file(), &names);
  AddMessage(*kv::v1::RpcStatus::descriptor(), &names);
  for (const std::string route : {"keys", "keys/KEY", "watch"}) {
    AddHttpRoute("/v1/keyspaces/NAME/" + route, &names);
  }
  AddHttpRoute("/v1/transact", &names);
  AddCommand(kvctl::DescribeCommands(), "kvctl", &names);
  AddExitCodes(&names);
  for (const KvdOptionInfo& option : KvdOptionTable()) {
    const std::string name = "kvd --" + option.name;
    names.insert(name + ValueOf(option.value));
    AddDefault(name, option.standard, &names);
  }
  // The defaults that follow the machine are the released ones on two cores with 2 GiB.
  for (const KvdSetting& setting :
       SettingsOf({}, SizeNode({}, {.cores = 2, .memory_bytes = size_t{2} << 30}))) {
    if (setting.name == "cache-bytes" || setting.name == "workers" ||
        setting.name == "grpc-threads") {
      AddDefault("kvd --" + setting.name, setting.value, &names);
    }
  }
  for (const std::string& line : LinesOf(QUORATE_METRICS_PAGE)) {
    if (!line.starts_with("| `quorate_") && !line.starts_with("| `process_")) {
      continue;
    }
    const size_t type_end = line.find('|', line.find('|', 1) + 1);  // behind the name
    names.insert("metric " + line.substr(2, type_end - 3));
  }
  return names;
}

TEST(ApiNamesTest, WhatWasThereIsThere) {
  const Names today = Today();
  const Names earlier = LinesOf(QUORATE_API_NAMES);
  EXPECT_GT(earlier.size(), 500U);
  for (const std::string& name : earlier) {
    EXPECT_TRUE(today.contains(name)) << name;
  }
  for (const std::string& name : today) {
    if (!earlier.contains(name)) {
      fmt::print("new: {}\n", name);
    }
  }
}

}  // namespace
}  // namespace quorate
