package sample_test

import (
	"testing"

	"hone/loop/internal/looptest"
)

func TestMain(m *testing.M) { looptest.Main(m) }
