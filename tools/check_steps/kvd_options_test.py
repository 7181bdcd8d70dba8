import unittest

import kvd_options


def rows(help_text: str) -> list[str]:
    return kvd_options.table_of(help_text).splitlines()[2:]


class TableTest(unittest.TestCase):
    def test_value_and_default_are_split_off(self) -> None:
        self.assertEqual(rows("usage: kvd\n\n  --listen HOST:PORT    For clients. Default: 127.0.0.1:7400.\n"),
                         ["| `--listen HOST:PORT` | 127.0.0.1:7400 | For clients. |"])

    def test_a_switch_has_no_value(self) -> None:
        self.assertEqual(rows("  --insecure     A switch.\n"), ["| `--insecure` |  | A switch. |"])

    def test_a_long_option_has_no_padding(self) -> None:
        self.assertEqual(rows("  --bytes-per-second SIZE A rate.\n"), ["| `--bytes-per-second SIZE` |  | A rate. |"])

    def test_a_long_meaning_stays_in_one_row(self) -> None:
        table = rows("  --tls MODE   " + "word " * 60 + "end.\n")
        self.assertEqual(len(table), 1)
        self.assertEqual("".join(table).count("word"), 60)

    def test_help_in_another_form_is_refused(self) -> None:
        for text in ("usage: kvd\n", "  --tls MODE   Begins here\n               and goes on.\n"):
            with self.assertRaises(ValueError):
                kvd_options.table_of(text)


if __name__ == "__main__":
    unittest.main()
