//go:build !linux

package isolation

// eventQueue watches nothing on this system.
type eventQueue struct{}

func newEventQueue() *eventQueue { return nil }

func (*eventQueue) watchEntries(string) (watch int, ok bool)  { return 0, false }
func (*eventQueue) watchFirstUse(string) (watch int, ok bool) { return 0, false }
func (*eventQueue) take() (events []event, isComplete bool)   { return nil, true }
func (*eventQueue) close()                                    {}
