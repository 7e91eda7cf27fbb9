//go:build !linux

package sameuser

import (
	"errors"
	"net"
)

func checkSupport(net.Addr) error { return errors.ErrUnsupported }

func userOf(net.Conn) (int, error) { return 0, errors.ErrUnsupported }
