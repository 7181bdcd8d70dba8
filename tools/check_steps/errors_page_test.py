"""docs/using/errors.md has one row for each reason of errors.proto, under the gRPC status that it is sent with."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
_NUMBERS = r"\d+(?:, \d+)*"
_ROW = re.compile(rf"\| `([A-Z_]+)` \| (?:not done|unknown|either) \| (?:–|{_NUMBERS}) \| {_NUMBERS} \| \S.* \|")


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def reasons_of_proto() -> list[str]:
    names = re.findall(r"^\s*REASON_(\w+)\s*=", read("proto/kv/v1/errors.proto"), re.MULTILINE)
    return [name for name in names if name != "UNSPECIFIED"]


def rows_of_page() -> list[tuple[str, str]]:
    """(reason, the heading above it) of each complete row."""
    rows = []
    heading = ""
    for line in read("docs/using/errors.md").splitlines():
        if line.startswith("#"):
            heading = line.strip("# `")
        elif row := _ROW.fullmatch(line):
            rows.append((row.group(1), heading))
    return rows


def statuses_of_source() -> dict[str, str]:
    """The cases of CodeOf; a reason without one is INTERNAL."""
    cases = re.findall(r"((?:case kv::v1::REASON_\w+:\s*)+)return absl::StatusCode::k(\w+);",
                       read("proto/error_detail.cc"))
    return {reason: re.sub(r"(?<!^)(?=[A-Z])", "_", code).upper()
            for labels, code in cases for reason in re.findall(r"REASON_(\w+)", labels)}


class ErrorsPageTest(unittest.TestCase):
    def test_each_reason_has_one_row(self) -> None:
        self.assertIn("KEY_NOT_FOUND", reasons_of_proto())
        self.assertCountEqual(reasons_of_proto(), [reason for reason, _ in rows_of_page()],
                              "first: errors.proto, second: docs/using/errors.md")

    def test_each_reason_stands_under_its_grpc_status(self) -> None:
        statuses = statuses_of_source()
        for reason, heading in rows_of_page():
            self.assertEqual(heading, statuses.get(reason, "INTERNAL"), reason)


if __name__ == "__main__":
    unittest.main()
