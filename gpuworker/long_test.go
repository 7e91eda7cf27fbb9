package gpuworker

import "hone/tests/long"

func init() { long.Tests("GeneratorsThatNeverReturn", "Silence", "SlowReader") }
