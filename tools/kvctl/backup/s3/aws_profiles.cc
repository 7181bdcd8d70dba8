#include "tools/kvctl/backup/s3/aws_profiles.h"

#include <filesystem>
#include <fstream>
#include <string_view>

#include "absl/strings/ascii.h"
#include "common/text_parsing.h"
#include "tools/kvctl/cli/byte_argument.h"

namespace quorate::kvctl {
namespace {

constexpr int kAwsFileLinesMax = 100'000;
constexpr size_t kAwsLineBytesMax = size_t{16} << 10;

// A section of `services` keeps its whole name, and the config file's others get an empty one.
std::string ProfileOfSection(std::string_view line, bool is_config) {
  constexpr std::string_view kWord = "profile ";
  const std::string_view section = TrimBlanks(line.substr(1, line.find(']') - 1));
  if (!is_config || section == "default" || section.starts_with("services ")) {
    return std::string(section);
  }
  std::string name(section.starts_with(kWord) ? TrimBlanks(section.substr(kWord.size())) : "");
  std::erase_if(name, [](char c) { return c == '"' || c == '\''; });
  return name;
}

}  // namespace

void AwsProfiles::File::Read(bool is_config) {
  values.clear();
  std::ifstream file(path);
  std::string profile;
  std::string parent;  // the last name without a value, and a dot
  size_t parent_indent = 0;
  std::string text;
  for (int i = 0; i < kAwsFileLinesMax && ReadLine(file, kAwsLineBytesMax, &text) &&
                  text.size() <= kAwsLineBytesMax;
       ++i) {
    text.erase(0, text.starts_with("\xEF\xBB\xBF") ? 3 : 0);
    const std::string_view line = TrimBlanks(std::string_view(text).substr(0, text.find('\r')));
    const size_t separator = line.find_first_of("=:");
    if (line.starts_with('[')) {
      profile = ProfileOfSection(line, is_config);
      parent.clear();
    } else if (separator != std::string_view::npos && line[0] != '#' && line[0] != ';') {
      const std::string name =
          absl::AsciiStrToLower(std::string(TrimBlanks(line.substr(0, separator))));
      const std::string_view value = TrimBlanks(line.substr(separator + 1));
      if (const size_t indent = text.find_first_not_of(" \t");
          parent.empty() || indent <= parent_indent) {
        parent = value.empty() ? name + "." : "";
        parent_indent = indent;
      }
      values[{profile, parent + name}] = value;
    }
  }
}

std::string AwsProfiles::File::Get(const std::string& profile, const std::string& name) const {
  const auto found = values.find({profile, name});
  return found == values.end() ? "" : found->second;
}

AwsProfiles::AwsProfiles(std::string config_path, std::string credentials_path)
    : config_{.path = std::move(config_path)}, credentials_{.path = std::move(credentials_path)} {
  config_.Read(/*is_config=*/true);
  credentials_.Read(/*is_config=*/false);
}

void AwsProfiles::Reload() {
  for (File* const file : {&config_, &credentials_}) {
    if (std::error_code ignored; std::filesystem::is_regular_file(file->path, ignored)) {
      file->Read(file == &config_);
    }
  }
}

std::string AwsProfiles::GetFromCredentials(const std::string& profile,
                                            const std::string& name) const {
  return credentials_.Get(profile, name);
}

std::string AwsProfiles::Get(const std::string& profile, const std::string& name) const {
  std::string value = credentials_.Get(profile, name);
  value = value.empty() ? config_.Get(profile, name) : value;
  return value.empty() ? config_.Get("services " + config_.Get(profile, "services"), name) : value;
}

}  // namespace quorate::kvctl
