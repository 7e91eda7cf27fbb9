package gpuworker

import "hone/tests/long"

func init() { long.Tests("BadGenerators", "GeneratorsThatNeverReturn", "Silence", "SlowReader") }
