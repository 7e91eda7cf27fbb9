package lake

import "golang.org/x/sys/unix"

// readDirect reads a range of a regular file in four system calls, where os.Root needs about twenty. Like
// [Lake.openRegular], it follows no link and does not block on a pipe. It returns nil after any failure, such as a
// kernel without openat2: the caller then takes the portable path, which reports the cause.
func readDirect(path string, offset, length int64) []byte {
	fd, err := unix.Openat2(unix.AT_FDCWD, path, &unix.OpenHow{
		Flags:   unix.O_RDONLY | unix.O_NONBLOCK | unix.O_CLOEXEC,
		Resolve: unix.RESOLVE_NO_SYMLINKS,
	})
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Close(fd) }()

	var file unix.Stat_t
	if err := unix.Fstat(fd, &file); err != nil {
		return nil
	}
	offset, length = resolveRange(offset, length, file.Size)
	isRegular := file.Mode&unix.S_IFMT == unix.S_IFREG
	if !isRegular || offset < 0 || length < 0 || length > file.Size-offset {
		return nil
	}

	b := make([]byte, length)
	if n, err := unix.Pread(fd, b, offset); err != nil || n < len(b) {
		return nil
	}
	return b
}
