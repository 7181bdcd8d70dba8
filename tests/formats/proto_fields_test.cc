// Programs and backups depend on the calls, fields, numbers and enum values of proto/kv and of a
// backup's manifest. proto_fields.txt lists the released ones, and none may go or change.
//
// Oracle: the descriptors that are compiled in. The test prints what is new, and a release adds
// that to the list.
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>

#include "fmt/format.h"
#include "internal/v1/manifest.pb.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"
#include "kv/v1/rpc_status.pb.h"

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
  return names;
}

TEST(ProtoFieldsTest, WhatIsReleasedStays) {
  const Names today = Today();
  const Names released = LinesOf(QUORATE_PROTO_FIELDS);
  EXPECT_GT(released.size(), 500U);
  for (const std::string& name : released) {
    EXPECT_TRUE(today.contains(name)) << name;
  }
  for (const std::string& name : today) {
    if (!released.contains(name)) {
      fmt::print("new: {}\n", name);
    }
  }
}

}  // namespace
}  // namespace quorate
