package sameuser

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// This file asks the kernel for one socket, as sock_diag(7) describes. /proc/net/tcp lists all sockets, which would take
// too long for each connection.

// socketID is the struct inet_diag_sockid.
type socketID struct {
	LocalPort, RemotePort [2]byte // big-endian
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                uint64
}

// request is a netlink message with the struct inet_diag_req_v2.
type request struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [2]byte
	States           uint32
	ID               socketID
}

// response is a netlink message with the struct inet_diag_msg.
type response struct {
	Header      unix.NlMsghdr
	_, State    uint8
	_           [2]byte
	_           socketID
	_           [3]uint32
	User, Inode uint32
}

var errNoSocket = errors.New("no process has that socket")

// checkSupport looks up the listener's own socket.
func checkSupport(listener net.Addr) error {
	_, err := findSocket(addressOf(listener), netip.AddrPort{})
	return err
}

// userOf returns the user whose process has the other end of a connection on loopback.
func userOf(conn net.Conn) (int, error) {
	socket, err := findSocket(addressOf(conn.RemoteAddr()), addressOf(conn.LocalAddr()))

	// A socket that its process has closed has no inode, and may seem to be root's. If the connection is gone, the kernel
	// finds a listener on the same port instead.
	if err == nil && (socket.Inode == 0 || socket.State == unix.BPF_TCP_LISTEN) {
		err = errNoSocket
	}
	return int(socket.User), err
}

func addressOf(address net.Addr) netip.AddrPort {
	parsed, _ := netip.ParseAddrPort(address.String()) // no socket has the zero value
	return parsed
}

func findSocket(local, remote netip.AddrPort) (found response, _ error) {
	query := request{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, States: ^uint32(0)}
	query.Header = unix.NlMsghdr{Len: uint32(binary.Size(query)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	if local.Addr().Is4() {
		query.Family = unix.AF_INET
	}
	query.ID.Cookie = ^uint64(0) // any
	binary.BigEndian.PutUint16(query.ID.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(query.ID.RemotePort[:], remote.Port())
	copy(query.ID.Local[:], local.Addr().AsSlice())
	copy(query.ID.Remote[:], remote.Addr().AsSlice())
	message, _ := binary.Append(nil, binary.NativeEndian, query) // it has a fixed size

	kernel, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return found, err
	}
	defer unix.Close(kernel)
	if _, err := unix.Write(kernel, message); err != nil {
		return found, err
	}

	// The kernel has answered within the write. An error has another type of message.
	reply := make([]byte, 1024)
	if _, err := unix.Read(kernel, reply); err != nil {
		return found, err
	}
	_, _ = binary.Decode(reply, binary.NativeEndian, &found) // the buffer is large enough
	if found.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return found, errNoSocket
	}
	return found, nil
}
