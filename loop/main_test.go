package loop

import (
	"testing"

	"hone/loop/internal/looptest"
)

func TestMain(m *testing.M) { looptest.Main(m) }
