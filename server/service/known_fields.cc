#include "server/service/known_fields.h"

#include <optional>
#include <string>

#include "fmt/format.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/unknown_field_set.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

// The path is built while unwinding, so that a valid request allocates no string.
struct Unknown {
  std::string path;
  std::string what;
};

std::optional<Unknown> UnknownOwnField(const Message& message, const Reflection& reflection) {
  const google::protobuf::UnknownFieldSet& fields = reflection.GetUnknownFields(message);
  if (fields.empty()) {
    return std::nullopt;
  }
  const int number = fields.field(0).number();
  return Unknown{
      .path = std::to_string(number),
      .what = fmt::format("field {} of {}", number, message.GetDescriptor()->full_name())};
}

std::optional<Unknown> UnknownIn(const Message& message);

std::optional<Unknown> UnknownInField(const Message& message, const Reflection& reflection,
                                      const FieldDescriptor* field) {
  if (field->cpp_type() == FieldDescriptor::CPPTYPE_ENUM && !field->is_repeated()) {
    const int value = reflection.GetEnumValue(message, field);
    if (value == 0 || field->enum_type()->FindValueByNumber(value) != nullptr) {
      return std::nullopt;
    }
    return Unknown{.path = std::string(field->name()),
                   .what = fmt::format("value {} of {}", value, field->enum_type()->full_name())};
  }
  if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) {
    return std::nullopt;
  }
  if (!field->is_repeated()) {
    auto unknown = reflection.HasField(message, field)
                       ? UnknownIn(reflection.GetMessage(message, field))
                       : std::nullopt;
    if (unknown) {
      unknown->path = fmt::format("{}.{}", field->name(), unknown->path);
    }
    return unknown;
  }
  for (int i = 0, count = reflection.FieldSize(message, field); i < count; ++i) {
    if (auto unknown = UnknownIn(reflection.GetRepeatedMessage(message, field, i))) {
      unknown->path = fmt::format("{}[{}].{}", field->name(), i, unknown->path);
      return unknown;
    }
  }
  return std::nullopt;
}

// The recursion is bounded, because no API message contains its own type.
std::optional<Unknown> UnknownIn(const Message& message) {
  const Reflection& reflection = *message.GetReflection();
  auto unknown = UnknownOwnField(message, reflection);
  const google::protobuf::Descriptor& descriptor = *message.GetDescriptor();
  for (int i = 0; !unknown && i < descriptor.field_count(); ++i) {
    unknown = UnknownInField(message, reflection, descriptor.field(i));
  }
  return unknown;
}

absl::Status RefuseUnknown(std::string_view path, const Unknown& unknown) {
  return InvalidField(
      fmt::format("{}{}", path, unknown.path),
      fmt::format("this version does not know {}: leave it out, or upgrade the nodes",
                  unknown.what));
}

}  // namespace

absl::Status CheckAllKnown(const Message& request) {
  const auto unknown = UnknownIn(request);
  return unknown ? RefuseUnknown("", *unknown) : absl::OkStatus();
}

absl::Status CheckOwnFieldsKnown(const Message& message, std::string_view path) {
  const auto unknown = UnknownOwnField(message, *message.GetReflection());
  return unknown ? RefuseUnknown(path, *unknown) : absl::OkStatus();
}

}  // namespace quorate
