package space

import "hone/tests/long"

func init() { long.Tests("NoDriftNoAlarm", "ShiftIsFound") }
