//go:build linux

package powerloss

import (
	"errors"
	"fmt"
	"os"
)

// Supported returns nil if a Disk can be mounted on this machine, and the reason otherwise.
func Supported() error {
	dir, err := os.MkdirTemp("", "powerloss-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	d, err := New(dir + "/store")
	if err == nil {
		err = d.Mount(dir + "/disk")
	}
	if err != nil {
		return fmt.Errorf("cannot simulate power loss, which needs /dev/fuse and permission to mount: %w", err)
	}
	return errors.Join(d.Unmount())
}
