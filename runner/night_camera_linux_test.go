package runner

import (
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestALockedFileIsTakenOnceItCanBeRead(t *testing.T) {
	c := newTestCamera(t)
	c.write("2025-06-01", "a.png", "locked.png", "locked/a.png")
	setMode := func(mode os.FileMode) {
		c.check(os.Chmod(c.path("locked"), mode))
		c.check(os.Chmod(c.path("locked.png"), mode))
	}

	// Root reads every file, unless the thread gives up that right. A thread that stays locked ends with the test.
	runtime.LockOSThread()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	c.check(unix.Capset(&header, &make([]unix.CapUserData, 2)[0]))

	setMode(0)
	requireSaid(t, c.expect("2025-06-01", "a.png"), "locked/, locked.png", "permission denied")
	setMode(0o755)
	c.expect("2025-06-02", "locked.png", "locked/a.png")
}
