package ingest

import "io"

// scratch accounts for memory that a decoder needs for one row or message and then reuses or
// frees: the post is charged for the largest amount so far.
type scratch struct {
	// charge charges the post; nil charges nothing.
	charge func(bytes int64) error
	peak   int64
}

func (s *scratch) reserve(bytes int64) error {
	if s.charge == nil || bytes <= s.peak {
		return nil
	}
	more := bytes - s.peak
	s.peak = bytes
	return s.charge(more)
}

// readAll is io.ReadAll, and accounts for the second copy that it makes at the end.
func (s *scratch) readAll(r io.Reader) ([]byte, error) {
	return io.ReadAll(&chargingReader{r: r, scratch: s})
}

type chargingReader struct {
	r       io.Reader
	scratch *scratch
	bytes   int64
}

func (c *chargingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.bytes += int64(n)
	if chargeErr := c.scratch.reserve(c.bytes); chargeErr != nil {
		return n, chargeErr
	}
	return n, err
}
