package isolation

import (
	"bytes"
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// eventQueue is an inotify instance. A nil queue watches nothing.
//
// The kernel queues each event before its system call returns, so the queue is complete when a call has ended. Libraries
// such as fsnotify deliver events asynchronously, and cannot promise that.
type eventQueue struct{ fd int }

// newEventQueue returns nil if the user may have no further instance.
func newEventQueue() *eventQueue {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return nil
	}
	return &eventQueue{fd: fd}
}

// watchEntries asks for every change of a folder's entries.
func (q *eventQueue) watchEntries(dir string) (watch int, ok bool) {
	return q.watch(dir, unix.IN_CREATE|unix.IN_DELETE|unix.IN_MOVE|unix.IN_MODIFY|unix.IN_CLOSE_WRITE|unix.IN_ATTRIB)
}

// watchFirstUse asks for the first read or write of a file. A file that is mapped into memory reports only its closing.
func (q *eventQueue) watchFirstUse(path string) (watch int, ok bool) {
	return q.watch(path, unix.IN_ACCESS|unix.IN_MODIFY|unix.IN_CLOSE|unix.IN_ONESHOT)
}

func (q *eventQueue) watch(path string, mask uint32) (watch int, ok bool) {
	if q == nil {
		return 0, false
	}
	watch, err := unix.InotifyAddWatch(q.fd, path, mask|unix.IN_DONT_FOLLOW)
	return watch, err == nil
}

// take empties the queue. The events are incomplete if it has overflowed.
func (q *eventQueue) take() (events []event, isComplete bool) {
	isComplete = true
	var buffer [8 << 10]byte
	for q != nil {
		length, err := unix.Read(q.fd, buffer[:])
		if err != nil {
			break
		}

		for rest := buffer[:length]; len(rest) > 0; {
			mask := binary.NativeEndian.Uint32(rest[4:])
			end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(rest[12:])
			isComplete = isComplete && mask&unix.IN_Q_OVERFLOW == 0
			events = append(events, event{
				watch:    int(binary.NativeEndian.Uint32(rest)),
				name:     string(bytes.TrimRight(rest[unix.SizeofInotifyEvent:end], "\x00")),
				isWrite:  mask&unix.IN_MODIFY != 0,
				hasEnded: mask&unix.IN_IGNORED != 0,
			})
			rest = rest[end:]
		}
	}
	return events, isComplete
}

// close does not wait, because the kernel takes longer to release the watches than a short call takes.
func (q *eventQueue) close() {
	if q != nil {
		go func() { _ = unix.Close(q.fd) }()
	}
}
