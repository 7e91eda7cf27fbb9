package retryafter

import (
	"net/http"
	"strconv"
	"time"
)

// Delay returns how long a response asks the client to wait, or 0. The header is a number of seconds or a date.
func Delay(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	retryAt, err := http.ParseTime(text)
	if err != nil {
		return 0
	}

	// The date is by the server's clock, which may differ from this machine's.
	now, err := http.ParseTime(header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(0, retryAt.Sub(now))
}
