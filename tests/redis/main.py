#!/usr/bin/python3
"""Runs other people's Redis tests and programs through a follower of three kvd, in a network namespace.

  tests/redis/main.py [--real] [-k PATTERN]…

  --real      use a real Redis instead, to see whether a failure is the test's own
  -k PATTERN  run only the tests whose name contains this

QUORATE_BIN names the folder of kvd and kvctl. Exit codes: 0 passed, 1 failed, 77 cannot run here.
"""

import pathlib
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path += [str(HERE.parents[1] / folder) for folder in ("tests/integration", "tools/compare_lib")]

import outside  # noqa: E402
import served  # noqa: E402

if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv):
        print(__doc__)
        sys.exit(0)
    outside.fetch_and_isolate()
    served.ServedTest.real = "--real" in sys.argv
    unittest.main(None, argv=[sys.argv[0], "discover", "-v", "-s", str(HERE), "-p", "*_test.py",
                              *(word for word in sys.argv[1:] if word != "--real")])
