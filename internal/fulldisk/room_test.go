package fulldisk

import "testing"

// C19.
func TestRoom(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for name, c := range map[string]struct {
		space      Space
		owed, want int64
	}{
		"an eighth of a small disk stays free, and the rest holds two copies": {Space{80 * mib, 80 * mib}, 0, 35 * mib},
		"a large disk keeps 256 MiB":                                          {Space{gib, 1000 * gib}, 0, 384 * mib},
		"what the queue has yet to write is taken":                            {Space{80 * mib, 80 * mib}, 30 * mib, 20 * mib},
		"a queue that owes the rest has no room":                              {Space{80 * mib, 80 * mib}, 75 * mib, 0},
		"nor has one on a disk that others have filled":                       {Space{9 * mib, 80 * mib}, 0, 0},
	} {
		if got := c.space.Room(c.owed); got != c.want {
			t.Errorf("%s: got %d bytes, want %d", name, got, c.want)
		}
	}

	if got := (Space{}).Room(1000 * gib); got < 1000*gib {
		t.Errorf("a disk of unknown size has room for only %d bytes", got)
	}
}
